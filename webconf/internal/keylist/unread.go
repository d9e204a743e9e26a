package keylist

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/register"
	"github.com/keyferry/keyferry/node/status/situation"
)

// ReaderOf returns another node that can read a certificate that this node does not know. It is empty if there is none.
func ReaderOf(s *situation.Situation, c *register.Certificate) string {
	if keyless := c.Keyless(); keyless != nil {
		return firstActive(s, c.Slot, keyless.Holders())
	}
	return ReaderOfKey(s, c.Coverage())
}

// ReaderOfKey is ReaderOf for the certificate of a key.
func ReaderOfKey(s *situation.Situation, k *coverage.KeyCoverage) string {
	if !k.Differ {
		return firstActive(s, k.Slot, k.Holders)
	}

	// The nodes have different certificates for the key, so only a node that has one of the unknown ones can help.
	unknown := func(digest string) bool { return s.Catalogs[k.Slot].Find(digest) == nil }
	return firstActive(s, k.Slot, slices.DeleteFunc(slices.Clone(k.Holders), func(node string) bool {
		return !slices.ContainsFunc(s.State.Keys[k.Slot][node].List().Get(k.Key.Fingerprint).Certs.List(), unknown)
	}))
}

// firstActive returns the first of some nodes, other than this one, on which a slot is active.
func firstActive(s *situation.Situation, slot string, nodes []string) string {
	for _, node := range nodes {
		if node != s.Node && s.Seen[node].Answers && s.State.Slots[slot].Seats[node].State == model.Active {
			return node
		}
	}
	return ""
}

// Unread counts the certificates that this node does not know. A filter by expiry or subject cannot find them.
type Unread struct {
	Total   int
	Readers []Reader
	Nowhere int // those that no other node can read now
}

// A Reader is a node that can read Count of the unread certificates.
type Reader struct {
	Node  string
	Count int
}

// UnreadIn counts the unread certificates in a slot, or in all slots.
func UnreadIn(s *situation.Situation, r *register.Register, slot string) (u Unread) {
	counts := map[string]int{}
	for _, c := range r.Select(register.Filter{Slot: slot, Show: string(register.Unknown)}) {
		if !c.Unreadable { // no node can read the others, and they have an alert
			counts[ReaderOf(s, c)]++
			u.Total++
		}
	}

	u.Nowhere = counts[""]
	delete(counts, "")
	for _, node := range slices.Sorted(maps.Keys(counts)) {
		u.Readers = append(u.Readers, Reader{node, counts[node]})
	}
	return u
}
