// This file extends a slot whose programs know one code: its first token was taken over, or its tokens are in stored mode. The new tokens
// of other nodes get that code, and no other.

package slots

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/local"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/coverage"
)

// protocolCompare is the first protocol whose nodes compare a code for another node.
const protocolCompare = 8

// lacksTakenToken reports whether another node has taken over the token that n names, and this node's HSM does not show it. The module must
// have the same name there, so that a software token never stands in for an HSM.
func (s *Slots) lacksTakenToken(ctx context.Context, mod *hsm.Module, caller callers.Caller, n NewSlot) (bool, error) {
	if len(takenOverOn(s.h.State().Slots[n.Label], mod.Name(), n.Serial)) == 0 {
		return false, nil
	}

	_, err := s.findExistingToken(ctx, mod, caller, n)
	if errors.Is(err, errNoSuchToken) {
		return true, nil
	}
	return false, err
}

// takenOverOn lists the nodes that have a token of a module in a slot.
func takenOverOn(slot model.Slot, module, serial string) []string {
	return slices.DeleteFunc(withToken(slot, serial), func(node string) bool { return slot.Seats[node].Module != module })
}

// needsSlotCode reports whether a new token must get the code that other tokens of its slot have.
func (n NewSlot) needsSlotCode() bool {
	return n.Mode == Kept || (n.Mode == model.Manual && n.extends != "")
}

// confirmingNodes lists the other nodes whose token has a code that a new token may get.
func (s *Slots) confirmingNodes(module string, n NewSlot) (nodes []string) {
	for node, seat := range s.h.State().Slots[n.Label].Seats {
		takenOver := n.extends != "" && seat.Serial == n.extends && seat.Module == module
		stored := n.Mode == Kept && seat.Kept
		if node != s.h.Name() && (takenOver || stored) {
			nodes = append(nodes, node)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// comparingNodes lists the nodes that can check SameCode for the node me: those on which the slot is active with its usual manual code.
func (n NewSlot) comparingNodes(s *state.State, me string) (nodes []string) {
	seats := s.Slots[n.Label].Seats
	if !n.SameCode || n.Mode != model.Manual || UsualMode(seats, false) != model.Manual {
		return nil
	}

	for node, seat := range seats {
		usualCode := seat.Mode == model.Manual && !seat.Waits && !seat.OldCode
		if node != me && usualCode && seat.State == model.Active && s.Nodes[node].Protocol >= protocolCompare {
			nodes = append(nodes, node)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// confirmSlotCode refuses a new token that needs the code of its slot, unless another node confirms the code. No token of this node can
// check it. A mistyped one would lock the programs out, and a short one would protect the keys that the token gets. One node is enough,
// because tokens that were each taken over can have different codes. It must be called within the act that creates the token.
func (s *Slots) confirmSlotCode(ctx context.Context, module string, n NewSlot) error {
	nodes := s.confirmingNodes(module, n)
	if !n.needsSlotCode() {
		if nodes = n.comparingNodes(s.h.State(), s.h.Name()); len(nodes) == 0 {
			return nil
		}
	}

	var differing []string
	cause := errors.New("no other node has a token with that code")
	for _, node := range nodes {
		same, err := s.compareCode(ctx, node, n)
		switch {
		case err != nil:
			cause = err
		case same:
			return nil
		default:
			differing = append(differing, node)
		}
	}

	if len(differing) > 0 {
		return acts.Refusing(errs.Explain(acts.Because(acts.WrongCode, hsm.WrongCode),
			"the authentication code is not that of slot %q on %s, so %s has created no token", n.Label, coverage.ListOf(differing), s.h.Name()))
	}
	return acts.Refuse("%s has created no token, because no node could confirm the authentication code of slot %q: %v. "+
		"Try again when a node has the slot active. If none will, create this slot alone, in manual mode and without a serial number", s.h.Name(), n.Label, cause)
}

// compareCode asks another node whether its token in the slot has the code of n.
func (s *Slots) compareCode(ctx context.Context, node string, n NewSlot) (same bool, err error) {
	if s.h.State().Nodes[node].Protocol < protocolCompare {
		return false, fmt.Errorf("%s must be upgraded first", node)
	}
	return s.deps.CompareCode(ctx, node, n.Label, n.Code)
}

// IsOpenWith reports whether the token of a slot has accepted a code when it was activated. It does not ask the token, and so is no
// attempt that the token counts: the caller must limit guesses.
func (s *table) IsOpenWith(label string, code []byte) (bool, error) {
	rec, err := s.record(label)
	if err != nil {
		return false, err
	}
	if rec.Mode != model.Manual {
		return false, acts.Refuse("slot %q is in %s mode on %s, so nobody has its code", label, rec.Mode, s.h.Name())
	}

	mod, err := s.deps.Module(rec.Module)
	if err != nil {
		return false, err
	}

	open, same := mod.Token(rec.Serial).Holds(code)
	if !open {
		return false, acts.Refuse("slot %q is not active on %s: activate it there, and try again", label, s.h.Name())
	}
	return same, nil
}

// showExtension tells the review of a takeover what the other selected nodes get. The cluster cannot, because it knows no key of the token yet.
func (s *Slots) showExtension(caller callers.Caller, n NewSlot) {
	_, exists := s.h.State().Slots[n.Label]
	if !n.OrNew || exists || n.Mode == model.Manual {
		return
	}

	local.Show(caller, local.Consequence{Kind: local.Access, Subject: "Root on any other selected node",
		Text: "Can use the keys that reach its token at any time, because that node stores the authentication code too"})
}

// HasStoredToken reports whether some node has a token of the slot in kept mode.
func HasStoredToken(slot model.Slot) bool {
	for _, seat := range slot.Seats {
		if seat.Kept {
			return true
		}
	}
	return false
}

// CheckNewCode validates the code for a node's new token in a slot by the rules that are the same for all HSMs.
func CheckNewCode(slot model.Slot, node, mode string, code []byte) error {
	return NewSlot{Mode: mode, Code: code}.checkNewCode(slot, node, 0, 0)
}

// checkNewCode validates the code for a new token with some limits. The code of the slot may be short, because nobody chooses it: see
// confirmSlotCode.
func (n NewSlot) checkNewCode(slot model.Slot, node string, minCode, maxCode int) error {
	lost, _ := slot.Vacancy(node)
	switch {
	case n.Mode == model.Generated:
		return nil
	case n.needsSlotCode():
		return tokens.CheckGivenCode(n.Code, minCode, maxCode)
	case lost.Mode == model.Manual:
		return tokens.CheckRestoredCode(n.Code, minCode, maxCode)
	}
	return tokens.CheckCode(n.Code, minCode, maxCode)
}
