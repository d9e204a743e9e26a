package state

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
)

// ProvedName returns the key of a record in Backup.Proved.
func ProvedName(sha256, slot string) string { return sha256 + " " + slot }

// CarriedFiles returns the files that have a place, the newest first.
func CarriedFiles(s *State) (files []model.DrilledFile) {
	for _, f := range s.Backup.Files {
		if len(f.Places) > 0 {
			files = append(files, f)
		}
	}

	slices.SortFunc(files, func(a, b model.DrilledFile) int {
		return cmp.Or(cmp.Compare(b.Index, a.Index), b.Created.Compare(a.Created), cmp.Compare(a.SHA256, b.SHA256))
	})
	return files
}

// CarriedBackups returns the carried backups that count for keys of a slot, the newest first. Unlike a stored backup, one from before the
// last choice of cards does not count, because no node replaces it.
func CarriedBackups(s *State, slot string) (list []model.CarriedBackup) {
	files := CarriedFiles(s)
	if len(files) == 0 {
		return nil
	}

	needs := s.BackupNeeds(slot)
	for _, f := range files {
		keys, proved := s.Backup.Proved[ProvedName(f.SHA256, slot)]
		if proved && f.Opens == needs.Current && needs.Counts(model.StoredBackup{Opens: f.Opens, Under: keys.Under}) {
			list = append(list, model.CarriedBackup{DrilledFile: f, ProvedKeys: keys})
		}
	}
	return list
}
