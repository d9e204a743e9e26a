package slots

import (
	"context"
	"crypto"
	"crypto/hpke"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
)

// Around holds the dependencies of Slots besides the Host.
type Around struct {
	Module      func(name string) (*hsm.Module, error) // the first one if name is empty
	Sealer      Sealer
	Identity    Identity
	Keys        Keys
	Wrapping    func(ctx context.Context, module, serial string) cluster.Wrapping // how a token wraps and unwraps keys
	Changed     func()                                                            // a slot was opened or closed
	CodeChanged func(ctx context.Context, slot string)                            // notifies the applications that get the code
}

// A Sealer encrypts stored secrets with the node key.
type Sealer interface {
	Seal(name string, plain []byte) ([]byte, error)
	Open(name string, sealed []byte) ([]byte, error)
}

// Identity signs the statements of receiver keys.
type Identity interface {
	Open() bool
	Signer() (crypto.Signer, error)
	Sealing() (hpke.PrivateKey, error)
	IsOn(module, serial string) bool // whether a token has the keys of the node itself
}

// Keys gives access to the key inventory.
type Keys interface {
	Look(ctx context.Context, slot string) error // lists the keys now
	DropImports(ctx context.Context, slot string)
}
