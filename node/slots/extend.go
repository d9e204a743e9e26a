// This file extends a slot whose first token was taken over. Its programs know one code, so the new tokens of other nodes get that code.

package slots

import (
	"context"
	"errors"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/access/review/local"
	"github.com/keyferry/keyferry/internal/cluster/fsm"
	"github.com/keyferry/keyferry/node/tokens"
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

// CheckNewCode validates the code for a new token by the rules that are the same for all HSMs.
func CheckNewCode(mode string, code []byte) error {
	return NewSlot{Mode: mode, Code: code}.checkNewCode(0, 0)
}

// checkNewCode validates the code for a new token with some limits. One that programs use already cannot be chosen, so it may be short.
func (n NewSlot) checkNewCode(minCode, maxCode int) error {
	switch {
	case n.Mode == fsm.Generated:
		return nil
	case n.Mode == Kept, n.extends:
		return tokens.CheckGivenCode(n.Code, minCode, maxCode)
	}
	return tokens.CheckCode(n.Code, minCode, maxCode)
}
