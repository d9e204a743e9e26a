package keylist

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/internal/cluster/fsm"
	"github.com/keyferry/keyferry/internal/status/situation"
)

// Reader returns another node that can read a certificate that this node does not know. It is empty if there is none.
func (c Certificate) Reader(s *situation.Situation) string {
	var holders []string
	if c.Keyless != nil {
		holders = c.Keyless.Holders()
	} else {
		holders = c.Key.Holders
	}

	unknown := func(digest string) bool { return s.Catalogs[c.Slot].Find(digest) == nil }
	for _, node := range holders {
		if node == s.Node || !s.Seen[node].Answers || s.State.Slots[c.Slot].Seats[node].State != fsm.Active {
			continue
		}
		// If the nodes have different certificates for the key, only a node that has one of the unknown ones can help.
		if c.Keyless != nil || !c.Key.Differ || slices.ContainsFunc(s.State.Keys[c.Slot][node].Keys[c.Key.Key.Fingerprint].Certs.List(), unknown) {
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
func UnreadIn(s *situation.Situation, slot string) Unread {
	list := Certificates(s, slot, "", ShowUnknown)
	counts := map[string]int{}
	list = slices.DeleteFunc(list, func(c Certificate) bool { return c.Unreadable }) // no node can read these, and they have an alert
	for _, c := range list {
		counts[c.Reader(s)]++
	}
	u := Unread{Total: len(list), Nowhere: counts[""]}
	delete(counts, "")
	for _, node := range slices.Sorted(maps.Keys(counts)) {
		u.Readers = append(u.Readers, Reader{node, counts[node]})
	}
	return u
}
