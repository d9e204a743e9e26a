package checklist

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/cluster"
)

// backup waits for the keys: a backup that is created before they are back is not the one that finishes a restore.
func (f facts) backup() (tasks []Task, summary string) {
	slots, _ := f.slots()
	if keys, _ := f.keys(); len(keys) > 0 || len(slots) > 0 && !f.dismissed(cluster.ItemSlots) {
		return []Task{{Name: "Slots and keys", Need: Wait, Text: "Finish these items first. A backup has only the keys that are on the tokens."}}, "No backup has the restored keys yet."
	}
	last := f.after.Time
	for slot := range f.s.Keys {
		if reported := f.s.LastReport(slot, nil); reported.After(last) {
			last = reported
		}
	}
	for runs := range maps.Values(f.s.Backup.Runs) {
		if slices.ContainsFunc(runs, func(r cluster.BackupRun) bool { return r.Good.After(last) }) {
			return nil, ""
		}
	}
	return []Task{{Name: "Keys and settings", Need: BackUp, Text: "No stored backup has them as they are now."}}, "The restored cluster is not in a backup yet."
}
