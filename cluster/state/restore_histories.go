package state

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
)

// Includes reports whether the history of s has passed through a backup of its cluster. The arguments are the backup's generation, and
// the number and hash of its last audit entry. If that entry has already left the log, the generation has to be one that s has had.
func (s *State) Includes(generation string, seq uint64, hash string) bool {
	s = s.Whole()
	if e, kept := s.EntryAt(seq); kept {
		return e.Hash == hash
	}
	if seq > LastAuditSeq(s) {
		return false
	}

	began := func(f model.Forced) bool { return f.Generation == generation }
	return generation == "" || generation == s.Cluster.Generation || slices.ContainsFunc(s.Forced, began)
}

// LostKeysOf returns the keys of a slot, as a restore of s would record them. found says which backups have them.
func LostKeysOf(s *State, label string, found []model.FoundKey) map[string]model.LostKey {
	keys := map[string]model.LostKey{}
	for fp, k := range s.LostKeys(label) {
		if s.KnowsKey(label, fp) || (s.Unfinished() && !k.Dismissed) {
			keys[fp] = k
		}
	}

	for _, f := range found {
		if _, destroyed := s.Destruction(label, f.Fingerprint); f.Slot != label || destroyed {
			continue
		}

		k := keys[f.Fingerprint]
		k.Label = cmp.Or(f.Latest.Label, k.Label, model.ClipTo(f.Label, model.MaxKeyLabel))
		k.Latest = f.Latest
		k.Stored = model.ClipTo(f.Stored, model.MaxText)
		keys[f.Fingerprint] = k
	}

	s.AddProtections(label, keys)
	return keys
}
