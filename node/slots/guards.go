// This file changes the protections ("guards") of a slot: which tokens are admitted to it, their security levels, and the slot's
// allowed purposes and accounts.

package slots

import (
	"context"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// Admit lets a node's token participate in a slot that is guarded on other nodes, so that keys are copied to and from it.
func (s *Slots) Admit(ctx context.Context, caller callers.Caller, label, node string) (model.Seat, error) {
	c := &commands.AdmitSeat{Slot: label, Node: node, Serial: s.h.State().Slots[label].Seats[node].Serial}
	if c.Serial == "" {
		return model.Seat{}, acts.Refuse("node %q has no token in slot %q", acts.Line(node), acts.Line(label))
	}
	if _, err := s.h.Cluster.Apply(ctx, c, caller); err != nil {
		return model.Seat{}, err
	}
	return s.h.State().Slots[label].Seats[node], nil
}

// A PendingToken is a node whose token waits to be admitted to a slot.
type PendingToken struct {
	Slot   string   `json:"slot"`
	Node   string   `json:"node"`
	Mode   string   `json:"mode"`
	By     string   `json:"by"`     // who created the token
	Guards []string `json:"guards"` // nodes on which users have the code

	Lost       model.Vacancy `json:"lost,omitzero"`        // the lost token that it replaces after a restore
	Level      int           `json:"level,omitempty"`      // its own security level
	Custodians bool          `json:"custodians,omitempty"` // it takes part once custodians have given it their code
}

// PendingTokens lists the nodes that wait to be admitted to a slot, by name.
func PendingTokens(s *state.State, label string) (list []PendingToken) {
	slot := s.Slots[label]
	for _, name := range slices.Sorted(maps.Keys(slot.Seats)) {
		if seat := slot.Seats[name]; seat.Waits {
			lost, _ := slot.Vacancy(name)
			list = append(list, PendingToken{Slot: label, Node: name, Mode: seat.Mode, By: seat.By, Guards: guardedOn(s, label, name),
				Lost: lost, Level: seat.Level, Custodians: awaitsCustodians(slot, name)})
		}
	}
	return list
}

// SetSettings sets the display name, the uses and the accounts of a slot.
func (s *Slots) SetSettings(ctx context.Context, caller callers.Caller, c *commands.SetSlotSettings) (model.SlotSettings, error) {
	if _, err := s.h.Cluster.Apply(ctx, c, caller); err != nil {
		return model.SlotSettings{}, err
	}
	return s.h.State().Slots[c.Slot].Settings, nil
}

// SetLevel sets the security level of a node's token in a slot: 1 to 3, or 0 to unset it.
func (s *Slots) SetLevel(ctx context.Context, caller callers.Caller, label, node string, level int) (model.Seat, error) {
	c := &commands.SetLevel{Slot: label, Node: node, Serial: s.h.State().Slots[label].Seats[node].Serial, Level: level}
	if c.Serial == "" {
		return model.Seat{}, acts.Refuse("node %q has no token in slot %q", acts.Line(node), acts.Line(label))
	}
	if _, err := s.h.Cluster.Apply(ctx, c, caller); err != nil {
		return model.Seat{}, err
	}
	return s.h.State().Slots[label].Seats[node], nil
}

// software reports whether a token is already known to store its keys in files.
func (s *table) software(module, serial string) bool {
	mod, err := s.deps.Module(module)
	return err == nil && mod.Token(serial).Profile().Software
}
