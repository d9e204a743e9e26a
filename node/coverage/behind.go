package coverage

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/reconcile"
)

// A node that has a key can still be behind: it may lack certificates, or names that were changed on another node.

// behind finds the copies that a package could bring up to date, and the time of the last change that counts for each.
// prints are the fingerprints of the keys to check.
func (w *wayfinder) behind(prints []string) map[model.Pair]time.Time {
	lacking := map[model.Pair]time.Time{}
	for _, fp := range prints {
		if !w.keys[fp].differ {
			continue
		}
		var changed time.Time
		for _, node := range w.keys[fp].nodes {
			changed = Latest(changed, w.held[node].List().Get(fp).Touched())
		}
		for _, node := range w.keys[fp].nodes {
			if w.takes(node) && w.follows(node, fp) {
				lacking[model.Pair{Key: fp, Node: node}] = changed
			}
		}
		w.behindInProtocol3(fp, lacking)
	}

	return lacking
}

// follows reports whether a node's copy lacks changes that a package can bring. If another node sees the same certificates and has reported
// them as current, no earlier than this node, that report wins. Copies without an entry (the versioned list of a key's names and objects) are
// left to behindInProtocol3.
func (w *wayfinder) follows(node, fp string) bool {
	mine := w.held[node].List().Get(fp)
	current := func(node string) bool {
		h := w.held[node].List().Get(fp)
		return !h.Entry.IsZero() && !h.CertsSince.Before(mine.CertsSince) && !slices.ContainsFunc(w.reports.Differences(node, fp), reconcile.Difference.Follows)
	}
	return !mine.Entry.IsZero() && mine.Identified() && !current(node) && !slices.ContainsFunc(w.sameCerts[node], current)
}

// helps reports whether a package from one node would bring the copy on another closer to the current names and certificates.
func (w *wayfinder) helps(from, to, fp string) bool {
	if mine := w.held[to].List().Get(fp); mine.Entry.IsZero() {
		return mine.Behind(w.offered(from, fp))
	}
	return w.reports.Helps(from, to, fp)
}

// trip returns the transfer of a key, or of its names and certificates, to a node.
func (w *wayfinder) trip(node, fp string) model.Trip {
	since := w.certs[model.Pair{Key: fp, Node: node}]
	switch mine, has := w.held[node].List().Lookup(fp); {
	case !has:
		return w.trips.Again(node, fp, w.held[node].Released[fp])
	case mine.Entry.IsZero():
		return w.trips.To(node, fp, since)
	}
	return w.trips.Update(node, fp, since)
}

// originFirst orders copies of a key: the latest change first, and the copy where it was made before those that followed.
func originFirst(a, b model.Held) int {
	if later := b.StoredSince.Compare(a.StoredSince); later != 0 {
		return later
	}
	return a.CertsSince.Compare(b.CertsSince)
}

// Latest returns the latest of the times. It needs at least one.
func Latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }
