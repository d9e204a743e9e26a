// This file extends a slot whose first token was taken over. Its programs know one code, so the new tokens of other nodes get that code.

package slots

import (
	"context"
	"errors"
	"slices"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/local"
	"github.com/keyferry/keyferry/node/base/tokens"
)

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

// checkTakenCode refuses to extend a takeover unless a node with that token confirms the code. No token of this node can check it, and a
// short or mistyped one would protect the keys that the new token gets. It must be called within the act that creates the token.
func (s *Slots) checkTakenCode(ctx context.Context, module string, n NewSlot) error {
	if n.extends == "" || n.Mode == model.Generated {
		return nil
	}

	cause := errors.New("the token has left the slot")
	for _, node := range takenOverOn(s.h.State().Slots[n.Label], module, n.extends) {
		same, err := s.deps.CompareCode(ctx, node, n.Label, n.Code)
		switch {
		case err != nil:
			cause = err
		case same:
			return nil
		default:
			return acts.Refusing(errs.Explain(acts.Because(acts.WrongCode, hsm.WrongCode),
				"the authentication code is not that of token %s on %s, so %s has created no token", n.extends, node, s.h.Name()))
		}
	}

	return acts.Refuse("%s has created no token, because no node could confirm the authentication code of token %s: %v. "+
		"You can also create the slot without a serial number, with a code of the usual length", s.h.Name(), n.extends, cause)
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

// SameCodeAdvice is for a person who enters the code of a further token in stored mode.
const SameCodeAdvice = "A program needs the same authentication code on all nodes, and Keyferry cannot check that."

// CheckNewCode validates the code for a new token by the rules that are the same for all HSMs.
func CheckNewCode(mode string, code []byte) error {
	return NewSlot{Mode: mode, Code: code}.checkNewCode(0, 0)
}

// checkNewCode validates the code for a new token with some limits. Only the code of a takeover may be short, because nobody chooses it:
// see checkTakenCode.
func (n NewSlot) checkNewCode(minCode, maxCode int) error {
	switch {
	case n.Mode == model.Generated:
		return nil
	case n.extends != "":
		return tokens.CheckGivenCode(n.Code, minCode, maxCode)
	case n.Mode == Kept:
		return checkStoredCode(n.Code, minCode, maxCode)
	}
	return tokens.CheckCode(n.Code, minCode, maxCode)
}

// checkStoredCode is tokens.CheckCode for a further token in stored mode, whose code should be that of the slot's programs.
func checkStoredCode(code []byte, minCode, maxCode int) error {
	if err := tokens.CheckGivenCode(code, minCode, maxCode); err != nil {
		return err
	}
	if err := tokens.CheckCode(code, minCode, maxCode); err != nil {
		return acts.Refuse("%v. If the programs of the slot use a shorter one, repeat the takeover of its first token, "+
			`with "keyferry slots create SLOT --serial NUMBER --node all"`, err)
	}
	return nil
}
