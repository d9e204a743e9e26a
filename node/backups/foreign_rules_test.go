package backups

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func cluster() *state.State {
	return &state.State{Index: 9, Cluster: model.Info{ID: "id"}, Audit: []model.Entry{{Seq: 1, Hash: "one"}, {Seq: 2, Hash: "two"}},
		Nodes: map[string]model.Node{"node1": {Key: "new", Past: []model.PastIdentity{{Key: "old"}}}}}
}

func TestWhichBackupsCount(t *testing.T) {
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	copied := model.BackupPoint{Key: "other", Generation: "copy", Seq: 2, Hash: "forked"}
	for _, c := range []struct {
		name     string
		point    model.BackupPoint
		age      time.Duration
		majority bool
		counts   bool
	}{
		{"a restored copy", copied, 0, true, true},
		{"a restored copy, without a majority", copied, 0, false, true},
		{"found long ago", copied, 2 * ForeignLasts, true, false},
		{"a member's earlier key", model.BackupPoint{Key: "old", Seq: 3}, 0, true, false},
		{"a removed node", model.BackupPoint{Key: "other", Seq: 1, Hash: "one"}, 0, true, false},
		{"a new node of cloned machines", model.BackupPoint{Key: "other", Seq: 3}, 0, true, true},
		{"a new node that this one may have missed", model.BackupPoint{Key: "other", Seq: 3}, 0, false, false},
	} {
		r := ForeignRecord{Cluster: "id", Found: []ForeignBackup{{Point: c.point, Found: now.Add(-c.age)}}}
		if got := r.Current(cluster(), c.majority, now); (len(got) == 1) != c.counts {
			t.Errorf("%s: %v", c.name, got)
		}
	}

	s := cluster()
	s.Backup.After = &model.Restored{Rehearsal: true}
	if got := (ForeignRecord{Cluster: "id", Found: []ForeignBackup{{Point: copied, Found: now}}}).Current(s, true, now); len(got) > 0 {
		t.Errorf("a rehearsal: %v", got)
	}
}

func TestOnlyTheFirstListingOfAnEraIsLeftBehind(t *testing.T) {
	s := cluster()
	r := ForeignRecord{}.For(s, "/nas", []string{"a"})
	if r.Knows("a") {
		t.Error("a cluster that was never restored has left a file behind")
	}

	s.Cluster.Generation = "restored"
	r = r.For(s, "/nas", []string{"b", "a"}).For(s, "/nas", []string{"a", "b", "c"})
	if !r.Knows("a") || !r.Knows("b") || r.Knows("c") {
		t.Errorf("left behind: %v", r.LeftBehind)
	}

	if r.Ahead(s) {
		t.Error("the record is ahead of its own state")
	}
	s.Index--
	if !r.Ahead(s) {
		t.Error("an earlier state could begin the record again")
	}
}
