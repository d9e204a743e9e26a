package custody

import (
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/slots"
)

// A HeldCode describes who holds the code of one token, and the state of that code.
type HeldCode struct {
	Slot      string          `json:"slot"`
	Node      string          `json:"node"`
	Mode      string          `json:"mode"`
	State     model.SeatState `json:"state"`
	Threshold int             `json:"threshold,omitempty"`    // how many custodians are needed
	Holders   []string        `json:"holders,omitempty"`      // accounts of the custodians
	Unable    []string        `json:"unable,omitempty"`       // those of them who can no longer give their share
	Cards     bool            `json:"cards,omitempty"`        // each of them needs a smart card
	Protector string          `json:"protector,omitempty"`    // what protects the node key that encrypts a generated code
	Rotate    int             `json:"rotate_every,omitempty"` // days after which a generated code is replaced
	Due       time.Time       `json:"rotation_due,omitzero"`
	model.CodeFacts
}

// CustodyMap lists who holds which code, by slot and node.
func CustodyMap(s *state.State) []HeldCode {
	list := []HeldCode{}
	for _, label := range slices.Sorted(maps.Keys(s.Slots)) {
		slot := s.Slots[label]
		same := coverage.SameTokens(slot)
		for _, name := range slices.Sorted(maps.Keys(slot.Seats)) {
			seat := slot.Seats[name]
			c := HeldCode{Slot: label, Node: name, Mode: seat.Mode, State: seat.State, CodeFacts: seat.CodeFacts}
			switch seat.Mode {
			case model.Generated:
				c.Protector, c.Rotate, c.Due = s.Nodes[name].Protector, slot.RotateEvery, slots.RotationDue(slot, seat)
				if same[name] != nil { // see slots.OwnCode
					c.Due = time.Time{}
				}
			case model.Manual:
				if seat.Kept {
					c.Protector = s.Nodes[name].Protector
				}
			default:
				c.Threshold, c.Holders = coverage.Custodians(slot, seat)
				c.Cards = slot.RequiresCards(seat)
				p, _ := slot.Generation(seat.Generation)
				c.Unable = slices.DeleteFunc(p.Holders(), func(account string) bool { return s.Holds(label, account, p) == nil })
			}
			list = append(list, c)
		}
	}
	return list
}
