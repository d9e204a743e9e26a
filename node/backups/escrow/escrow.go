// Package escrow keeps copies of keys in case their tokens lose them. Each is wrapped for a master escrow key in an HSM, and its
// recovery needs the approval of several users.
package escrow

import (
	"cmp"
	"context"
	"crypto"
	"crypto/hpke"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/issuing"
)

// Escrow stores, verifies and recovers keys on one node.
type Escrow struct {
	h    *acts.Host
	deps Deps

	mu sync.Mutex // one key is recovered at a time
}

// Deps holds the dependencies of Escrow on the rest of the node.
type Deps struct {
	Slots    issuing.Slots
	Issuing  *issuing.Issuing
	Imports  Imports
	Peers    Peers
	Identity Identity
	Life     func() time.Duration // of packages

	Admin func() (*hsm.Token, error) // passes package keys on where a token and the master escrow key have different schemes
}

// Imports keep package files, and put their keys on tokens.
type Imports interface {
	KeepFile(file []byte, auto bool) (coverage.Staged, error)
	Discard(s coverage.Staged) error
	Here(ctx context.Context, slot string) (hsm.Objects, error)
	Import(ctx context.Context, caller callers.Caller, digest string) (*acts.Job, error)
}

// Peers are the other nodes.
type Peers interface {
	Answers(node string) bool
	Post(ctx context.Context, node, path string, question, answer any) error
}

// Identity provides this node's signing key and sealing key.
type Identity interface {
	Signer() (crypto.Signer, error)
	Sealing() (hpke.PrivateKey, error)
}

func New(h *acts.Host, deps Deps) *Escrow { return &Escrow{h: h, deps: deps} }

// A View lists the master escrow keys and the keys in escrow.
type View struct {
	Default string   `json:"default_slot"` // empty: there is no master escrow key yet
	Masters []Master `json:"master_keys"`
	Keys    []Key    `json:"keys"`
}

// A Master is a master escrow key.
type Master struct {
	Fingerprint string    `json:"fingerprint"`
	Label       string    `json:"label"`
	Slot        string    `json:"slot"`
	Active      bool      `json:"active"` // new keys are wrapped for it, where its slot is the default
	Keys        int       `json:"keys"`   // the number of keys in escrow that it opens
	Nodes       []string  `json:"nodes"`  // the nodes whose HSMs have it
	Created     time.Time `json:"created"`
	By          string    `json:"by"`
}

// Used reports whether new keys are wrapped for a master escrow key.
func (v View) Used(m Master) bool { return m.Active && m.Slot == v.Default }

// A Key is a key in escrow.
type Key struct {
	Fingerprint string    `json:"fingerprint"`
	Label       string    `json:"label"`
	Type        string    `json:"type"`
	Slot        string    `json:"slot"`
	Since       time.Time `json:"since"`
	By          string    `json:"by"`
	Master      string    `json:"master_key"` // the label of its master escrow key
	SHA256      string    `json:"sha256"`     // SHA-256 of the stored copy
	Nodes       []string  `json:"nodes"`      // the nodes whose HSMs have the key now

	Source string              `json:"added_on"` // node that listed the copy
	Copy   coverage.EscrowCopy `json:"copy"`     // whether it can be relied on
}

// ViewOf returns the state of escrow according to s.
func ViewOf(s *state.State) View {
	v := View{Default: s.Escrow.Default, Masters: masters(s), Keys: []Key{}}
	for fp, k := range s.Escrow.Keys {
		nodes := []string{}
		for _, slot := range slices.Sorted(maps.Keys(s.Keys)) {
			nodes = append(nodes, Holders(s, slot, fp)...)
		}
		slices.Sort(nodes)
		v.Keys = append(v.Keys, Key{fp, k.Label, k.Type, k.Slot, k.Time, k.By, s.Escrow.Masters[k.Master].Label, k.SHA256,
			slices.Compact(nodes), k.Node, coverage.EscrowCopyOf(s, fp)})
	}

	slices.SortFunc(v.Keys, func(a, b Key) int {
		return cmp.Or(strings.Compare(a.Label, b.Label), strings.Compare(a.Fingerprint, b.Fingerprint))
	})
	return v
}

func masters(s *state.State) []Master {
	list := []Master{}
	for fp, m := range s.Escrow.Masters {
		list = append(list, Master{fp, m.Label, m.Slot, m.Active, len(s.Escrow.Needing(fp)), Holders(s, m.Slot, fp), m.Created, m.By})
	}
	slices.SortFunc(list, func(a, b Master) int {
		return cmp.Or(strings.Compare(a.Slot, b.Slot), a.Created.Compare(b.Created), strings.Compare(a.Fingerprint, b.Fingerprint))
	})
	return list
}

// Holders returns the nodes that have a key in a slot. A match by name does not count.
func Holders(s *state.State, slot, fingerprint string) []string {
	nodes := []string{}
	for node, inventory := range s.Keys[slot] {
		if inventory.List().Get(fingerprint).Identified() {
			nodes = append(nodes, node)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// Lost returns the master escrow keys that keys in escrow need and that no node has any more.
func Lost(s *state.State) (list []Master) {
	for _, m := range masters(s) {
		if m.Keys > 0 && len(m.Nodes) == 0 {
			list = append(list, m)
		}
	}
	return list
}
