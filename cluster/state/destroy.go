package state

import (
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// Destruction finds the order to destroy a key.
func (s *State) Destruction(slot, fp string) (model.Destruction, bool) {
	if len(s.Destroyed) == 0 { // as usual, for each of many keys
		return model.Destruction{}, false
	}
	d, ok := s.Destroyed[model.DestructionName(slot, fp)]
	return d, ok
}

// Destroyable refuses an order that no node with the key can carry out. It would stay open for good, and remove the key's certificates.
func (s *State) Destroyable(slot, fp string) error {
	var holders []string
	for _, node := range cow.SortedKeys(s.Keys[slot]) {
		if s.Keys[slot][node].List().Has(fp) {
			if !s.Slots[slot].Seats[node].NoDestroy {
				return nil
			}
			holders = append(holders, node)
		}
	}
	if len(holders) == 0 {
		return nil
	}
	return model.Refuse("destroy-unable", model.Clip(fp), slot, strings.Join(holders, ", "))
}

// SpareOrder reports whether an order can be spared, that is, forgotten to make room. It must have been carried out. A person's order
// always stays, since the key may have leaked.
func (s *State) SpareOrder(d model.Destruction) bool {
	return d.Ender() != model.EndedByPerson && s.CarriedOut(d)
}

// CarriedOut reports whether no member of the slot has yet to destroy the key.
func (s *State) CarriedOut(d model.Destruction) bool {
	for node, n := range d.Nodes {
		if _, seated := s.Slots[d.Slot].Seats[node]; seated && n.Time.IsZero() {
			return false
		}
	}
	return true
}
