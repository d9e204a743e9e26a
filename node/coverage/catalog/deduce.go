package catalog

import (
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// Deduce describes a backup of which its node has no record, such as one of an older program. The keys in it are sealed, but its
// signed manifest says which slots it has completely, and the state says since when each key has been on the token. Where that
// proves nothing, the record is Partial until a drill opens the backup.
func Deduce(m backup.Manifest, s *state.State) Record {
	r := recordOf(m)
	began, known := timeOf(m.Audit, s)
	r.Later = len(s.Audit) > 0 && s.LacksChangesOf(PointOf(m, ""))
	if r.Later || (!known && m.Cluster.Generation != s.Cluster.Generation) {
		r.Index = 0 // a restore or a snapshot has rolled the cluster back, so this is older than any backup since
	}

	if known {
		counted := map[string]int{}
		for _, p := range m.Parts {
			counted[p.Slot] += p.Keys
		}

		for slot, n := range counted {
			// The manifest only counts keys. If it left out none of the slot, the backup has those that were on the token when it began.
			if n == 0 || slices.ContainsFunc(m.LeftOut, func(l backup.LeftOut) bool { return l.Slot == slot }) {
				continue
			}
			listed := maps.Collect(s.Keys[slot][m.Node].List().All())
			maps.DeleteFunc(listed, func(_ string, h model.Held) bool { return h.Since.After(began) })
			there := slices.Collect(maps.Keys(listed))
			// A key that was changed since then is recorded with an unknown edition.
			maps.DeleteFunc(listed, func(_ string, h model.Held) bool { return h.StoredSince.After(began) })
			if len(there) <= n {
				r.Keys[slot] = KeysOf(there, listed)
			}
		}
	}

	r.Partial = r.lacksKeysOf(m)
	return r
}

// PointOf returns the place of a backup in the history of its cluster. key is the hash of its signer's key.
func PointOf(m backup.Manifest, key string) model.BackupPoint {
	return model.BackupPoint{ID: m.ID, Node: m.Node, Key: key, Created: m.Created, Generation: m.Cluster.Generation, Seq: m.Audit.Seq, Hash: m.Audit.Hash}
}

// timeOf returns the cluster's time of the newest audit entry in a backup, if that entry is part of the history of s.
func timeOf(a backup.Audit, s *state.State) (time.Time, bool) {
	s = s.Whole()
	i := slices.IndexFunc(s.Audit, func(e model.Entry) bool { return e.Seq == a.Seq && e.Hash == a.Hash })
	if i < 0 {
		return time.Time{}, false
	}
	return s.Audit[i].Time, true
}
