package coverage

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// Wanted names a key to wait for, by its label, its ID or both, and the number of nodes that must have it.
type Wanted struct {
	Slot  string
	Label string // CKA_LABEL
	ID    string // CKA_ID, hexadecimal
	Nodes int    // that must have it; 0: as many as the slot asks for. Only 1 does without a second copy
}

// Readiness says whether a key can be used on enough nodes.
type Readiness struct {
	Slot    string   `json:"slot"`
	Key     KeyName  `json:"key,omitzero"` // zero until a node has a key with that name
	Ready   bool     `json:"ready"`        // whether at least Wanted nodes have the key, on as many tokens or on all tokens of the slot, and it does not await a backup
	Wanted  int      `json:"wanted"`       // how many nodes must have it
	Nodes   []string `json:"nodes"`        // the participating nodes on which it is present
	Missing []Lack   `json:"missing"`      // the other participating nodes

	AwaitsBackup bool `json:"awaiting_backup,omitempty"` // its slot has only one token, and no backup on another machine has the key yet
}

// Readinesses says whether several keys can all be used on enough nodes.
type Readinesses struct {
	Slot   string      `json:"slot"`
	Ready  bool        `json:"ready"`  // whether at least Wanted nodes have all keys, on as many tokens or on all tokens of the slot, and none awaits a backup
	Wanted int         `json:"wanted"` // how many nodes must have all keys
	Nodes  []string    `json:"nodes"`  // the participating nodes that have all keys
	Keys   []Readiness `json:"keys"`   // each key, in the order of the request
}

// A Lack is a node that cannot use a key.
type Lack struct {
	Node   string    `json:"node"`
	Reason string    `json:"reason"` // why not, and what to do
	Since  time.Time `json:"since,omitzero"`
}

// Bounds of waiting for keys.
const (
	// MaxWaiters limits the concurrent waits: an application server has one for each key it is about to use.
	MaxWaiters = 64
	// MaxWanted limits the keys that one request can wait for.
	MaxWanted = 100
	// WaitShare limits the cost of waiting: a check that takes 1 ms is followed by a pause of 100 ms, whatever changes.
	WaitShare = 100
)

// A BackupTest reports whether a current backup on another machine has a key.
type BackupTest func(s *state.State, slot, fingerprint string) bool

// Ready returns whether a key is on enough nodes and tokens. It is a pure function of the state, the health of the nodes and the time.
func Ready(s *state.State, w Wanted, seen func(string) acts.Seen, saved BackupTest, now time.Time) (Readiness, error) {
	return readiness(s, w, requirementToWait(s.Slots[w.Slot], w.Nodes), seen, saved, now)
}

// readiness is Ready for the requirement of w's slot and number of nodes.
func readiness(s *state.State, w Wanted, required requirement, seen func(string) acts.Seen, saved BackupTest, now time.Time) (Readiness, error) {
	slot, ok := s.Slots[w.Slot]
	switch {
	case !ok:
		return Readiness{}, refuse(model.NotFound, "there is no slot %q", w.Slot)
	case w.Label == "" && w.ID == "":
		return Readiness{}, refuse(model.Invalid, "name the key by its label, its ID or both")
	case w.ID != strings.ToLower(w.ID) || strings.Trim(w.ID, "0123456789abcdef") != "":
		return Readiness{}, refuse(model.Invalid, "the ID %q is not written in hexadecimal digits, in lower case", w.ID)
	}

	part := required.participants
	r := Readiness{Slot: w.Slot, Wanted: required.nodes, Nodes: []string{}, Missing: []Lack{}}
	if r.Wanted < 1 || r.Wanted > len(part) {
		return r, refuse(model.Invalid, "a key of slot %q can be on 1 to %d nodes, not on %d", w.Slot, len(part), r.Wanted)
	}

	if err := required.checkParticipants(s, slot); err != nil {
		return r, err
	}

	fp, err := named(s.Keys[w.Slot], w)
	if err != nil {
		return r, err
	}

	r.AwaitsBackup = required.backup && (fp == "" || !saved(s, w.Slot, fp))
	if r.AwaitsBackup {
		if err := required.checkDestination(s, slot); err != nil {
			return r, err
		}
	}

	if fp == "" {
		for _, node := range part {
			r.Missing = append(r.Missing, Lack{Node: node, Reason: "no node has reported a key with this name yet"})
		}
		return r, nil
	}

	c := OneKey(s, slot, fp, seen, now)
	r.Key = c.Key
	for _, node := range part {
		if c.Nodes[node] == Present && ((w.Label != "" && w.Label != c.Key.Label) || (w.ID != "" && w.ID != c.Key.ID)) {
			r.Missing = append(r.Missing, Lack{Node: node, Reason: fmt.Sprintf("the key has the label %q and the ID %s", c.Key.Label, cmp.Or(c.Key.ID, "none"))})
			continue
		}
		if c.Nodes[node] == Present {
			r.Nodes = append(r.Nodes, node)
			continue
		}
		r.Missing = append(r.Missing, Lack{node, c.Reasons[node], c.Lacking[node]})
	}

	r.Ready = required.metBy(r.Nodes) && !r.AwaitsBackup
	return r, nil
}

// WantedKeys pairs labels and IDs: either list alone, or both in the same order.
func WantedKeys(slot string, labels, ids []string, nodes int) ([]Wanted, error) {
	n := max(len(labels), len(ids), 1)
	switch {
	case len(labels) > 0 && len(ids) > 0 && len(labels) != len(ids):
		return nil, refuse(model.Invalid, "%s and %s do not form pairs: name all keys by label, all by ID, or each by both",
			acts.Plural(len(labels), "label"), acts.Plural(len(ids), "ID"))
	case n > MaxWanted:
		return nil, refuse(model.Invalid, "%d keys are named, and at most %d are allowed: wait for them in parts", n, MaxWanted)
	}

	keys := slices.Repeat([]Wanted{{Slot: slot, Nodes: nodes}}, n)
	for i, label := range labels {
		keys[i].Label = label
	}

	for i, id := range ids {
		keys[i].ID = id
	}
	return keys, nil
}

// AllReady is Ready for the keys of WantedKeys, in one state. Only nodes that have all of them count: an application needs them together.
func AllReady(s *state.State, keys []Wanted, seen func(string) acts.Seen, saved BackupTest, now time.Time) (Readinesses, error) {
	var all Readinesses
	var required requirement
	for i, w := range keys {
		if i == 0 { // all keys have the same slot and number of nodes
			required = requirementToWait(s.Slots[w.Slot], w.Nodes)
		}

		r, err := readiness(s, w, required, seen, saved, now)
		if err != nil {
			return Readinesses{}, err
		}
		if i == 0 {
			all.Slot = r.Slot
			all.Wanted = r.Wanted
			all.Nodes = slices.Clone(r.Nodes)
		}
		all.Nodes = slices.DeleteFunc(all.Nodes, func(node string) bool { return !slices.Contains(r.Nodes, node) })
		all.Keys = append(all.Keys, r)
	}

	all.Ready = required.metBy(all.Nodes) && !slices.ContainsFunc(all.Keys, func(r Readiness) bool { return r.AwaitsBackup })
	return all, nil
}

// TakesPart lists the nodes on which the keys of a slot are meant to be, in order.
func TakesPart(slot model.Slot) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(slot.Seats)), func(node string) bool { return !slot.Takes(node) })
}

// named returns the fingerprint of the one key that matches w, or "" if no node has reported one.
func named(held map[string]model.Inventory, w Wanted) (string, error) {
	found := map[string]model.Held{}
	for _, inv := range held {
		for fp, h := range inv.List().All() {
			if (w.Label == "" || h.Label == w.Label) && (w.ID == "" || h.ID == w.ID) {
				found[fp] = h
			}
		}
	}
	return onlyKey(w.Slot, found)
}

// onlyKey returns the fingerprint of the only key in found, or "" if there is none.
func onlyKey(slot string, found map[string]model.Held) (string, error) {
	fps := slices.Sorted(maps.Keys(found))
	switch len(fps) {
	case 0:
		return "", nil
	case 1:
		return fps[0], nil
	}

	const limit = 10
	var list []string
	for _, fp := range fps[:min(len(fps), limit)] {
		list = append(list, fmt.Sprintf("%q with ID %s (fingerprint %s)", found[fp].Label, cmp.Or(found[fp].ID, "none"), acts.Short(fp)))
	}

	if len(fps) > limit {
		list = append(list, fmt.Sprintf("%d more", len(fps)-limit))
	}
	return "", refuse(model.Conflict, "%d keys of slot %q have this name: %s. Use the ID or the fingerprint of the one you mean",
		len(fps), slot, strings.Join(list, ", "))
}
