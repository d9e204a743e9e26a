package node

import (
	"context"

	"github.com/keyferry/keyferry/hsm"
)

// openSlots adapts the node's slots for the packages that create keys in them.
type openSlots struct{ m *Member }

func (s openSlots) Token(label string) (*hsm.Token, error)       { return s.m.Slots.Token(label) }
func (s openSlots) Intend(fingerprint, kind string)              { s.m.Keys.Intend(fingerprint, kind) }
func (s openSlots) Look(ctx context.Context, label string) error { return s.m.Keys.Look(ctx, label) }
