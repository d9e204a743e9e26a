package restore

import (
	"testing"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/coverage/checklist"
	"github.com/keyferry/keyferry/node/coverage/statetest"
	"github.com/keyferry/keyferry/node/keys/keysync"
)

// An older backup must not bring back keys that the lost cluster had given up, or whose names other keys need.
func TestKeysOfAnOlderBackupAfterTheRestoreOfACluster(t *testing.T) {
	const slot = "Slot01"
	lost := statetest.New(1, 1, 1, longAgo)
	awaited := statetest.Key(slot, 0, longAgo)
	former := statetest.Key(slot, 1, longAgo)
	uncertified := awaited
	uncertified.Certs = former.Certs
	namesake := former
	namesake.ID = awaited.ID

	restored := func(change func(*state.State)) *state.State {
		found := checklist.Locate(lost, "node1", nil)[0]
		keys := map[string]model.LostKey{awaited.Fingerprint: {Label: found.Label, Latest: found.Latest}}
		s := &state.State{Cluster: lost.Cluster, Audit: []model.Entry{{Seq: 1, Hash: "older"}, {Seq: 2, Hash: "restored"}}}
		s.Cluster.Generation = "restored"
		s.Backup.After = &model.Restored{Made: longAgo.AddDate(0, 0, 1), Nodes: []string{"node1"},
			Slots: map[string]model.LostSlot{slot: {Label: slot, Keys: keys}}}
		if change != nil {
			change(s)
		}
		return s
	}

	givenUp := func(s *state.State) {
		s.Backup.After.Slots[slot].Keys[awaited.Fingerprint] = model.LostKey{GivenUp: true}
	}
	vanished := func(s *state.State) {
		s.Vanished = map[string]model.Vanished{model.Destruction{Slot: slot, Key: former}.Name(): {Slot: slot, Key: former}}
	}

	for _, c := range []struct {
		name    string
		state   *state.State
		key     model.Held // in the backup
		skipped string
	}{
		{"the cluster had it like that", restored(nil), awaited, ""},
		{"it has an earlier name", restored(nil), statetest.Named(awaited, "earlier", 0), ""},
		{"it has an earlier certificate", restored(nil), uncertified, "this backup has earlier names or certificates"},
		{"the cluster no longer had it", restored(nil), former, "the cluster no longer had it"},
		{"it had vanished", restored(vanished), former, ""},
		{"it had vanished, and its ID is taken", restored(vanished), namesake, "another key has its ID"},
		{"the backup has another history", restored(func(s *state.State) { s.Audit[0].Hash = "another" }), former, ""},
		{"a later backup has given it up", restored(givenUp), awaited, "was destroyed or removed"},
		{"and the restore is finished", restored(func(s *state.State) {
			givenUp(s)
			s.Backup.After.Finished = longAgo
		}), awaited, "was destroyed or removed"},
		{"the restore is finished", restored(func(s *state.State) { s.Backup.After.Finished = longAgo }), former, ""},
		{"the backup is of another cluster", restored(func(s *state.State) { s.Cluster.ID = "another" }), former, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			older := backup.Manifest{ID: "older", Node: "node1", Cluster: backup.Cluster{ID: lost.Cluster.ID}, Audit: backup.Audit{Seq: 1, Hash: "older"},
				Created: longAgo.AddDate(1, 0, 0)} // the clock of its node was wrong
			then := func() (*state.State, error) { return statetest.WithKey(lost, slot, "node1", c.key), nil }
			name := coverage.KeyName{Fingerprint: c.key.Fingerprint, Class: c.key.Class, Label: c.key.Label, ID: c.key.ID}
			keys := []Key{{Key: name, Action: keysync.ActionImport}}

			if err := followPlan(c.state, older, then, Slot{Slot: slot, Keys: keys}); err != nil {
				t.Fatal(err)
			}
			checkText(t, "why it is skipped", keys[0].Skipped(), c.skipped)
		})
	}
}
