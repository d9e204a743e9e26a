// This file shows, validates and changes the synchronization policy of a slot, and previews what another policy would do.

package keysync

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/internal/cluster/fsm"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
)

// SlotSync is the synchronization mode and settings of a slot, with the number of keys that nodes still lack.
type SlotSync struct {
	Slot string `json:"slot"`
	fsm.SyncPolicy
	Takes []string                  `json:"takes_part"` // nodes that have a token in the slot and take part
	Ways  map[coverage.WayState]int `json:"ways"`       // the number of missing keys by state, counted once for each node that lacks them

	Replicated []string `json:"seem_replicated,omitempty"` // nodes whose HSMs seem to copy keys themselves, although the mode is not fsm.ByDevice

	Objects []DataObject `json:"data_objects,omitempty"` // the public data objects, if they are copied

	AwaitBackup int `json:"awaiting_backup,omitempty"` // keys that are made non-extractable once they are backed up
}

// Policy returns the synchronization policy of a slot.
func (y *Decisions) Policy(label string) (SlotSync, error) {
	s := y.h.State()
	slot, ok := s.Slots[label]
	if !ok {
		return SlotSync{}, noSlot(label)
	}
	v := SlotSync{Slot: label, SyncPolicy: slot.Sync, Takes: coverage.TakesPart(slot),
		Ways:    countWays(coverage.Ways(s, label, slot.Sync, y.h.Now())),
		Objects: dataObjects(s, slot), Replicated: coverage.SeemReplicated(s, slot)}
	v.Mode = cmp.Or(v.Mode, fsm.ByHand)
	if v.BackupFirst {
		_, v.AwaitBackup, _ = countSealing(s, label, slot.Sync)
	}
	return v, nil
}

func noSlot(label string) error {
	return acts.Refusing(&fsm.Error{Code: fsm.NotFound, Message: fmt.Sprintf("there is no slot %q in this cluster", acts.Clipped(label))})
}

func countWays(list []coverage.Way) map[coverage.WayState]int {
	n := map[coverage.WayState]int{}
	for _, w := range list {
		n[w.State]++
	}
	return n
}

// SetPolicy changes the synchronization policy of a slot. replaces is the version that the actor saw, or nil for any.
func (y *Decisions) SetPolicy(ctx context.Context, actor fsm.Actor, label string, p fsm.SyncPolicy, replaces *uint64) error {
	p, err := y.normalizePolicy(label, p)
	if err != nil {
		return err
	}
	return y.h.Apply(ctx, &fsm.SetSync{Slot: label, Sync: p, Replaces: replaces}, actor)
}

// normalizePolicy normalizes and validates a policy. The cluster validates it again when it applies the command.
func (y *Decisions) normalizePolicy(label string, p fsm.SyncPolicy) (fsm.SyncPolicy, error) {
	s := y.h.State()
	slot, ok := s.Slots[label]
	if !ok {
		return p, noSlot(label)
	}

	p = fsm.SyncPolicy{Mode: p.Mode, Nodes: distinct(p.Nodes), Types: distinct(p.Types), Most: p.Most, Seal: p.Seal,
		BackupFirst: p.BackupFirst, Ready: p.Ready, Data: p.Data, Certificates: p.Certificates, Deletions: p.Deletions}
	if err := fsm.CheckSync(p); err != nil {
		return p, acts.Refuse("%w", err)
	}

	if p.Seal && !slot.Sync.Seal && y.around.Slots.FixedKeys(label) {
		return p, acts.Refuse("keys of slot %q cannot be made non-extractable: "+
			"the HSM of node %s does not let keys be changed (its module has no C_SetAttributeValue)",
			label, y.h.Name())
	}

	if why := cannotSeal(slot, p); why != "" && p.Seal && !slot.Sync.Seal {
		return p, acts.Refuse("keys of slot %q cannot be made non-extractable: %s. Create a key as non-extractable if it needs no copy or backup", label, why)
	}

	for _, name := range p.Nodes {
		if _, member := s.Nodes[name]; !member {
			return p, acts.Refuse("%q is not a node of this cluster; it has %s", acts.Clipped(name), strings.Join(slices.Sorted(maps.Keys(s.Nodes)), ", "))
		}
	}

	if n := len(p.Nodes); n > 0 && p.Ready > n {
		return p, acts.Refuse("a key could never be ready: it must be on %s, but only %d participate", acts.Plural(p.Ready, "node"), n)
	}
	if n := len(slot.Seats); len(p.Nodes) == 0 && p.Ready > n {
		return p, acts.Refuse("a key could never be ready: it must be on %s, but only %s a token in slot %q. Create the slot on more nodes first",
			acts.Plural(p.Ready, "node"), nodesHavePhrase(n), label)
	}
	return p, nil
}

func nodesHavePhrase(nodes int) string {
	if nodes == 1 {
		return "one node has"
	}
	return fmt.Sprintf("%d nodes have", nodes)
}

// distinct sorts a list and removes duplicates, so that equivalent policies are equal.
func distinct(list []string) []string {
	if len(list) == 0 {
		return nil
	}
	return slices.Compact(slices.Sorted(slices.Values(list)))
}

// A Foresight previews the effect of another policy on the keys of a slot. Nothing has been changed.
type Foresight struct {
	Slot    string                    `json:"slot"`
	Policy  fsm.SyncPolicy            `json:"policy"`
	Version uint64                    `json:"version"` // the version of the policy that it would replace
	Now     map[coverage.WayState]int `json:"now"`     // the number of missing keys by state, counted once for each node that lacks them
	Then    map[coverage.WayState]int `json:"then"`    // the same under the new policy
	Sealed  int                       `json:"sealed"`  // the number of keys that would become not extractable immediately
	Ways    []ForeseenWay             `json:"ways"`    // up to 200 missing keys, starting with those whose state would change; see maxPreviewRows
	More    int                       `json:"more"`    // how many more are not listed

	SealedUnsaved int `json:"sealed_without_backup,omitempty"` // of Sealed: no stored backup restores them as they are
	AwaitBackup   int `json:"awaiting_backup,omitempty"`       // keys that would be made non-extractable once they are backed up
}

// ForeseenWay is a key that a node lacks, with its state under the current and the new policy.
type ForeseenWay struct {
	Key    coverage.KeyName  `json:"key"`
	Node   string            `json:"node"`
	Now    coverage.WayState `json:"now"`
	Then   coverage.WayState `json:"then"`
	From   string            `json:"from,omitempty"`   // the node that would send it
	Certs  bool              `json:"certs,omitempty"`  // only certificates, for a key that is there
	Reason string            `json:"reason,omitempty"` // why it would not be copied, and what to do
}

// WayOutside is the state of a missing key whose receiver or holders do not participate.
const WayOutside coverage.WayState = "does not take part"

// maxPreviewRows bounds the rows of a Foresight to a number that users can review.
const maxPreviewRows = 200

// Foresee previews the effect of a policy on the keys of a slot.
func (y *Decisions) Foresee(label string, p fsm.SyncPolicy) (Foresight, error) {
	p, err := y.normalizePolicy(label, p)
	if err != nil {
		return Foresight{}, err
	}
	return previewPolicy(y.h.State(), label, p, y.h.Now()), nil
}

// previewPolicy is a pure function of the replicated state. Its cost is linear in keys times nodes.
func previewPolicy(s *fsm.State, label string, p fsm.SyncPolicy, now time.Time) Foresight {
	slot := s.Slots[label]
	f := Foresight{Slot: label, Policy: p, Version: slot.Sync.Version, Ways: []ForeseenWay{}}
	before := allWays(s, label, slot.Sync, now)
	after := allWays(s, label, p, now)
	f.Now = countWays(before)
	f.Then = countWays(after)
	f.Sealed, f.AwaitBackup, f.SealedUnsaved = countSealing(s, label, p)
	was := make(map[fsm.Pair]coverage.WayState, len(before))
	for _, w := range before {
		was[fsm.Pair{Key: w.Key, Node: w.Node}] = w.State
	}

	names := coverage.KeyNames(s.Keys[label])
	for _, w := range after {
		line := ForeseenWay{Key: names[w.Key], Node: w.Node, Now: was[fsm.Pair{Key: w.Key, Node: w.Node}], Then: w.State, Reason: w.Reason, Certs: w.Certs}
		if len(w.Senders) > 0 && w.State != coverage.WayByHand {
			line.From = w.Senders[0]
		}
		f.Ways = append(f.Ways, line)
	}

	slices.SortFunc(f.Ways, func(a, b ForeseenWay) int {
		return cmp.Or(cmp.Compare(a.rank(), b.rank()), cmp.Compare(a.Key.Label, b.Key.Label),
			cmp.Compare(a.Key.Fingerprint, b.Key.Fingerprint), cmp.Compare(a.Node, b.Node))
	})

	if n := len(f.Ways); n > maxPreviewRows {
		f.Ways = f.Ways[:maxPreviewRows:maxPreviewRows]
		f.More = n - maxPreviewRows
	}
	return f
}

// rank sorts changes first, starting with the keys that would be copied immediately.
func (w ForeseenWay) rank() int {
	switch {
	case w.Now == w.Then:
		return 3
	case w.Then == coverage.WayDue:
		return 0
	case w.Then == coverage.WayReleases:
		return 1
	}
	return 2
}

// allWays is coverage.Ways plus the keys that nodes outside the policy lack.
func allWays(s *fsm.State, label string, p fsm.SyncPolicy, now time.Time) []coverage.Way {
	list := coverage.Ways(s, label, p, now)
	if len(p.Nodes) == 0 {
		return list
	}
	everywhere := p
	everywhere.Nodes = nil
	for _, w := range coverage.Ways(s, label, everywhere, now) {
		if !p.Takes(w.Node) {
			list = append(list, coverage.Way{Key: w.Key, Node: w.Node, State: WayOutside, Certs: w.Certs,
				Reason: fmt.Sprintf("%s is left out by the synchronization settings of the slot", w.Node)})
		}
	}
	return list
}
