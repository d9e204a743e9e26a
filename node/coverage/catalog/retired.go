package catalog

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// A backup for a replaced recovery code or replaced cards does not count. But it may be the last of a key that no new backup can get, and
// people must then know which file to keep the old paper for. So nodes go on reporting it for such keys.

// withRetired adds to a report the newest such backup of each key that the node cannot back up, and that no reported file has in an equally
// safe place.
func (c Catalog) withRetired(s *state.State, slot string, files []model.StoredBackup) []model.StoredBackup {
	needs := s.BackupNeeds(slot)
	retired := c.Where(func(r Record) bool { return r.usable(r.Opens) && r.Opens != "" && !needs.InUse(r.Opens) })
	if len(retired) == 0 {
		return files
	}

	room := model.MaxKeyMarks
	for _, f := range files {
		room -= Keys(f.Keys).Len()
	}

	stuck := stuckKeys(s, slot)
	for _, r := range retired {
		var marks []keyMark
		for m := range r.Keys[slot].all() {
			if stuck[m.id] && !slices.ContainsFunc(files, func(f model.StoredBackup) bool { return has(f, m.id) && (r.Local || !f.Local) }) {
				marks = append(marks, m)
			}
		}

		if len(marks) > 0 && len(marks) <= room && len(files) < model.MaxStoredFiles {
			files = append(files, r.stored(slot, marks))
			room -= len(marks)
		}
	}
	return files
}

// stuckKeys returns the keys of a slot that a token does not hand out, or that no token has any more.
func stuckKeys(s *state.State, slot string) map[keyID]bool {
	stuck := map[keyID]bool{}
	for fp := range s.AbsentKeys(slot) {
		stuck[model.MarkID(fp)] = true
	}

	for fp := range s.Slots[slot].Removed.Keys {
		stuck[model.MarkID(fp)] = true
	}

	for _, inventory := range s.Keys[slot] {
		for fp, h := range inventory.List().All() {
			if h.Obstacle != "" {
				stuck[model.MarkID(fp)] = true
			}
		}
	}
	return stuck
}

func has(f model.StoredBackup, id keyID) bool {
	_, found := id.Find(f.Keys)
	return found
}

// stored returns the record as a node reports it for some keys of a slot.
func (r Record) stored(slot string, marks []keyMark) model.StoredBackup {
	return model.StoredBackup{Target: r.Target, File: r.File, ID: r.ID, Created: r.Created, Index: r.Index,
		Local: r.Local, Opens: r.Opens, Keys: sortedKeys(marks), Under: r.Under[slot]}
}

// A Retired is a stored backup from before the last change of the recovery code or the cards.
type Retired struct {
	File
	Code string // the digest of its recovery code; empty if the cluster has forgotten that
}

// RetiredBackups returns a function that finds the best such backup of a key in a slot: the newest, if possible on another machine. The
// result is zero if no node reports one.
func RetiredBackups(s *state.State, slot string) func(fingerprint string) Retired {
	var reports []model.BackedUp
	for node := range sortedEntries(s.Nodes) {
		reports = append(reports, model.BackedUp{Node: node, Files: s.BackedUp(node, slot)})
	}

	current := Opens(s)
	files := slices.DeleteFunc(newestFirst(reports), func(f reportedBackup) bool { return f.Opens == current })
	codes := map[string]string{}
	for _, e := range s.Backup.Earlier {
		codes[e.Opens] = e.Code
	}

	return func(fingerprint string) (best Retired) {
		id := model.MarkID(fingerprint)
		for _, f := range files {
			if has(f.StoredBackup, id) && (best.File == File{} || (best.Local && !f.Local)) {
				best = Retired{f.file(), codes[f.Opens]}
			}
		}
		return best
	}
}
