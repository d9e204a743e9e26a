// This file extends a slot whose first token was taken over. Its programs know one code, so the new tokens of other nodes get that code.

package slots

import (
	"context"
	"errors"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/local"
	"github.com/keyferry/keyferry/node/base/tokens"
)

// lacksTakenToken reports whether another node has taken over the token that n names, and this node's HSM does not show it. The module must
// have the same name there, so that a software token never stands in for an HSM.
func (s *Slots) lacksTakenToken(ctx context.Context, mod *hsm.Module, actor fsm.Actor, n NewSlot) (bool, error) {
	slot := s.h.State().Slots[n.Label]
	taken := false
	for _, node := range withToken(slot, n.Serial) {
		taken = taken || slot.Seats[node].Module == mod.Name()
	}
	if !taken {
		return false, nil
	}

	_, err := s.findExistingToken(ctx, mod, actor, n)
	if errors.Is(err, errNoSuchToken) {
		return true, nil
	}
	return false, err
}

// showExtension tells the review of a takeover what the other selected nodes get. The cluster cannot, because it knows no key of the token yet.
func (s *Slots) showExtension(ctx context.Context, n NewSlot) {
	_, exists := s.h.State().Slots[n.Label]
	if !n.OrNew || exists || n.Mode == fsm.Manual {
		return
	}

	local.Show(ctx, local.Consequence{Kind: local.Access, Subject: "Root on any other selected node",
		Text: "Can use the keys that reach its token at any time, because that node stores the authentication code too"})
}

// HasStoredToken reports whether some node has a token of the slot in kept mode.
func HasStoredToken(slot fsm.Slot) bool {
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

// checkNewCode validates the code for a new token with some limits. Only the code of a takeover may be short, because nobody chooses it.
func (n NewSlot) checkNewCode(minCode, maxCode int) error {
	switch {
	case n.Mode == fsm.Generated:
		return nil
	case n.extends:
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
