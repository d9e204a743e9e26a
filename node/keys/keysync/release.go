package keysync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/local"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// Decisions applies users' decisions: the synchronization policies of slots, and what happens to waiting keys.
type Decisions struct {
	h    *acts.Host
	deps Deps
}

// Waiting lists the keys of one slot that wait for a decision.
type Waiting struct {
	Slot     string       `json:"slot"`
	Mode     string       `json:"mode"`     // the slot's synchronization mode
	Releases []WaitingKey `json:"releases"` // keys that are copied once they are released
	Removed  []WaitingKey `json:"removed"`  // keys that were removed on nodes, and that others still hold

	Deletions []WaitingKey `json:"deletions,omitempty"` // keys that a program has deleted on a node, and that others are about to destroy
}

// WaitingKey is a key that nodes lack until a user decides.
type WaitingKey struct {
	Key    coverage.KeyName     `json:"key"`
	Nodes  []string             `json:"nodes"`          // the nodes that lack it, sorted
	From   []string             `json:"from,omitempty"` // nodes that could send it
	At     map[string]time.Time `json:"at,omitempty"`   // by node: when it was removed there
	Reason string               `json:"reason"`         // why it waits, the same for all keys of one policy

	Deletion *coverage.Deletion `json:"deletion,omitempty"` // for a deleted key: what happens unless it is kept
	BackedUp catalog.Fallback   `json:"backed_up,omitzero"` // what can restore a deleted key; zero if only certificates are deleted
}

// Waiting lists the slots with keys that wait for a decision, by label.
func (y *Decisions) Waiting() []Waiting { return waitingKeys(y.h.State(), y.h.Now()) }

// waitingKeys is a pure function of the replicated state.
func waitingKeys(s *state.State, now time.Time) []Waiting { return new(WaitingCache).Of(s, now) }

// A WaitingCache finds the waiting keys of one state after another, and counts only the inventories that have changed. The zero
// WaitingCache is ready to use. It is not safe for concurrent use.
type WaitingCache struct {
	counted map[string]*coverage.Census // by slot
}

// Of lists the slots with keys that wait for a decision, by label. It skips slots where nothing can wait.
func (c *WaitingCache) Of(s *state.State, now time.Time) []Waiting {
	list, before := []Waiting{}, c.counted
	c.counted = map[string]*coverage.Census{}
	for _, label := range slices.Sorted(maps.Keys(s.Slots)) {
		p := s.Slots[label].Sync
		holds := p.Mode == model.OnApproval || p.ByItself() && p.Most > 0
		holds = holds || s.HadMixedGuards(label)
		for _, inv := range s.Keys[label] {
			holds = holds || len(inv.Gone)+len(inv.CertificatesDeleted) > 0
		}
		if !holds {
			continue
		}
		c.counted[label] = cmp.Or(before[label], coverage.NewCensus())
		if w := slotWaiting(s, label, c.counted[label], now); len(w.Releases)+len(w.Removed)+len(w.Deletions) > 0 {
			list = append(list, w)
		}
	}
	return list
}

func slotWaiting(s *state.State, label string, census *coverage.Census, now time.Time) Waiting {
	policy, held := s.Slots[label].Sync, s.Keys[label]
	w := Waiting{Slot: label, Mode: cmp.Or(policy.Mode, model.ByHand), Releases: []WaitingKey{}, Removed: []WaitingKey{}}
	releases, removed := map[string]*WaitingKey{}, map[string]*WaitingKey{}
	for _, way := range census.Ways(s, label, policy, now) {
		into := releases
		switch way.State {
		case coverage.WayReleases:
		case coverage.WayRemoved:
			into = removed
		default:
			continue
		}
		k := into[way.Key]
		if k == nil {
			k = &WaitingKey{Key: coverage.NameOf(held, way.Key), From: way.Senders, Reason: way.Reason}
			into[way.Key] = k
		}
		k.Nodes = append(k.Nodes, way.Node)
		if gone, ok := held[way.Node].Gone[way.Key]; ok {
			if k.At == nil {
				k.At = map[string]time.Time{}
			}
			k.At[way.Node] = gone.At
		}
	}
	w.Releases, w.Removed, w.Deletions = byName(releases), byName(removed), deletions(s, label)
	return w
}

func byName(keys map[string]*WaitingKey) []WaitingKey {
	list := make([]WaitingKey, 0, len(keys))
	for _, k := range keys {
		list = append(list, *k)
	}
	slices.SortFunc(list, func(a, b WaitingKey) int {
		return cmp.Or(cmp.Compare(a.Key.Label, b.Key.Label), cmp.Compare(a.Key.ID, b.Key.ID), cmp.Compare(a.Key.Fingerprint, b.Key.Fingerprint))
	})
	return list
}

// A Choice selects waiting keys of a slot.
type Choice struct {
	Slot  string   `json:"slot"`            // the label of the slot; required
	Keys  []string `json:"keys,omitempty"`  // fingerprints, IDs or labels of waiting keys
	All   bool     `json:"all,omitempty"`   // all keys that are waiting now, instead of Keys
	Nodes []string `json:"nodes,omitempty"` // only for these nodes; by default all for which the keys wait
}

// Decided is the result of a decision about waiting keys.
type Decided struct {
	Slot  string   `json:"slot"`
	Keys  int      `json:"keys"` // the number of keys
	Nodes []string `json:"nodes"`

	Fingerprints []string `json:"fingerprints,omitempty"` // the fingerprints of the keys

	BackedUp []catalog.Fallback `json:"backed_up,omitempty"` // what can restore the keys that are now deleted everywhere
}

// Release allows waiting keys to be copied, as soon as a node that holds them can send them.
func (y *Decisions) Release(ctx context.Context, caller callers.Caller, c Choice) (Decided, error) {
	return y.decide(ctx, caller, c, "waits to be released", func(w Waiting) []WaitingKey { return w.Releases }, func(b batch) []commands.Command {
		return []commands.Command{&commands.ReleaseKeys{Slot: c.Slot, Keys: b.keys, Nodes: b.nodes}}
	})
}

// Restore allows keys back on nodes where they were removed. In manual mode, it allows packages to contain them.
func (y *Decisions) Restore(ctx context.Context, caller callers.Caller, c Choice) (Decided, error) {
	return y.decide(ctx, caller, c, "was removed on a node", func(w Waiting) []WaitingKey { return w.Removed }, func(b batch) (list []commands.Command) {
		for _, node := range b.nodes {
			list = append(list, &commands.RestoreKeys{Slot: c.Slot, Node: node, Keys: b.keys})
		}
		return list
	})
}

// applyAll applies commands until one fails.
func (y *Decisions) applyAll(ctx context.Context, caller callers.Caller, commands []commands.Command) error {
	for _, cmd := range commands {
		if err := y.h.Apply(ctx, cmd, caller); err != nil {
			return err
		}
	}
	return nil
}

// decide applies the commands for each batch of chosen keys with the same nodes. If approval is needed, it requests it for every batch and
// returns the first request as the error.
func (y *Decisions) decide(ctx context.Context, caller callers.Caller, c Choice, what string, of func(Waiting) []WaitingKey,
	commands func(batch) []commands.Command) (Decided, error) {
	s := y.h.State()
	if _, ok := s.Slots[c.Slot]; !ok {
		return Decided{}, noSlot(c.Slot)
	}
	chosen, err := c.chosen(of(slotWaiting(s, c.Slot, coverage.NewCensus(), y.h.Now())), what)
	if err != nil {
		return Decided{}, err
	}

	all := batches(chosen)
	for _, b := range all {
		local.Announce(caller, commands(b)...)
	}

	d, nodes, waits := Decided{Slot: c.Slot}, map[string]bool{}, error(nil)
	for _, g := range all {
		err := y.applyAll(ctx, caller, commands(g))
		switch {
		case errors.Is(err, model.NeedsApproval):
			if waits == nil {
				waits = err
			}
			continue
		case err != nil && d.Keys > 0:
			return d, fmt.Errorf("%s were released, then: %w", acts.Plural(d.Keys, "key"), err)
		case err != nil:
			return d, err
		}
		d.Keys, d.Fingerprints = d.Keys+len(g.keys), append(d.Fingerprints, g.keys...)
		for _, n := range g.nodes {
			nodes[n] = true
		}
	}
	d.Nodes = slices.Sorted(maps.Keys(nodes))
	return d, waits
}

// chosen returns the selected keys of list, each with the nodes that get it.
func (c Choice) chosen(list []WaitingKey, what string) ([]WaitingKey, error) {
	if c.All == (len(c.Keys) > 0) {
		return nil, acts.Refuse("select keys of slot %q, or all", c.Slot)
	}
	if len(list) == 0 {
		return nil, acts.Refuse("no key of slot %q %s", c.Slot, what)
	}
	for _, node := range c.Nodes {
		if !slices.ContainsFunc(list, func(k WaitingKey) bool { return slices.Contains(k.Nodes, node) }) {
			return nil, acts.Refuse("no key of slot %q %s for node %q", c.Slot, what, acts.Clipped(node))
		}
	}
	wanted, problems := map[string]bool{}, []string{}
	for _, name := range c.Keys {
		fp, err := resolveKey(list, name, what)
		if err != nil {
			problems = append(problems, err.Error())
		}
		wanted[fp] = true
	}
	if len(problems) > 0 {
		return nil, acts.Refuse("nothing was done: %s", coverage.Some(problems))
	}
	var chosen []WaitingKey
	for _, k := range list {
		if !c.All && !wanted[k.Key.Fingerprint] {
			continue
		}
		if len(c.Nodes) > 0 {
			k.Nodes = slices.DeleteFunc(slices.Clone(k.Nodes), func(n string) bool { return !slices.Contains(c.Nodes, n) })
		}
		if len(k.Nodes) > 0 {
			chosen = append(chosen, k)
		}
	}
	if len(chosen) == 0 {
		return nil, acts.Refuse("none of these keys %s for %s", what, strings.Join(c.Nodes, ", "))
	}
	return chosen, nil
}

// resolveKey resolves a fingerprint, ID or label to one waiting key.
func resolveKey(list []WaitingKey, name, what string) (fingerprint string, err error) {
	var found []string
	for _, k := range list {
		if k.Key.Fingerprint == name {
			return name, nil
		}
		if name != "" && coverage.HasName(model.Held{Fingerprint: k.Key.Fingerprint, Label: k.Key.Label, ID: k.Key.ID}, name) {
			found = append(found, k.Key.Fingerprint)
		}
	}
	switch len(found) {
	case 0:
		return "", fmt.Errorf("no key %q %s", acts.Clipped(name), what)
	case 1:
		return found[0], nil
	}
	return "", fmt.Errorf("%d keys are called %q: name the one you mean by its fingerprint (%s)", len(found), acts.Clipped(name), coverage.Some(found))
}

// A batch holds the keys of one command, which all go to the same nodes.
type batch struct{ keys, nodes []string }

// maxBatch bounds the keys of one command, so that it can wait for approval: each takes 67 of 64 Ki bytes.
const maxBatch = 900

func batches(chosen []WaitingKey) []batch {
	var list []batch
	open := map[string]int{} // by nodes: the group that has room
	for _, k := range chosen {
		id := strings.Join(k.Nodes, " ")
		i, ok := open[id]
		if !ok || len(list[i].keys) == maxBatch {
			i = len(list)
			list, open[id] = append(list, batch{nodes: k.Nodes}), i
		}
		list[i].keys = append(list[i].keys, k.Key.Fingerprint)
	}
	return list
}
