// This file creates tokens for slots that have a key domain, and tests whether a token is in the domain of its slot. In a key domain,
// private keys can be wrapped only by a key that the slot's tokens share: see package domains.

package slots

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/tokens"
)

// Domains are the ceremonies that belong to the creation of a token in a key domain: see package domains.
type Domains interface {
	NewOfficer(ctx context.Context, slot string, limit int) ([]byte, model.Officer, error)
	Enter(ctx context.Context, caller callers.Caller, slot string, officer []byte, nodes []string) error
}

// withoutDomain returns the choice that PKCS#11 forces on an HSM that cannot keep a key domain.
func withoutDomain(p hsm.Profile) string {
	const exposed = "With --domain=false, keys can always be copied, also by anyone who has the code."
	if p.NoSeal || p.Family != "" {
		return "Choose another module, or do without a domain. " + exposed
	}
	return "Choose another module, or one of two other ways. With --non-extractable, the code cannot take a key once it is copied and " +
		"backed up, but later nodes get it only from that backup. " + exposed
}

// planDomain marks the act create if its new token is to be in a key domain, and refuses a domain that the token cannot have. back
// says that the token is a removed one whose code only the node knows.
func (s *Slots) planDomain(ctx context.Context, create *commands.BeginAct, mod *hsm.Module, n NewSlot, back bool) error {
	state := s.h.State()
	has := state.Labeled(n.Label).Domain.ID != ""
	var obstacle string
	if n.Domain && !has && s.deps.NoDomain != nil {
		obstacle = s.deps.NoDomain(ctx, mod)
	}

	switch {
	case obstacle != "":
		return acts.Refuse("slot %q was not created, because it cannot have a key domain: %s. %s "+
			"If you have changed the settings of the HSM, run \"keyferry slots test\" on one of its slots first", n.Label, obstacle, withoutDomain(mod.Profile()))
	case n.Serial == "" && !back && (has || n.Domain):
		create.Domain = true
		create.Detail += ", in a key domain"
	case n.Domain && !has && back:
		return acts.Refuse("the earlier token of slot %q is still in the HSM: take it back with --domain=false, "+
			"then run \"keyferry domains create\"", n.Label)
	case n.Domain && !has:
		return acts.Refuse("an existing token needs its SO PIN for a key domain: create slot %q without one, then run \"keyferry domains create\"", n.Label)
	}

	return nil
}

// outsideDomain is the error of a new token that is in its slot, but has not entered the key domain.
type outsideDomain struct{ cause error }

func (e outsideDomain) Unwrap() error { return e.cause }

func (e outsideDomain) Error() string {
	return fmt.Sprintf("the slot was created, but its token is not in a key domain: %v. "+
		`Create no keys there until "keyferry domains create" or "keyferry domains join" has succeeded`, e.cause)
}

// undoWithoutDomain removes a new slot from this node if its module cannot keep a key domain. The test for that needs an open token, so
// planDomain cannot refuse the first one of a module. In all other cases, it returns failure.
func (s *Slots) undoWithoutDomain(ctx context.Context, caller callers.Caller, mod *hsm.Module, label string, failure error) error {
	if s.deps.NoDomain == nil || s.h.State().Labeled(label).Domain.ID != "" {
		return failure
	}

	obstacle := s.deps.NoDomain(ctx, mod)
	if obstacle == "" {
		return failure
	}

	left, err := s.Remove(ctx, caller, label, false)
	if err != nil {
		return fmt.Errorf("%w. The module cannot keep a domain: %s. Removing the slot again has failed: %v", failure, obstacle, err)
	}
	return acts.Refuse("slot %q was not created, because it cannot have a key domain: %s. %s "+
		"The test needed a token, which stays in the HSM without keys. To use it on this node, add --serial %s",
		label, obstacle, withoutDomain(mod.Profile()), text.ShellWord(left.Serial))
}

// newOfficer returns the SO PIN for a new token, and puts its encrypted form into rec, so that the token can join a key domain at any
// time. A token that is not for a domain gets a PIN that is discarded if there is no backup key, or if the HSM cannot wrap for that.
func (s *Slots) newOfficer(ctx context.Context, rec *seatRecord, domain bool) (code []byte, err error) {
	if domain || len(s.h.State().Backup.KeyLock()) > 0 {
		code, rec.Officer, err = s.deps.Domains.NewOfficer(ctx, rec.Slot, rec.MaxCode)
		_, answered := errors.AsType[*hsm.Error](err)
		if domain || !answered || tokens.Interrupted(err) {
			return code, err
		}

		s.h.Log.Warn("the SO PIN of a new token cannot be kept, so the token cannot join a key domain", "slot", rec.Slot, "error", err)
		rec.Officer = model.Officer{}
	}

	code = acts.NewCode(tokens.MaxGenerated)
	if rec.MaxCode > 0 {
		code = code[:min(len(code), rec.MaxCode)]
	}
	return code, nil
}

// proveDomain tests whether a token is in the key domain of its slot. It returns the ID of the domain if so, and otherwise the reason.
// Both are empty if the slot has no domain. An error means that the test did not finish.
func (s *opener) proveDomain(ctx context.Context, label string, token *hsm.Token) (domain, why string, err error) {
	if domain = s.h.State().Labeled(label).Domain.ID; domain == "" {
		return "", "", nil
	}

	err = token.In(domain).ProveDomain(ctx)
	e, answered := errors.AsType[*hsm.Error](err)
	switch {
	case err == nil:
		return domain, "", nil
	case errors.Is(err, hsm.NoDomainKey):
		return "", "it does not have the domain key", nil
	case answered && !tokens.Interrupted(err):
		e.Object = ""
		return "", acts.Line(e.Error()), nil
	}

	return "", "", err
}

// InDomain returns a message that says whether a node's new token is in the key domain of its slot, or "" if the slot has none.
func InDomain(s *state.State, label, node string, now time.Time) string {
	switch slot := s.Slots[label]; {
	case slot.Domain.ID == "":
		return ""
	case slot.OutsideDomain(node):
		return "The token gets no keys until it has joined the key domain, with the recovery code (\"keyferry domains join\")."
	default:
		words := strings.TrimSpace("The token is in the key domain with the check value " + slot.Domain.Check() + ". " + s.DomainOfferWords(label, now))
		if slot.Domain.Sealed.Cards && !slot.Domain.HasSpare() && slot.Domain.Node == node {
			advice := " Once all nodes have joined, create"
			if s.Settings.Offline {
				advice = " Create"
			}
			words += advice + ` a spare code ("keyferry domains spare"): ` +
				"without one, a lost recovery code keeps its keys out of new backups and tokens."
		}
		return words
	}
}
