package state

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// InventoryToOrder returns the inventory of a node, or an error if that node takes no orders from the sending node.
func (s *State) InventoryToOrder(label, node string, m model.Meta) (model.Inventory, error) {
	slot, _, err := s.FindSeat(label, node)
	switch {
	case err != nil:
	case !slot.Takes(node) || !slot.Takes(m.Node):
		err = model.Refuse("left-out", node, label)
	case node != m.Node && !s.Trusts(node, m.Node):
		err = model.Refuse("no-trust-now", node, m.Node)
	}
	return s.Keys[label][node], err
}

// RunningAct returns the sending node's running act in a slot, if its kind is one of names.
func (s *State) RunningAct(id, slot string, m model.Meta, names ...string) (model.Act, error) {
	act := s.Acts[id]
	if act.Node != m.Node || act.Object != "slot/"+slot || !slices.Contains(names, act.Act) {
		return act, model.Refuse("no-action", id)
	}
	return act, nil
}

// Claimed reports whether a running act in a slot holds any of the claims. See BeginAct.Claims.
func (s *State) Claimed(slot string, claims []string, now time.Time) bool {
	_, held := s.Claimant(slot, claims, now)
	return held
}

// Claimant returns the first running act in a slot that holds any of the claims.
func (s *State) Claimant(slot string, claims []string, now time.Time) (model.Act, bool) {
	for _, id := range cow.SortedKeys(s.Acts) {
		act := s.Acts[id]
		holds := act.Object == "slot/"+slot && (now.Sub(act.Started) < model.ClaimLife || s.keepsNames(act))
		if holds && slices.ContainsFunc(act.Claims.Items(), func(claim string) bool { return slices.Contains(claims, claim) }) {
			return act, true
		}
	}
	return model.Act{}, false
}

// ReservesNames reports whether a running act holds the names of a key until it ends.
func (s *State) ReservesNames(act model.Act) bool {
	return len(act.Claims.Items()) > 0 && s.keepsNames(act)
}

// keepsNames reports whether an act holds its claims until it ends, however long that takes: its token may already have a key with those
// names. A PKCS#11 client must be able to repeat its call on another node, so its claims expire.
func (s *State) keepsNames(act model.Act) bool {
	byPerson := act.Actor.Kind == model.ByAccount || act.Actor.Kind == model.ByConsole
	if s.Replays(earlier.NameClaimsExpire) {
		return false
	}
	return byPerson && slices.Contains([]string{commands.ActKeyCreate, commands.ActKeyImport, commands.ActKeyRename}, act.Act)
}
