package coverage

import (
	"cmp"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster"
)

// A node that has a key can still be behind: it lacks certificates, or names that were changed on another node.

// lackingCerts finds the keys that are behind on some node which takes part, and the time of the last change that each lacks.
func (w *wayfinder) lackingCerts(prints []string) map[cluster.Pair]time.Time {
	lacking := map[cluster.Pair]time.Time{}
	for _, fp := range prints {
		if !w.keys[fp].differ {
			continue
		}
		versions := w.versions(fp)
		for _, node := range w.keys[fp].nodes {
			h := w.held[node].Keys[fp]
			for _, o := range versions {
				if o.Stored == h.Stored { // changed there and changed back
					h.StoredSince = Latest(h.StoredSince, o.StoredSince)
				}
			}
			for _, o := range versions {
				if w.takes(node) && h.Behind(o) && !w.beside(node, fp, o) {
					pair := cluster.Pair{Key: fp, Node: node}
					lacking[pair] = Latest(lacking[pair], o.Touched())
				}
			}
		}
	}
	return lacking
}

// versions returns the different forms in which a key is stored. They are few, however many nodes there are.
func (w *wayfinder) versions(fp string) map[[2]string]cluster.Held {
	versions := map[[2]string]cluster.Held{}
	for _, node := range w.keys[fp].nodes {
		if w.held[node].Bared[fp].After(w.now) { // the others follow later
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

// offered returns what other nodes may take over from a node's copy of a key.
func (w *wayfinder) offered(node, fp string) cluster.Held {
	if w.removals[fp] == nil {
		w.removals[fp] = RemovalsOf(w.held, fp)
	}
	return w.removals[fp].Offered(w.held[node].Keys[fp])
}

// originFirst orders copies of a key: the latest change first, and the copy where it was made before those that followed.
func originFirst(a, b cluster.Held) int {
	return cmp.Or(b.StoredSince.Compare(a.StoredSince), a.CertsSince.Compare(b.CertsSince))
}

// beside reports whether another node that sees the token of a node has the certificates of o beside a key there.
func (w *wayfinder) beside(node, fp string, o cluster.Held) bool {
	return slices.ContainsFunc(w.same[node], func(other string) bool {
		h, has := w.held[other].Keys[fp]
		return has && other != node && !h.Behind(o)
	})
}

// updaters orders the senders for a node that is behind. It leaves out those whose last change is already on its way there,
// because the cluster would refuse their packages, and returns one such package.
func (w *wayfinder) updaters(fp, to string, senders []string) (left []string, going string) {
	for _, node := range senders {
		if p := w.trips.To(to, fp, w.held[node].Keys[fp].Touched()).Package; p != "" {
			going = p
		} else {
			left = append(left, node)
		}
	}
	slices.SortStableFunc(left, func(a, b string) int { return originFirst(w.held[a].Keys[fp], w.held[b].Keys[fp]) })
	return left, going
}
