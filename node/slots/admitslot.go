package slots

import (
	"context"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/acts"
)

// Admit lets a node's token participate in a slot that is guarded on other nodes, so that keys are copied to and from it.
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

// A Guest is a node whose token waits to be admitted to a slot.
type Guest struct {
	Slot   string   `json:"slot"`
	Node   string   `json:"node"`
	Mode   string   `json:"mode"`
	By     string   `json:"by"`     // who created the token
	Guards []string `json:"guards"` // nodes on which users have the code

	Lost       cluster.Vacancy `json:"lost,omitzero"`        // the lost token that it replaces after a restore
	Level      int             `json:"level,omitempty"`      // its own security level
	Custodians bool            `json:"custodians,omitempty"` // it takes part once custodians have given it their code
}

// Guests lists the nodes that wait to be admitted to a slot, by name.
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
