package issuing

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/local"
)

// A revocation takes effect only with a list that has it. So this file records a revocation and signs the next list in one act. Where no
// list can be signed, it still records the revocation, and reports that as a failure.

// Unpublished is the error of a revocation that is recorded, but in no list. Repeating the revocation signs one.
type Unpublished struct{ why error }

func (e *Unpublished) Error() string {
	return "the certificate was revoked, but no CRL lists it yet: " + e.why.Error()
}
func (e *Unpublished) Unwrap() error { return e.why }

// A revocationPlan is a revocation with the list that follows it.
type revocationPlan struct {
	cmd    *commands.RevokeCertificate // nil if the revocation is recorded already
	review Review

	list     *crlDraft // nil if none is signed
	obstacle error     // why none is signed although one is needed
}

// PreviewRevoke returns what Revoke would do.
func (c CRLs) PreviewRevoke(ctx context.Context, actor model.Actor, slot, fingerprint string, r Revoking) (Review, error) {
	p, err := c.planRevocation(ctx, actor, slot, fingerprint, r)
	if p.list != nil {
		next := p.list.plan(c.h.Now())
		p.review.Warnings = append(p.review.Warnings, next.Warnings...)
		p.review.NextUpdate = next.NextUpdate
	}
	if p.obstacle != nil {
		p.review.Warnings = append(p.review.Warnings, describeObstacle(p.obstacle))
	}
	return p.review, err
}

// Revoke adds a certificate to all later lists of a key, or changes the reason of its revocation, and signs the next list. It returns the
// number of that list, or "" if it has signed none.
func (c CRLs) Revoke(ctx context.Context, caller callers.Caller, slot, fingerprint string, r Revoking) (Review, string, error) {
	p, err := c.planRevocation(ctx, caller.Actor, slot, fingerprint, r)
	if err != nil {
		return p.review, "", err
	}

	showWarnings(caller, "The certificate", p.review.Warnings)
	if p.list != nil {
		p.obstacle = c.checkRollback(ctx)
	}
	if p.list != nil && p.obstacle == nil {
		return c.revokeAndSign(ctx, caller, p)
	}

	renewed := c.renewedByOthers(slot, fingerprint)
	if p.obstacle != nil && !renewed {
		local.Show(caller, local.Consequence{Kind: local.Programs, Subject: "Programs still accept the certificate", Text: describeObstacle(p.obstacle)})
	}
	if p.cmd != nil {
		if err := c.h.Apply(ctx, p.cmd, caller); err != nil {
			return p.review, "", err
		}
	}

	if p.obstacle == nil {
		return p.review, "", nil
	}
	if renewed {
		if number, listed := c.awaitRenewal(ctx, fingerprint); listed {
			return p.review, number, nil
		}
	}
	return p.review, "", &Unpublished{p.obstacle}
}

func describeObstacle(why error) string { return fmt.Sprintf("No CRL can be signed now: %v.", why) }

// revokeAndSign carries out a plan that has a list, as one act with one request for approval.
func (c CRLs) revokeAndSign(ctx context.Context, caller callers.Caller, p revocationPlan) (Review, string, error) {
	now := c.h.Now()
	next := describeValidity(p.list.record.Settings, p.list.nextUpdate(now))
	if p.cmd != nil {
		next = "It gives the reason " + model.RevocationReasons[p.cmd.Entry.Reason] + ". " + next
	}
	showWarnings(caller, "The new CRL", p.list.plan(now).Warnings)
	local.Show(caller, local.Consequence{Kind: local.Next, Subject: "A new CRL is signed", Text: next})

	signed, err := c.signDraft(ctx, caller, *p.list, "")
	p.review.Warnings = append(p.review.Warnings, signed.Warnings...)
	p.review.NextUpdate = signed.NextUpdate
	return p.review, signed.Number, err
}

// describeValidity says how long a list that is signed now is valid, and who signs the one after it.
func describeValidity(settings model.CRLSettings, next time.Time) string {
	who := "A person has to sign the next one before then."
	if settings.Automatic {
		who = "The nodes renew it before then, while the slot is active."
	}
	return fmt.Sprintf("It is valid for %s, so its next update is on %s. %s", acts.Plural(settings.Days, "day"), day(next), who)
}

// showWarnings adds the warnings about a revocation to its review. Scripts get them with the result.
func showWarnings(caller callers.Caller, subject string, warnings []string) {
	if len(warnings) > 0 {
		local.Show(caller, local.Consequence{Kind: local.Final, Subject: subject, Text: strings.Join(warnings, " ")})
	}
}

// planRevocation changes nothing. It fails only if the revocation cannot even be recorded.
func (c CRLs) planRevocation(ctx context.Context, actor model.Actor, slot, fingerprint string, r Revoking) (p revocationPlan, err error) {
	s := c.h.State().Whole()
	l, err := s.CRLOf(slot, fingerprint)
	if err != nil {
		return p, err
	}

	// If the act also switches lists on, check the revocation against a copy of the state in which they are on.
	enabled := *s
	var revokes model.ActRevocation
	if !l.Settings.On {
		set, err := c.draftSwitchingOn(ctx, s, actor, l, r)
		if err != nil {
			return p, notRevoked(err)
		}
		l.Settings = set.Settings
		l.Issuer = set.Issuer
		l.PublicKey = set.PublicKey
		enabled.CRLs = map[string]model.CRL{fingerprint: l}
		revokes = model.ActRevocation{Days: l.Settings.Days, Automatic: l.Settings.Automatic, PublicKey: hex.EncodeToString(l.PublicKey), BeganHere: set.BeganHere}
	}

	if p.cmd, p.review, err = c.draftRevocation(&enabled, l, r); err != nil {
		return p, err
	}
	if !r.signs() || (p.cmd == nil && len(l.Unlisted()) == 0) {
		return p, nil
	}

	if p.cmd != nil {
		revokes.Entry = p.cmd.Entry
	}
	p.list, p.obstacle = c.draftAfter(ctx, s, actor, l, revokes)
	if revokes.Days != 0 && p.obstacle != nil { // only the act can switch lists on
		return p, notRevoked(p.obstacle)
	}
	return p, nil
}

// notRevoked is the error of a CA's first revocation, which cannot be recorded before its lists are switched on.
func notRevoked(why error) error { return fmt.Errorf("nothing was revoked: %w", why) }

// SwitchesOn reports whether a revocation that signs would also switch on the lists of a key. It does so only if no other program can be
// their source, and nobody has switched them off.
func (c CRLs) SwitchesOn(l model.CRL) bool {
	s := c.h.State()
	return l.Settings.Days == 0 && len(l.Revocations) == 0 && !s.Interrupted(l) && beganHere(s, l.Key)
}

// draftSwitchingOn returns the default settings for the first revocation of a CA.
func (c CRLs) draftSwitchingOn(ctx context.Context, s *state.State, actor model.Actor, l model.CRL, r Revoking) (*commands.SetCRL, error) {
	if !r.signs() || !c.SwitchesOn(l) {
		return nil, model.Refuse("crl-off")
	}
	return c.draftChange(ctx, s, actor, l, CRLChange{On: new(true)})
}

// draftAfter returns the list as it will be after the revocation of an act, which may be empty.
func (c CRLs) draftAfter(ctx context.Context, s *state.State, actor model.Actor, l model.CRL, revokes model.ActRevocation) (*crlDraft, error) {
	begin := &commands.BeginAct{Act: model.ActSignCRL, Slot: l.Slot, Keys: model.ListOf(model.ActKey{Fingerprint: l.Key}), Revokes: revokes}
	after, err := fsm.RevokedByAct(begin, s, model.Meta{Time: c.h.Now(), Node: c.h.Name(), Actor: actor})
	if err != nil {
		return nil, err
	}

	d, err := c.draft(ctx, after, actor, l.Slot, l.Key)
	if err != nil {
		return nil, err
	}
	if err := checkAllParts(d.record, ""); err != nil {
		return nil, err
	}

	d.revokes = revokes
	return &d, nil
}

// renewedByOthers reports whether another node signs the list of a key after a revocation, without a person.
func (c CRLs) renewedByOthers(slot, fingerprint string) bool {
	s := c.h.State()
	l, err := s.SignableCRL(slot, fingerprint, c.h.Self().Actor)
	return err == nil && slices.ContainsFunc(signers(s, l), func(node string) bool { return node != c.h.Name() })
}

// awaitRenewal waits a few turns for a list with all revocations of a key, and returns its number.
func (c CRLs) awaitRenewal(ctx context.Context, fingerprint string) (number string, listed bool) {
	ctx, cancel := context.WithTimeout(ctx, 3*renewTurn)
	defer cancel()

	for {
		s, changed := c.h.Cluster.Watch()
		if l := s.CRLs[fingerprint]; len(l.Unlisted()) == 0 {
			return l.Current.Number, true
		}

		select {
		case <-changed:
		case <-ctx.Done():
			return "", false
		}
	}
}
