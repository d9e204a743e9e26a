package fsm

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/internal/cow"
)

// This file notices keys that disappear without anybody's decision. Once a node has listed a key, the key is on a token, has a
// destruction order, or is in State.Vanished. The only exceptions are that a person has removed the key's last copy, or has removed the
// slot from the last node that had the key.

const (
	actVanished = "key.vanished"

	// maxVanishedEntries limits the keys that get an audit entry of their own when many vanish at once.
	maxVanishedEntries = 20
)

// A Vanished is a key whose last copy is gone although nobody has decided that.
type Vanished struct {
	Slot   string    `json:"slot"`
	Key    Held      `json:"key"`             // the key as it was
	Time   time.Time `json:"time"`            // when the cluster learned of it
	Node   string    `json:"node"`            // the node that had the last copy
	Cause  string    `json:"cause"`           // VanishedDeleted, VanishedWithNode or VanishedWithToken
	Backup StoredAt  `json:"backup,omitzero"` // its newest backup at that time
}

// Causes of a Vanished.
const (
	VanishedDeleted   = "deleted"        // it is no longer on its token
	VanishedWithNode  = "node-removed"   // its node is no longer a member
	VanishedWithToken = "token-replaced" // its node has another token in the slot
)

// Words completes a sentence whose subject is the key.
func (v Vanished) Words() string {
	switch v.Cause {
	case VanishedWithNode:
		return "was only on " + v.Node + ", which was removed from the cluster"
	case VanishedWithToken:
		return "was only on the token that " + v.Node + " no longer has"
	}
	return "has disappeared from its last token, on " + v.Node
}

// VanishedKey returns the record of a key that has vanished. It reports false while the other nodes are about to follow the key's
// deletion, because the slot's setting to follow deletions counts as a decision.
func (s *State) VanishedKey(slot, fp string) (Vanished, bool) {
	if len(s.Vanished) == 0 { // fast path: this is called for every key
		return Vanished{}, false
	}
	v, found := s.Vanished[destructionName(slot, fp)]
	return v, found && !s.aboutToFollow(slot, fp)
}

// VanishedKeys returns the keys that VanishedKey reports, by slot and label.
func (s *State) VanishedKeys() []Vanished {
	list := slices.DeleteFunc(slices.Collect(maps.Values(s.Vanished)), func(v Vanished) bool { return s.aboutToFollow(v.Slot, v.Key.Fingerprint) })
	slices.SortFunc(list, func(a, b Vanished) int {
		return cmp.Or(cmp.Compare(a.Slot, b.Slot), cmp.Compare(a.Key.Label, b.Key.Label), cmp.Compare(a.Key.Fingerprint, b.Key.Fingerprint))
	})
	return list
}

// aboutToFollow reports whether a program has deleted a key on some node, and the other nodes will follow without waiting for a person.
func (s *State) aboutToFollow(slot, fp string) bool {
	for _, inv := range s.Keys[slot] {
		if g := inv.Gone[fp]; !g.Due.IsZero() && !g.Loss && !g.Postponed {
			return true
		}
	}
	return false
}

// LastKnown returns the record of a key on a node. If that node lacks the key, it returns the record of the first node that has it, or
// else the result of AbsentKey.
func (s *State) LastKnown(slot, node, fp string) Held {
	if key, held := s.Keys[slot][node].List().Lookup(fp); held {
		return key
	}
	for _, other := range sorted(s.Keys[slot]) {
		if key, held := s.Keys[slot][other].List().Lookup(fp); held {
			return key
		}
	}
	key, _ := s.AbsentKey(slot, fp)
	return key
}

// AbsentKey returns the last record of a key that has vanished, is destroyed, or was removed from its last token.
func (s *State) AbsentKey(slot, fp string) (Held, bool) {
	if d, ordered := s.Destruction(slot, fp); ordered {
		return d.Key, true
	}
	if v, found := s.Vanished[destructionName(slot, fp)]; found {
		return v.Key, true
	}
	_, g := s.lastGone(slot, fp)
	return g.Key, g.Key.Fingerprint != "" && !s.listsKey(slot, fp)
}

// AbsentKeys returns the keys of a slot that AbsentKey finds, by fingerprint.
func (s *State) AbsentKeys(slot string) map[string]Held {
	keys := map[string]Held{}
	for _, inv := range s.Keys[slot] {
		for fp := range inv.Gone {
			if h, absent := s.AbsentKey(slot, fp); absent {
				keys[fp] = h
			}
		}
	}

	for _, v := range s.Vanished {
		if v.Slot == slot {
			keys[v.Key.Fingerprint] = v.Key
		}
	}

	for _, d := range s.Destroyed {
		if d.Slot == slot {
			keys[d.Key.Fingerprint] = d.Key
		}
	}
	return keys
}

// lastGone returns the latest removal of a key from a token.
func (s *State) lastGone(slot, fp string) (node string, last Gone) {
	for name, inv := range s.Keys[slot] {
		if g, gone := inv.Gone[fp]; gone && (node == "" || cmp.Or(g.At.Compare(last.At), cmp.Compare(name, node)) > 0) {
			node = name
			last = g
		}
	}
	return node, last
}

// expects reports whether a key should be in a slot but is missing: it has vanished, or is not restored yet.
func (s *State) expects(slot, fp string) bool {
	_, vanished := s.Vanished[destructionName(slot, fp)]
	_, lost := s.lostSlot(slot).Keys[fp]
	_, ordered := s.Destruction(slot, fp)
	if s.replays(vanishedKeysUnrecorded) {
		return false
	}
	return vanished || (lost && !ordered && !s.knowsKey(slot, fp))
}

// trackKeys records the keys that a command has taken from their last token, and forgets those that are back. It compares the
// states, so that it also covers commands that remove nodes or tokens indirectly.
func (s *State) trackKeys(before *State, cmd Command, m Meta) {
	var gone []Vanished
	report, reports := cmd.(*ReportKeys)
	_, upgrades := cmd.(*SetNode)
	switch {
	case before.replays(vanishedKeysUnrecorded):
		// The protocol also rises when the last older node is removed. But that node applies its own removal too, and must reach the same
		// State, so only an upgrade counts here.
		if !s.replays(vanishedKeysUnrecorded) {
			if upgrades {
				gone = s.goneEarlier()
			}
		}
	case reports:
		gone = before.reportedGone(report, m.Node)
		s.welcomeBack(report, m.Node)
	case !cow.Same(before.Keys, s.Keys):
		gone = s.goneWithTokens(before)
		s.logLastLosses(before, m)
	}

	s.recordVanished(before, slices.DeleteFunc(gone, func(v Vanished) bool { return s.accountsFor(before, v) }), m)
	s.trackCertificates(before, cmd, m)
}

// welcomeBack forgets the vanished keys that a node has listed again. A key that a person has restored may return to all nodes.
func (s *State) welcomeBack(r *ReportKeys, node string) {
	back := map[string]bool{}
	restored := map[string]bool{}
	for _, h := range r.Put {
		if v, vanished := s.Vanished[destructionName(r.Slot, h.Fingerprint)]; vanished && s.listsKey(r.Slot, h.Fingerprint) {
			back[h.Fingerprint] = true
			for _, p := range s.Packages {
				if p.Backup != nil && p.Slot == r.Slot && p.Source == node && !p.Created.Before(v.Time) && slices.Contains(p.Keys, h.Fingerprint) {
					restored[h.Fingerprint] = true
				}
			}
		}
	}

	s.forgetVanished(r.Slot, maps.Keys(back))
	if len(restored) > 0 {
		s.forgetRemovals(r.Slot, restored)
	}
}

// reportedGone returns the keys that a node's report removes.
func (s *State) reportedGone(r *ReportKeys, node string) (gone []Vanished) {
	for _, fp := range r.Remove {
		if h, had := s.Keys[r.Slot][node].List().Lookup(fp); had && r.loses(h) {
			gone = append(gone, Vanished{Slot: r.Slot, Key: h, Node: node, Cause: VanishedDeleted})
		}
	}
	return gone
}

// goneWithTokens returns the keys of the tokens that have left, except where a person has removed the slot from a node.
func (s *State) goneWithTokens(before *State) (gone []Vanished) {
	for _, slot := range sorted(before.Keys) {
		for _, node := range sorted(before.Keys[slot]) {
			_, member := s.Nodes[node]
			_, seated := s.Slots[slot].Seats[node]
			if s.Keys[slot][node].List().Len() > 0 || (member && !seated) {
				continue
			}
			cause := VanishedWithNode
			if member {
				cause = VanishedWithToken
			}
			for _, fp := range slices.Sorted(before.Keys[slot][node].List().Fingerprints()) {
				gone = append(gone, Vanished{Slot: slot, Key: before.Keys[slot][node].List().Get(fp), Node: node, Cause: cause})
			}
		}
	}

	return gone
}

// goneEarlier returns the keys that were removed from tokens under vanishedKeysUnrecorded.
func (s *State) goneEarlier() (gone []Vanished) {
	for _, slot := range sorted(s.Keys) {
		for _, node := range sorted(s.Keys[slot]) {
			for _, fp := range sorted(s.Keys[slot][node].Gone) {
				if last, g := s.lastGone(slot, fp); last == node {
					gone = append(gone, Vanished{Slot: slot, Key: g.Key, Node: node, Cause: VanishedDeleted})
				}
			}
		}
	}
	return gone
}

// accountsFor reports whether a key has not vanished: it is on a token, has a destruction order, or a person has removed its last copy.
func (s *State) accountsFor(before *State, v Vanished) bool {
	fp := v.Key.Fingerprint
	_, ordered := s.Destruction(v.Slot, fp)
	if ordered {
		return true
	}

	for node, inv := range s.Keys[v.Slot] {
		g := inv.Gone[fp]
		decided := g.Confirmed && !g.At.Before(v.Key.Since) // a removal before the key came back does not count
		if inv.List().Has(fp) || (decided && before.removalCovers(node, v)) {
			return true
		}
	}
	return false
}

// recordVanished adds keys to State.Vanished and to the audit log. It cannot refuse, because they are already gone. If the list is
// full, only keys with a purpose are added, up to a second limit.
func (s *State) recordVanished(before *State, keys []Vanished, m Meta) {
	if len(keys) == 0 {
		return
	}

	all := map[string]Vanished{}
	told := map[string]int{}
	maps.Copy(all, s.Vanished)
	for _, v := range keys {
		fp := v.Key.Fingerprint
		if _, known := all[destructionName(v.Slot, fp)]; known {
			continue
		}

		v.Backup = before.newestBackupOf(v.Slot, fp)
		v.Time = m.Time
		if len(all) < maxVanished || (v.Key.Use != "" && len(all) < 2*maxVanished) {
			all[destructionName(v.Slot, fp)] = v
		}
		if s.aboutToFollow(v.Slot, fp) { // recordDeletions has written the audit entry
			continue
		}

		told[v.Slot]++
		if told[v.Slot] <= maxVanishedEntries {
			s.record(m, Entry{Act: actVanished, Object: "slot/" + v.Slot, Result: Failed, Scope: NewScope(nil, fp),
				Detail: fmt.Sprintf("key %s (%s), last on node/%s: %s", strings.Map(printable, clip(v.Key.Label)), fp, v.Node, v.Cause)})
		}
	}

	for _, slot := range sorted(told) {
		if more := told[slot] - maxVanishedEntries; more > 0 {
			s.record(m, Entry{Act: actVanished, Object: "slot/" + slot, Result: Failed, Detail: plural(more, "more key")})
		}
	}
	s.Vanished = orNil(all)
}

// forgetVanished removes keys from State.Vanished.
func (s *State) forgetVanished(slot string, fingerprints iter.Seq[string]) {
	var rest map[string]Vanished
	for fp := range fingerprints {
		if _, found := s.Vanished[destructionName(slot, fp)]; found {
			if rest == nil {
				rest = maps.Clone(s.Vanished)
			}
			delete(rest, destructionName(slot, fp))
		}
	}
	if rest != nil {
		s.Vanished = orNil(rest)
	}
}
