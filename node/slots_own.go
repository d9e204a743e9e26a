package node

import (
	"context"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/slots"
)

// ownSlots is the view of this node's slots that the key inventory and key sync use.
type ownSlots interface {
	Here() []slots.View
	Active() []string // labels of those that are open
	IsOpen(label string) bool
	Opened(label string) (there, open bool) // whether the node has a token in it, and that was activated
	Token(label string) (*hsm.Token, error) // of an open slot
	Module(label string) (*hsm.Module, error)
	MayRename(ctx context.Context, label string) error
	FixedKeys(label string) bool // the module lets no key be changed
	LostReceiver(label string)   // another program has removed the key that receives packages
}
