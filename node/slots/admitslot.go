package slots

import (
	"context"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/acts"
)

// Admit lets the token of a node take part in a slot that people guard elsewhere: from then on keys travel to it and from it.
func (s *Slots) Admit(ctx context.Context, actor cluster.Actor, label, node string) (cluster.Seat, error) {
	c := &cluster.AdmitSeat{Slot: label, Node: node, Serial: s.h.State().Slots[label].Seats[node].Serial}
	if c.Serial == "" {
		return cluster.Seat{}, acts.Refuse("node %q has no token in slot %q", acts.Line(node), acts.Line(label))
	}
	if _, err := s.h.Cluster.Apply(ctx, c, actor); err != nil {
		return cluster.Seat{}, err
	}
	return s.h.State().Slots[label].Seats[node], nil
}

// A Guest is a node whose token in a slot waits until somebody lets it take part.
type Guest struct {
	Slot   string   `json:"slot"`
	Node   string   `json:"node"`
	Mode   string   `json:"mode"`
	By     string   `json:"by"`     // who has created it there
	Guards []string `json:"guards"` // nodes on which people have the code

	Lost       cluster.Vacancy `json:"lost,omitzero"`        // the token whose place it is to take after a restore
	Level      int             `json:"level,omitempty"`      // its own security level
	Custodians bool            `json:"custodians,omitempty"` // it takes part once custodians have given it their code
}

// Guests are the nodes that wait to take part in a slot, in order.
func Guests(s *cluster.State, label string) (list []Guest) {
	slot := s.Slots[label]
	for _, name := range slices.Sorted(maps.Keys(slot.Seats)) {
		if seat := slot.Seats[name]; seat.Waits {
			lost, _ := slot.Vacancy(name)
			list = append(list, Guest{Slot: label, Node: name, Mode: seat.Mode, By: seat.By, Guards: guardedOn(s, label, name),
				Lost: lost, Level: seat.Level, Custodians: awaitsCustodians(slot, name)})
		}
	}
	return list
}
