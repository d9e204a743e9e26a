package coverage

import (
	"cmp"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
)

// This file compares copies that have no entry, which is the versioned list of a key's names and objects. A copy has none if its slot has
// stayed closed since protocol 3. The last change to a key then counts as a whole. Package reconcile compares copies with entries.

// Removals are the certificates of one key that were removed on some node, by digest. Each has the time of the last change to
// the key on that node, or zero if other nodes do not follow the removal.
type Removals map[string]time.Time

// RemovalsOf collects the removals of a key from the inventories of a slot.
func RemovalsOf(held map[string]model.Inventory, fp string) Removals {
	r := Removals{}
	for _, inv := range held {
		h := inv.List().Get(fp)
		var at time.Time
		// Other nodes follow a removal if the key still has certificates there, so that it was a replacement, or if the deletion of its
		// certificates is set to spread.
		if h.Certs != "" || !inv.CertificatesDeleted[fp].IsZero() {
			at = h.StoredSince
		}
		for _, digest := range h.CertsGone.List() {
			r[digest] = Latest(r[digest], at)
		}
	}
	return r
}

// Outdated reports whether a copy of the key has a certificate only because it has not followed the removal.
func (r Removals) Outdated(h model.Held, digest string) bool {
	return r[digest].After(h.StoredSince)
}

// Offered returns a copy of the key without its outdated certificates, which must not spread to nodes that never had them.
func (r Removals) Offered(h model.Held) model.Held {
	if len(r) > 0 {
		h.Certs = model.NewCerts(slices.DeleteFunc(h.Certs.List(), func(digest string) bool { return r.Outdated(h, digest) }))
	}
	return h
}

// behindInProtocol3 adds the copies of a key that are behind, with the time of the last change that each lacks.
func (w *wayfinder) behindInProtocol3(fp string, lacking map[model.Pair]time.Time) {
	var versions map[[2]string]model.Held
	for _, node := range w.keys[fp].nodes {
		h := w.held[node].List().Get(fp)
		if !h.Entry.IsZero() || !w.takes(node) {
			continue
		}
		if versions == nil {
			versions = w.versions(fp)
		}

		for _, o := range versions {
			if o.Stored == h.Stored { // changed there and changed back
				h.StoredSince = Latest(h.StoredSince, o.StoredSince)
			}
		}

		for _, o := range versions {
			if h.Behind(o) && !w.sharedTokenHas(node, fp, o) {
				pair := model.Pair{Key: fp, Node: node}
				lacking[pair] = Latest(lacking[pair], o.Touched())
			}
		}
	}
}

// versions returns the different forms in which a key is stored. They are few, however many nodes there are.
func (w *wayfinder) versions(fp string) map[[2]string]model.Held {
	versions := map[[2]string]model.Held{}
	for _, node := range w.keys[fp].nodes {
		if w.held[node].CertificatesDeleted[fp].After(w.now) { // the others follow later
			continue
		}
		h := w.offered(node, fp)
		is := [2]string{string(h.Certs), h.Stored}
		if old, known := versions[is]; !known || originFirst(h, old) < 0 {
			versions[is] = h
		}
	}
	return versions
}

// offered returns a node's copy of a key without its outdated certificates.
func (w *wayfinder) offered(node, fp string) model.Held {
	if w.removals[fp] == nil {
		w.removals[fp] = RemovalsOf(w.held, fp)
	}
	return w.removals[fp].Offered(w.held[node].List().Get(fp))
}

// sharedTokenHas reports whether another node with the same token has the key with the certificates of o.
func (w *wayfinder) sharedTokenHas(node, fp string, o model.Held) bool {
	return slices.ContainsFunc(w.same[node], func(other string) bool {
		h, has := w.held[other].List().Lookup(fp)
		return has && other != node && !h.Behind(o)
	})
}

// updaters leaves out the senders whose last change is already on its way to a node, because the cluster would refuse their
// packages, and returns one such package.
func (w *wayfinder) updaters(fp, to string, senders []string) (left []string, going string) {
	for _, node := range senders {
		if p := w.trips.To(to, fp, w.held[node].List().Get(fp).Touched()).Package; p != "" {
			going = p
		} else {
			left = append(left, node)
		}
	}
	return left, going
}

// faultsInProtocol3 compares a copy without an entry with the others.
func (c *comparison) faultsInProtocol3(k *KeyCoverage, node string) (f faults) {
	fp := k.Key.Fingerprint
	removals := RemovalsOf(c.held, fp)
	mine := c.held[node].List().Get(fp)
	for _, other := range k.Holders {
		theirs := removals.Offered(c.held[other].List().Get(fp))
		names := mine.ID != theirs.ID || (mine.Label != theirs.Label && mine.Label != "" && theirs.Label != "")
		switch {
		case !c.slot.Takes(other) || !c.held[other].CertificatesDeleted[fp].IsZero():
		case mine.Behind(theirs) && (names || theirs.Certs != "" || mine.Certs == ""):
			return faults{words: []string{"it does not have the names or certificates that " + other + " has"}, names: names, follows: true}
		case names && !theirs.Behind(mine) && cmp.Or(theirs.Since.Compare(mine.Since), cmp.Compare(other, node)) < 0:
			f = faults{words: []string{"it has another label or ID than on " + other}, names: true, remedy: "Rename the copy that is wrong"}
		}
	}

	return f
}
