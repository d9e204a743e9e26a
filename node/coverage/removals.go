package coverage

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster"
)

// Removals are the certificates of one key that were removed on some node, by digest. Each has the time of the last change to
// the key on that node, or zero if other nodes do not follow the removal.
type Removals map[string]time.Time

// RemovalsOf collects the removals of a key from the inventories of a slot.
func RemovalsOf(held map[string]cluster.Inventory, fp string) Removals {
	r := Removals{}
	for _, inv := range held {
		h := inv.Keys[fp]
		var at time.Time
		if h.Certs != "" || !inv.Bared[fp].IsZero() { // replaced, or deletions follow
			at = h.StoredSince
		}
		for _, digest := range h.CertsGone.List() {
			r[digest] = Latest(r[digest], at)
		}
	}
	return r
}

// Outdated reports whether a copy of the key has a certificate only because it has not followed the removal.
func (r Removals) Outdated(h cluster.Held, digest string) bool {
	return r[digest].After(h.StoredSince)
}

// Offered returns a copy of the key without its outdated certificates, which must not spread to nodes that never had them.
func (r Removals) Offered(h cluster.Held) cluster.Held {
	if len(r) > 0 {
		h.Certs = cluster.NewCerts(slices.DeleteFunc(h.Certs.List(), func(digest string) bool { return r.Outdated(h, digest) }))
	}
	return h
}
