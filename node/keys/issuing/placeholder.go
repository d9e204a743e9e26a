package issuing

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/local"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pki/certs"
)

// placeholderUnit is in the subject of each placeholder. Without it, a program could take one for a CA that is named like the key.
const placeholderUnit = "Placeholder"

const placeholderReplaces = "a placeholder replaces the key's certificate, so programs no longer find that or its chain"

// A placeholderDraft is a placeholder that is not stored yet.
type placeholderDraft struct {
	key  tokenKey
	cert *certs.Certificate
	plan Plan
	act  acts.Act
}

func (i *Issuing) previewPlaceholder(ctx context.Context, caller callers.Caller, slot, fingerprint string, o CertifyRequest) (Plan, error) {
	d, err := i.draftPlaceholder(ctx, caller, slot, fingerprint, o)
	if err != nil {
		return Plan{}, err
	}
	return d.plan, rules.CheckUses(i.h.State(), d.act.Begin(""), caller.Actor)
}

// createPlaceholder is Certify for a placeholder. The caller holds i.mu.
func (i *Issuing) createPlaceholder(ctx context.Context, caller callers.Caller, slot, fingerprint string, o CertifyRequest) (Plan, error) {
	d, err := i.draftPlaceholder(ctx, caller, slot, fingerprint, o)
	if err != nil {
		return Plan{}, err
	}
	if o.Planned != "" && o.Planned != d.plan.Digest {
		return Plan{}, acts.Refusing(&model.Error{Code: model.Changed,
			Message: "nothing was done: the placeholder would differ from its preview. Preview it again"})
	}

	for _, warning := range d.plan.Warnings {
		local.Show(caller, local.Consequence{Kind: local.Programs, Subject: "Programs that use the key " + d.key.key.Name(), Text: warning})
	}

	return d.plan, i.change(ctx, slot, "a certificate was created", d.act, func(ctx context.Context) error {
		if err := i.checkReplaces(d.key, o.Replaces); err != nil { // again, because another node may have finished meanwhile
			return err
		}
		return d.key.store(ctx, []*certs.Certificate{d.cert})
	})
}

func (i *Issuing) draftPlaceholder(ctx context.Context, caller callers.Caller, slot, fingerprint string, o CertifyRequest) (d placeholderDraft, err error) {
	if d.key, err = i.find(ctx, slot, fingerprint); err != nil {
		return d, err
	}

	h := d.key
	if err := i.checkPlaceholder(h, o); err != nil {
		return d, err
	}

	named := blank(nil, nil)
	name := cmp.Or(strings.TrimSpace(o.Name), strings.TrimSpace(h.proposedName()), acts.Short(fingerprint))
	if err := (CertificateSpec{Name: name, Unit: placeholderUnit}).editSubject(named, CertificateSpec{}); err != nil {
		return d, err
	}

	from := i.h.Now().UTC().Truncate(time.Second).Add(-backdate)
	if d.cert, err = certs.NewPlaceholder(named.Subject, h.key.Public, identity.SerialNumber(), from); err != nil {
		return d, fmt.Errorf("encoding the placeholder: %w", err)
	}

	if problem := javaProblem(d.cert); problem != "" {
		return d, acts.Refuse("this key gets no placeholder: %s", problem)
	}

	d.plan = planPlaceholder(h, d.cert)
	d.act = acts.Act{Caller: caller, Permission: model.MayManageKeys, Name: "certificate.issue", Object: "slot/" + slot, Unabridged: true,
		Detail: detail(h.auditDetail(), d.plan.Parts), Kinds: []string{h.purpose()}, Key: h.actKey(),
		Reserves: []string{keyforms.Claim(fingerprint)}, Outcome: fmt.Sprintf("placeholder with the serial number %x", d.cert.Serial)}
	return d, nil
}

// checkPlaceholder refuses an order for a placeholder that has further contents, or that would replace a certificate by accident.
func (i *Issuing) checkPlaceholder(h tokenKey, o CertifyRequest) error {
	rest := o
	rest.Name = ""
	rest.Replaces = ""
	rest.Planned = ""
	rest.Confirm = false
	if !reflect.DeepEqual(rest, CertifyRequest{Placeholder: true}) {
		return invalid("a placeholder has no purpose, issuer, validity or other contents: leave out everything but its name")
	}

	if h.placeholder != nil && h.current() != strings.ToLower(o.Replaces) {
		return acts.Refusing(&model.Error{Code: model.Changed, Message: "nothing was done: the key already has a placeholder"})
	}
	return i.checkReplaces(h, o.Replaces)
}

// planPlaceholder describes a placeholder for a key. Nothing in its parts depends on the time, so that an approval holds the next day.
func planPlaceholder(h tokenKey, c *certs.Certificate) Plan {
	p := Plan{Subject: c.Subject.String(), Until: c.NotAfter, Parts: partsOf(c)}
	if len(h.chain) > 0 {
		old := h.chain[0]
		p.Parts = append(p.Parts, Part{Name: "Replaces", Values: []string{old.Subject.String(), "SHA-256 " + old.SHA256()}})
		p.Warnings = append(p.Warnings, sentence(placeholderReplaces)+" It is kept, and can be put back.")
		if old.IsCA() {
			p.Warnings = append(p.Warnings, "Keyferry can then sign neither certificates nor CRLs with this key.")
		}
	}

	p.Digest = fmt.Sprintf("%x", sha256.Sum256([]byte(detail("", p.Parts))))
	return p
}

// leavesClient reports whether another purpose would take a key with a placeholder from a client. Unlike a key without a certificate, Java
// may already use it.
func (h tokenKey) leavesClient(purpose string) bool {
	if h.placeholder == nil {
		return false
	}

	was := h.purpose()
	for _, c := range h.node.h.State().Clients {
		if c.Slot == h.slot && slices.Contains(c.Uses, was) && !slices.Contains(c.Uses, purpose) {
			return true
		}
	}
	return false
}

// unseenPlaceholders returns the SHA-256 of the placeholders that only other nodes have for the key, if c is a real certificate.
// Synchronization would keep them beside c, because c has not replaced them on this token.
func (h tokenKey) unseenPlaceholders(c *certs.Certificate) (list []string) {
	if c.IsPlaceholder() {
		return nil
	}

	fingerprint := keyforms.Fingerprint(h.key)
	for _, held := range h.node.h.State().Keys[h.slot] {
		for _, other := range held.List().Get(fingerprint).Summaries.Items() {
			if other.Placeholder && !other.Foreign && other.SHA256 != h.current() {
				list = append(list, other.SHA256)
			}
		}
	}

	slices.Sort(list)
	return slices.Compact(list)
}
