package entries

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/reconcile"
	"github.com/keyferry/keyferry/cluster/state"
)

// This file answers questions about the copies of a key from the replicated state. An entry describes one node's copy, and the goal is what
// all copies should become; see package reconcile. fp is the fingerprint of a key.

// A Slot holds the nodes' reports on one slot, at one time. It is not safe for concurrent use.
type Slot struct {
	state    *state.State
	slot     model.Slot
	held     map[string]model.Inventory // by node: its report. The maps below are caches.
	now      time.Time
	decoded  map[reconcile.Encoded]reconcile.Entry
	shared   map[string]reconcile.Goal                // by fingerprint: see all
	compared map[comparisonKey][]reconcile.Difference // see Differences
	helps    map[comparisonKey]bool                   // see Helps
	removed  map[string]map[string]bool               // by node: see Removed
	trusted  map[string]bool                          // by node: see Counts
	names    map[string]map[[2]string][]string        // by node: see Conflict
	trusts   map[string]bool                          // by node: whether it trusts all that participate
}

// A comparisonKey is a cache key for a comparison whose result is the same for all nodes with these entries.
type comparisonKey struct {
	fp            string
	mine, offered reconcile.Encoded
	barred        string // the digests from excludedIssuers, joined
}

// In returns the reports on a slot. The policy of slot says which nodes participate.
func In(s *state.State, slot model.Slot, now time.Time) *Slot {
	return &Slot{state: s, slot: slot, held: s.Keys[slot.Label], now: now,
		decoded: map[reconcile.Encoded]reconcile.Entry{}, shared: map[string]reconcile.Goal{}, trusts: map[string]bool{},
		compared: map[comparisonKey][]reconcile.Difference{}, helps: map[comparisonKey]bool{}, removed: map[string]map[string]bool{}}
}

// Copy returns the copy of a key on a node, and whether the node has reported an entry for it. The caller must not change it.
func (s *Slot) Copy(node, fp string) (reconcile.Copy, bool) {
	encoded := s.held[node].List().Get(fp).Entry
	if encoded.IsZero() {
		return reconcile.Copy{}, false
	}
	e, known := s.decoded[encoded]
	if !known {
		e = encoded.Decode()
		s.decoded[encoded] = e
	}
	due, deleted := s.held[node].CertificatesDeleted[fp]
	return reconcile.Copy{Entry: e, Bare: deleted && !due.After(s.now)}, true
}

// Differences compares the copy on a node with the goal of all nodes that count, even if this one does not trust them.
func (s *Slot) Differences(node, fp string) []reconcile.Difference {
	barred := s.excludedIssuers(node, fp, s.all(fp))
	asked := comparisonKey{fp: fp, mine: s.held[node].List().Get(fp).Entry, barred: strings.Join(barred, " ")}
	list, known := s.compared[asked]
	if mine, listed := s.Copy(node, fp); listed && !known && s.all(fp).ID.Digest != "" { // else none of them has the key
		list = s.all(fp).Without(barred).Compare(mine.Entry)
		s.compared[asked] = list
	}
	return list
}

// Ahead reports whether the copy on a node has names or certificates that the nodes which count do not follow.
func (s *Slot) Ahead(node, fp string) bool {
	mine, _ := s.Copy(node, fp)
	g := s.all(fp)
	return g.ID.Digest != "" && (slices.ContainsFunc(mine.Objects, func(o reconcile.Object) bool { return o.Held() && g.Object(o.Digest).Digest == "" }) ||
		slices.ContainsFunc(s.Differences(node, fp), func(d reconcile.Difference) bool { return d.Kind == reconcile.Disputed }))
}

// Counts reports whether the changes on a node count for coverage: it participates, and another participant trusts it. Where none
// trusts another, all count.
func (s *Slot) Counts(node string) bool {
	if s.trusted == nil {
		s.trusted = map[string]bool{}
		for trusted := range s.held {
			for other := range s.slot.Seats {
				if other != trusted && s.slot.Takes(trusted) && s.slot.Takes(other) && s.state.Trusts(other, trusted) {
					s.trusted[trusted] = true
					break
				}
			}
		}
	}
	return s.trusted[node] || (len(s.trusted) == 0 && s.slot.Takes(node))
}

// all returns the goal of all nodes that count.
func (s *Slot) all(fp string) reconcile.Goal {
	g, known := s.shared[fp]
	if !known {
		g = reconcile.Merge(s.copies(fp, s.Counts)...)
		s.shared[fp] = g
	}
	return g
}

// Goal returns the goal of a node. It merges its own copy, those of the participants that it trusts, and more.
func (s *Slot) Goal(node, fp string, more ...reconcile.Copy) reconcile.Goal {
	var g reconcile.Goal
	if len(more) == 0 && s.Counts(node) && s.trustsAll(node) {
		g = s.all(fp)
	} else {
		followed := s.copies(fp, func(other string) bool { return other == node || (s.slot.Takes(other) && s.state.Trusts(node, other)) })
		g = reconcile.Merge(append(followed, more...)...)
	}
	return g.Without(s.excludedIssuers(node, fp, g))
}

// excludedIssuers returns the issuers in a goal that a node does not take, because they are tied to another of its keys: the certificate was
// removed from a key there, or is the own certificate of a key with the same ID.
func (s *Slot) excludedIssuers(node, fp string, g reconcile.Goal) (digests []string) {
	mine, _ := s.Copy(node, fp)
	for _, i := range g.Issuers {
		if !mine.HasIssuer(i.Digest) && (s.Removed(node, i.Digest) || (i.Beside && s.owned(node, s.held[node].List().Get(fp).ID, i.Digest))) {
			digests = append(digests, i.Digest)
		}
	}
	return digests
}

// Removed reports whether a certificate was removed from some key on a node. If it came back as the issuer of another key, it would
// count as added again.
func (s *Slot) Removed(node, digest string) bool {
	if s.removed[node] == nil {
		s.removed[node] = map[string]bool{}
		for h := range s.held[node].List().Values() {
			for _, d := range h.Entry.Removed() {
				s.removed[node][d] = true
			}
		}
	}
	return s.removed[node][digest]
}

// Withdrawn reports whether a certificate in a package from a node must not come with the first copy of a key: the node is ordered to remove
// it, or has removed the key's last certificate since, and no node keeps it. Nothing would remove it from the new copy again.
func (s *Slot) Withdrawn(source, fp, digest string) bool {
	theirs, _ := s.Copy(source, fp)
	removed := theirs.Object(digest).Removed != 0 && !theirs.Certified()
	return s.held[source].Removes(digest) || (removed && !s.all(fp).Object(digest).Held())
}

// owned reports whether a certificate belongs to a key with this ID, as its own and not as an issuer.
func (s *Slot) owned(node, id, digest string) bool {
	for fp, h := range s.held[node].List().All() {
		if h.ID != id {
			continue
		}
		if c, _ := s.Copy(node, fp); c.Object(digest).Held() {
			return true
		}
	}
	return false
}

// Helps reports whether a package from one node would change the copy on another.
func (s *Slot) Helps(from, to, fp string) bool {
	asked := comparisonKey{fp, s.held[to].List().Get(fp).Entry, s.held[from].List().Get(fp).Entry, strings.Join(s.excludedIssuers(to, fp, s.all(fp)), " ")}
	// A node that has yet to remove certificates from the key by order sends nothing until it has done so.
	if asked.mine.IsZero() || asked.offered.IsZero() || from == to || len(s.held[from].Loses(fp)) > 0 { // see model.Inventory.Loses
		return false
	}

	// The result is cached only in the usual case, in which it depends on the entries and not on which nodes have them.
	usual := s.slot.Takes(from) && s.slot.Takes(to) && s.trustsAll(to)
	if helps, known := s.helps[asked]; known && usual {
		return helps
	}

	offered, _ := s.Copy(from, fp)
	mine, _ := s.Copy(to, fp)
	helps := !s.Goal(to, fp, offered).Follow(mine.Entry, offered.Entry).Same(mine.Entry)
	if usual {
		s.helps[asked] = helps
	}
	return helps
}

// trustsAll reports whether a node trusts every other node that participates in the slot.
func (s *Slot) trustsAll(node string) bool {
	all, known := s.trusts[node]
	if !known {
		all = true
		for other := range s.held {
			all = all && (other == node || !s.slot.Takes(other) || s.state.Trusts(node, other))
		}
		s.trusts[node] = all
	}
	return all
}

// copies returns the different copies of a key on some nodes, the oldest first. They are few, however many nodes there are.
func (s *Slot) copies(fp string, counts func(node string) bool) (list []reconcile.Copy) {
	var nodes []string
	for node, inv := range s.held {
		if h := inv.List().Get(fp); !h.Entry.IsZero() && h.Identified() && counts(node) {
			nodes = append(nodes, node)
		}
	}

	slices.SortFunc(nodes, func(a, b string) int {
		return cmp.Or(s.held[a].List().Get(fp).Since.Compare(s.held[b].List().Get(fp).Since), cmp.Compare(a, b))
	})

	listed := map[reconcile.Encoded]bool{}
	for _, node := range nodes {
		c, _ := s.Copy(node, fp)
		if lost := s.held[node].Loses(fp); len(lost) > 0 { // no other node should get them, also none that has joined since the order
			c.Objects = slices.DeleteFunc(slices.Clone(c.Objects), func(o reconcile.Object) bool { return o.Held() && slices.Contains(lost, o.Digest) })
			list = append(list, c)
		} else if c.Bare || !listed[s.held[node].List().Get(fp).Entry] {
			list = append(list, c)
			listed[s.held[node].List().Get(fp).Entry] = true
		}
	}

	return list
}
