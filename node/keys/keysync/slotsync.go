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

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/access/review"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/coverage/sealing"
)

// SlotSync is the synchronization mode and settings of a slot, with the number of keys that nodes still lack.
type SlotSync struct {
	Slot string `json:"slot"`
	model.SyncPolicy
	Takes []string                  `json:"takes_part"` // nodes that have a token in the slot and take part
	Ways  map[coverage.WayState]int `json:"ways"`       // the number of missing keys by state, counted once for each node that lacks them

	Replicated []string `json:"seem_replicated,omitempty"` // nodes whose HSMs seem to copy keys themselves, although the mode is not model.ByDevice

	Objects []DataObject `json:"data_objects,omitempty"` // the public data objects, if they are copied

	AwaitBackup int `json:"awaiting_backup,omitempty"` // keys that are made non-extractable once they are backed up

	StayExtractable []string `json:"stay_extractable_on,omitempty"` // nodes whose HSMs cannot make keys non-extractable, although that is ordered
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
	v.Mode = cmp.Or(v.Mode, model.ByHand)
	v.BackupFirst = v.WaitsForBackup()

	orders := sealing.Orders(s, label)
	v.StayExtractable = sealing.StayExtractable(slot, orders)
	for _, o := range orders {
		if o.WaitsOnlyForBackup() {
			v.AwaitBackup++
		}
	}
	return v, nil
}

func noSlot(label string) error {
	return acts.Refusing(&model.Error{Code: model.NotFound, Message: fmt.Sprintf("there is no slot %q in this cluster", acts.Clipped(label))})
}

func countWays(list []coverage.Way) map[coverage.WayState]int {
	n := map[coverage.WayState]int{}
	for _, w := range list {
		n[w.State]++
	}
	return n
}

// SetPolicy changes the synchronization policy of a slot. replaces is the version that the actor saw, or nil for any.
func (y *Decisions) SetPolicy(ctx context.Context, caller callers.Caller, label string, p model.SyncPolicy, replaces *uint64) error {
	return y.SetPolicyKeeping(ctx, caller, label, p, replaces, nil)
}

// SetPolicyKeeping is SetPolicy, and also withdraws the orders to make some keys non-extractable. They are named by label, ID or fingerprint.
func (y *Decisions) SetPolicyKeeping(ctx context.Context, caller callers.Caller, label string, p model.SyncPolicy, replaces *uint64, keys []string) error {
	change, err := y.PolicyChange(label, p, keys)
	if err != nil {
		return err
	}

	change.Replaces = replaces
	return y.h.Apply(ctx, change, caller)
}

// PolicyChange validates the arguments of SetPolicyKeeping, and returns its command.
func (y *Decisions) PolicyChange(label string, p model.SyncPolicy, keys []string) (*commands.SetSync, error) {
	p, err := y.normalizePolicy(label, p)
	if err != nil {
		return nil, err
	}

	kept, err := keptExtractable(y.h.State(), label, p, keys)
	if err != nil {
		return nil, err
	}
	return &commands.SetSync{Slot: label, Sync: p, KeepExtractable: model.ListOf(kept...)}, nil
}

// keptExtractable returns the fingerprints of keys whose orders are to be withdrawn, or why the policy p does not allow that.
func keptExtractable(s *state.State, label string, p model.SyncPolicy, keys []string) (prints []string, err error) {
	for _, name := range keys {
		fp, err := coverage.FindKey(s, label, name)
		if err != nil {
			return nil, err
		}

		_, pending := sealing.OrderOf(s, label, fp)
		if !pending && !s.UnmetOf(label, fp).Promised {
			return nil, acts.Refuse("the key %q does not wait to become non-extractable", acts.Clipped(name))
		}
		if p.Seal && p.Moves(s.LastKnown(label, "", fp)) {
			return nil, acts.Refuse("the key %q cannot stay extractable while slot %q makes its keys non-extractable: switch that off, too",
				acts.Clipped(name), label)
		}
		prints = append(prints, fp)
	}
	return distinct(prints), nil
}

// normalizePolicy normalizes and validates a policy. The cluster validates it again when it applies the command.
func (y *Decisions) normalizePolicy(label string, p model.SyncPolicy) (model.SyncPolicy, error) {
	s := y.h.State()
	slot, ok := s.Slots[label]
	if !ok {
		return p, noSlot(label)
	}

	p = model.SyncPolicy{Mode: p.Mode, Nodes: distinct(p.Nodes), Types: distinct(p.Types), Most: p.Most, Seal: p.Seal,
		BackupFirst: p.WaitsForBackup(), SkipBackup: p.Seal && p.SkipBackup,
		Ready: p.Ready, Data: p.Data, Certificates: p.Certificates, Deletions: p.Deletions}
	if err := model.CheckSync(p); err != nil {
		return p, acts.Refuse("%w", err)
	}

	if p.Seal && !slot.Sync.Seal && y.deps.Slots.FixedKeys(label) {
		return p, acts.Refuse("keys of slot %q cannot be made non-extractable: "+
			"the HSM of node %s does not let keys be changed (its module has no C_SetAttributeValue)",
			label, y.h.Name())
	}

	if why := sealing.Unable(slot, p); why != "" && p.Seal && !slot.Sync.Seal {
		return p, acts.Refuse("keys of slot %q cannot be made non-extractable: %s", label, why)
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
	Policy  model.SyncPolicy          `json:"policy"`
	Version uint64                    `json:"version"` // the version of the policy that it would replace
	Now     map[coverage.WayState]int `json:"now"`     // the number of missing keys by state, counted once for each node that lacks them
	Then    map[coverage.WayState]int `json:"then"`    // the same under the new policy
	Sealed  int                       `json:"sealed"`  // the number of keys that would become not extractable immediately
	Ways    []ForeseenWay             `json:"ways"`    // up to 200 missing keys, starting with those whose state would change; see maxPreviewRows
	More    int                       `json:"more"`    // how many more are not listed

	SealedUnsaved int `json:"sealed_without_backup,omitempty"` // of Sealed: no stored backup restores them as they are
	AwaitBackup   int `json:"awaiting_backup,omitempty"`       // keys that would be made non-extractable once they are backed up

	review.Review // the consequences in words; only the API sets it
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
const WayOutside coverage.WayState = review.WayOutside

// maxPreviewRows bounds the rows of a Foresight to a number that users can review.
const maxPreviewRows = 200

// Foresee previews the effect of a policy on the keys of a slot.
func (y *Decisions) Foresee(label string, p model.SyncPolicy) (Foresight, error) {
	change, err := y.PolicyChange(label, p, nil)
	if err != nil {
		return Foresight{}, err
	}
	return y.ForeseeChange(change), nil
}

// ForeseeChange is Foresee for the result of PolicyChange.
func (y *Decisions) ForeseeChange(change *commands.SetSync) Foresight {
	return previewPolicy(y.h.State(), change.Slot, change.Sync, change.KeepExtractable.Items(), y.h.Now())
}

// previewPolicy returns what the review computes for a policy, in the form of a Foresight. kept are the keys that stay extractable.
func previewPolicy(s *state.State, label string, p model.SyncPolicy, kept []string, now time.Time) Foresight {
	slot := s.Slots[label]
	f := Foresight{Slot: label, Policy: p, Version: slot.Sync.Version, Then: map[coverage.WayState]int{}, Ways: []ForeseenWay{}}

	after := *s
	slot.Sync = p
	after.Slots = maps.Clone(s.Slots)
	after.Slots[label] = slot

	copies, current := review.CompareSync(s, &after, label, now)
	f.Now = current
	f.More = max(0, len(copies)-maxPreviewRows)
	for i, m := range copies {
		f.Then[m.State]++
		if i >= maxPreviewRows {
			continue
		}

		line := ForeseenWay{Key: m.Name, Node: m.Node, Now: m.Was, Then: m.State, Reason: m.Reason, Certs: m.Certs}
		if len(m.Senders) > 0 && m.State != coverage.WayByHand {
			line.From = m.Senders[0]
		}
		f.Ways = append(f.Ways, line)
	}

	stored := catalog.WithoutCarried(s)
	for _, o := range sealing.Orders(&after, label) {
		switch {
		case slices.Contains(kept, o.Key):
		case o.WaitsOnlyForBackup():
			f.AwaitBackup++
		case o.Ready():
			f.Sealed++
			if !catalog.OfKey(stored, label, o.Key).Restorable() {
				f.SealedUnsaved++
			}
		}
	}
	return f
}
