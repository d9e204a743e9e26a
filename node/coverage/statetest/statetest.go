// Package statetest builds replicated states for tests and benchmarks, of sizes that real nodes on one machine cannot reach. Like a
// command, a change returns a new state that shares the unchanged parts.
package statetest

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/reconcile"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// Node returns the name of a node, counted from 0.
func Node(i int) string { return fmt.Sprintf("node%d", i+1) }

// Slot returns the label of a slot, counted from 0.
func Slot(i int) string { return fmt.Sprintf("Slot%02d", i+1) }

// Key returns a key with one certificate. The same arguments give the same key.
func Key(slot string, i int, since time.Time) model.Held {
	fp := fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, slot, i)))
	h := model.Held{Fingerprint: fp, Class: model.PrivateKey, Type: "EC P-256", ID: fp[:40], Extractable: true, Sensitive: true,
		Traits: "u1 p4 b~ e~ k0", Since: since, Certificates: 1, Certs: model.NewCerts([]string{fp})}
	return Named(h, fmt.Sprintf("key-%04d", i+1), 0)
}

// Named returns a key with another label, which is newer than those of lower versions.
func Named(h model.Held, label string, version reconcile.Version) model.Held {
	entry := reconcile.Entry{ID: reconcile.Name{Digest: h.ID[:16]}, Label: reconcile.Name{Digest: label, Version: version}}
	for _, digest := range h.Certs.List() {
		entry.Objects = append(entry.Objects, reconcile.Object{Digest: digest})
	}
	h.Label = label
	h.Entry = entry.Encode()
	h.Stored = fmt.Sprintf("%.8x", sha256.Sum256([]byte(h.Entry.String())))
	return h
}

// New returns a healthy cluster in which all nodes hold all keys, and each has backed them up on another machine.
func New(nodes, slots, keys int, since time.Time) *state.State {
	s := &state.State{Cluster: model.Info{ID: "abcdefghij0123456789", Name: "model", Created: since}, Nodes: map[string]model.Node{},
		Trust: map[string][]model.Edge{}, Slots: map[string]model.Slot{}, Keys: map[string]map[string]model.Inventory{}}
	s.Backup.Code = model.RecoveryCode{Public: []byte{1}, Owner: model.CertificateHash(nil), Set: since}
	for i := range nodes {
		s.Nodes[Node(i)] = model.Node{Name: Node(i), Protocol: model.Protocol, Status: model.Connected, Joined: since}
	}

	names := slices.Sorted(maps.Keys(s.Nodes))
	for _, name := range names {
		for _, other := range names {
			if other != name {
				s.Trust[name] = append(s.Trust[name], model.Edge{Node: other, Since: since})
			}
		}
	}

	for i := range slots {
		slot := model.Slot{Label: Slot(i), Created: since, Seats: map[string]model.Seat{}, Sync: model.SyncPolicy{Mode: model.Automatic}}
		held := make(map[string]model.Held, keys)
		for k := range keys {
			h := Key(slot.Label, k, since.Add(time.Duration(k)*time.Second))
			held[h.Fingerprint] = h
		}

		s.Slots[slot.Label] = slot
		s.Keys[slot.Label] = map[string]model.Inventory{}
		for _, name := range names {
			slot.Seats[name] = model.Seat{Node: name, Module: "softhsm", Serial: name, Mode: model.Generated,
				State: model.Active, Since: since, Receiver: "statement"}
			s.Keys[slot.Label][name] = model.Inventory{Reported: since}.WithKeys(With(held, nil))
		}

		marks := catalog.KeysOf(slices.Collect(maps.Keys(held)), held)
		for _, name := range names {
			s = WithBackup(s, slot.Label, name, model.StoredBackup{Target: "nas", File: name + ".tar", Created: since, Opens: catalog.Opens(s), Keys: marks})
		}
	}

	s.Backup.Runs = map[string][]model.BackupRun{}
	opens := catalog.Opens(s)
	guards := catalog.Guards(s)
	for _, name := range names {
		s.Backup.Runs[name] = []model.BackupRun{{Target: "nas", Time: since, Good: since, File: name + ".tar",
			Opens: opens, Guards: guards, Codes: catalog.Codes(s, name)}}
	}
	return s
}

// With returns a copy of a map, after change has been called with it. change may be nil.
func With[V any](m map[string]V, change func(map[string]V)) map[string]V {
	c := make(map[string]V, len(m))
	maps.Copy(c, m)
	if change != nil {
		change(c)
	}
	return c
}

// Set returns a copy of a map with one other value.
func Set[V any](m map[string]V, key string, value V) map[string]V {
	return With(m, func(m map[string]V) { m[key] = value })
}

// Without returns a copy of a map without one key.
func Without[V any](m map[string]V, key string) map[string]V {
	return With(m, func(m map[string]V) { delete(m, key) })
}

// WithInventory returns the state after a node has reported something. change must replace the maps that it changes.
func WithInventory(s *state.State, slot, node string, change func(*model.Inventory)) *state.State {
	next := *s
	inv := s.Keys[slot][node]
	change(&inv)
	next.Keys = Set(s.Keys, slot, Set(s.Keys[slot], node, inv))
	return &next
}

// WithKey returns the state after a node has reported a new or changed key.
func WithKey(s *state.State, slot, node string, h model.Held) *state.State {
	return WithInventory(s, slot, node, func(inv *model.Inventory) {
		*inv = inv.WithKey(h.Fingerprint, h)
	})
}

// WithBackup returns the state after a node has reported its only backup of a slot.
func WithBackup(s *state.State, slot, node string, file model.StoredBackup) *state.State {
	next := *s
	next.Backup.Keys = Set(s.Backup.Keys, node+" "+slot, model.BackedUp{Node: node, Slot: slot, Files: []model.StoredBackup{file}})
	return &next
}
