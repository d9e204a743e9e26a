package slots

import (
	"context"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/acts"
)

// protocolLevels is the first protocol with security levels of tokens.
const protocolLevels = 3

// SetLevel sets the security level of a node's token in a slot: 1 to 3, or 0 to unset it.
func (s *Slots) SetLevel(ctx context.Context, actor cluster.Actor, label, node string, level int) (cluster.Seat, error) {
	c := &cluster.SetLevel{Slot: label, Node: node, Serial: s.h.State().Slots[label].Seats[node].Serial, Level: level}
	if c.Serial == "" {
		return cluster.Seat{}, acts.Refuse("node %q has no token in slot %q", acts.Line(node), acts.Line(label))
	}
	if _, err := s.h.Cluster.Apply(ctx, c, actor); err != nil {
		return cluster.Seat{}, err
	}
	return s.h.State().Slots[label].Seats[node], nil
}

// software reports whether a module is already known to store its keys in files.
func (s *table) software(module string) bool {
	mod, err := s.around.Module(module)
	if err != nil {
		return false
	}
	maker := mod.Maker()
	return maker != nil && maker.Software
}
