package checklist

import (
	"cmp"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/backups/catalog"
	"github.com/keyferry/keyferry/node/acts"
)

// backup waits until the keys are restored: coverage counts only the cluster's keys, so it is complete while all are missing.
func (f facts) backup() (tasks []Task, summary string) {
	slots, _ := f.slots()
	if keys, _ := f.keys(); len(keys) > 0 || len(slots) > 0 && !f.dismissed(cluster.ItemSlots) {
		return []Task{{Name: "Slots and keys", Need: Wait, Text: "Finish these items first. A backup has only the keys that are on the tokens."}},
			"No backup has the restored keys yet."
	}
	c := catalog.Of(f.s)
	if c.Complete() {
		return nil, ""
	}
	if c.Guards != catalog.Good && c.Guards != catalog.Local {
		tasks = append(tasks, Task{Name: "Accounts and settings", Need: BackUp, Text: "No stored backup has them as they are now."})
	}
	for _, node := range c.Codes {
		tasks = append(tasks, Task{Name: node, Need: BackUp, Text: "No stored backup has the current codes of this node."})
	}
	for _, k := range c.With(catalog.Missing, catalog.Outdated) {
		t := Task{Name: cmp.Or(k.Label, acts.Short(k.Fingerprint)), Slot: k.Slot, Fingerprint: k.Fingerprint,
			Need: BackUp, Text: "No stored backup has this key as it is now."}
		switch k.Cause {
		case catalog.Closed:
			t.Need, t.Text = OpenSlot, "Its slot was closed before a backup was created. Activate it until there is one."
		case catalog.Stays, catalog.NoWrap, catalog.NoTrial, catalog.NoRelay:
			t.Text = "Its HSM does not give it to a backup. Back it up with the tools of the HSM, and dismiss this item."
		}
		tasks = append(tasks, t)
	}
	return tasks, "The restored cluster is not completely in a backup yet."
}

// Locate adds to the keys in the uploaded backup those that the lost cluster had in other backups.
func Locate(lost *cluster.State, uploaded []cluster.FoundKey) []cluster.FoundKey {
	has := map[[2]string]bool{}
	for _, k := range uploaded {
		has[[2]string{k.Slot, k.Fingerprint}] = true
	}
	for _, k := range catalog.OfKeys(lost) {
		if k.Backup.File != "" && !has[[2]string{k.Slot, k.Fingerprint}] {
			uploaded = append(uploaded, cluster.FoundKey{Slot: k.Slot, Fingerprint: k.Fingerprint, Stored: k.Backup.Target + "/" + k.Backup.File})
		}
	}
	return uploaded
}
