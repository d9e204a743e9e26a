package cards

import (
	"errors"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/card/reader"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/slots/cardworker"
)

// Tokens that a node could no longer activate if their PIN were changed as that of a card. The errors name no slot, because the
// user may not be allowed to know of it.
var (
	ErrSlotToken  = errors.New("it is the token of a slot: change the authentication code of that slot instead")
	ErrAdminToken = errors.New(`it is an admin token: change its code with the HSM's tool, and then run "keyferry hsm admin-code" on its node`)
)

// checkNoToken refuses the tokens of all nodes, because a card can be carried from one to another.
func checkNoToken(s *state.State, k reader.Card) error {
	for _, slot := range slices.AppendSeq(slices.Collect(maps.Values(s.Slots)), maps.Values(s.Removed)) {
		if slices.ContainsFunc(slot.Removed.Tokens, func(t model.RemovedToken) bool { return t.Serial != "" && cardworker.IsToken(k, t.Serial) }) {
			return ErrSlotToken
		}
		for _, seat := range slot.Seats {
			if cardworker.IsToken(k, seat.Serial) {
				return ErrSlotToken
			}
		}
	}

	for _, n := range s.Nodes {
		if cardworker.IsToken(k, n.Serial) || k.Label == identity.AdminLabel {
			return ErrAdminToken
		}
	}
	return nil
}

// mayChangePIN returns why an actor may not change the PIN of a card, or nil.
func (c *Cards) mayChangePIN(s *state.State, actor model.Actor, in Inserted) error {
	switch err := checkNoToken(s, in.Card); {
	case err != nil:
		return acts.Refusing(err)
	case in.ID == nil:
		return acts.Refuse(`it shows no serial number, so it could be mistaken for another card: run "keyferry card pin" at a desk`)
	case len(in.Keys) == 0 && state.Authorize(s, actor, c.h.Name(), model.MayManageBackups, model.AnySlot) != nil:
		return acts.Refuse("it may be the card of an HSM's administrator: only a security officer can change its PIN here")
	}
	return c.mayUse(s, actor, in.Known, nil)
}
