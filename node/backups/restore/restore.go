// Package restore opens backups with the recovery code. It restores keys to a node's tokens, runs drills that prove they can be
// restored, and restores a lost cluster on a node that belongs to none.
package restore

import (
	"context"
	"crypto"
	"crypto/hpke"
	"io"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/syncpkg"
)

// Restores brings keys from backups back to the tokens of this node.
type Restores struct {
	h       *acts.Host
	deps    Deps
	waiting waitingRestores

	cardDrills cardDrills // drills that wait for smart cards
}

// Deps holds the dependencies of Restores on the rest of the node.
type Deps struct {
	Slots    Slots
	Sync     Sync
	Peers    Peers
	Identity Identity

	Admin       func() (*hsm.Token, error) // the token with the node's own keys, which opens backup keys
	AdminModule func() string              // the name of that token's module
	PackageLife func() time.Duration
	MemberKeys  func(now time.Time) syncpkg.Trust // accepts the signatures of current members

	Dir     string          // the node's data directory
	Modules func() []string // the PKCS#11 modules that respond

	Learn func(backup.Manifest, *state.State, map[string][]string) // receives the keys that a drill found in a backup; may be nil

	ReadLost func(context.Context, *backup.Code) // receives the recovery code of a drill that the checklist waits for; may be nil

	TakeCode func(ctx context.Context, caller callers.Caller, backup string, from slots.Secret, then *state.State) error

	RestoreCertificate func(ctx context.Context, caller callers.Caller, slot, fingerprint string, chain [][]byte, foreign bool) error

	Deactivate    func(ctx context.Context, caller callers.Caller, slot string) error
	HasKeysToSeal func(s *state.State, slot string) bool
}

// Slots are the slots of this node.
type Slots interface {
	Token(slot string) (*hsm.Token, error) // of an open slot
}

// Sync puts the keys of packages on tokens.
type Sync interface {
	Here(ctx context.Context, slot string) (hsm.Objects, error)
	KeepFile(file []byte, auto bool) (coverage.Staged, error)
	Discard(coverage.Staged) error
	Import(ctx context.Context, caller callers.Caller, digest string) (*acts.Job, error)
}

// Peers are the other nodes.
type Peers interface {
	Get(ctx context.Context, node, path string, read func(io.Reader) error) error
}

// Identity provides the node's signing key and its sealing key.
type Identity interface {
	Signer() (crypto.Signer, error)
	Sealing() (hpke.PrivateKey, error)
}

// New returns the Restores of a node.
func New(h *acts.Host, deps Deps) *Restores { return &Restores{h: h, deps: deps} }
