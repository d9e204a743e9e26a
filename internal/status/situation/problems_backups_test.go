package situation

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/backups/catalog"
)

func TestBackupProblems(t *testing.T) {
	now := time.Now()
	longAgo := now.AddDate(-2, 0, 0)
	cards := func(s *cluster.State) {
		s.Backup.Cards, s.Backup.Code.Lock = cluster.BackupCards{Need: 2, Lock: []byte("2"), Set: longAgo}, nil
	}
	drill := func(d cluster.Drill) func(*cluster.State, *cluster.BackupRun) {
		return func(s *cluster.State, _ *cluster.BackupRun) { s.Backup.Drills = []cluster.Drill{d} }
	}
	for name, c := range map[string]struct {
		change  func(*cluster.State, *cluster.BackupRun) // after the backup
		verdict string
		says    string // empty: no problem
	}{
		"all is well":       {func(*cluster.State, *cluster.BackupRun) {}, "Good", ""},
		"own disk":          {func(_ *cluster.State, r *cluster.BackupRun) { r.Local = true }, "On the nodes only", "No backup is stored on another machine"},
		"clock was ahead":   {func(_ *cluster.State, r *cluster.BackupRun) { r.Good = now.AddDate(0, 9, 0) }, "Good", "dated in the future"},
		"failed drill":      {drill(cluster.Drill{Time: now, Failed: 3}), "Good", "cannot be restored"},
		"old drill":         {drill(cluster.Drill{Time: longAgo.Add(time.Hour), Proved: 3}), "Good", "The last drill that passed"},
		"incomplete drill":  {drill(cluster.Drill{Time: now, Absent: 1}), "Good", "was incomplete"},
		"drill of old code": {drill(cluster.Drill{Time: now, Proved: 3, Opens: "another"}), "Good", "No drill has shown"},
		"new recovery code": {func(s *cluster.State, _ *cluster.BackupRun) { s.Backup.Code.Public = []byte{2} }, "Incomplete", "No stored backup opens"},
		"new policy": {func(s *cluster.State, _ *cluster.BackupRun) {
			s.Policies = map[string]cluster.Policy{"key.destroy": {}}
		}, "Incomplete", "The latest changes"},
		"closed slot": {func(s *cluster.State, _ *cluster.BackupRun) {
			s.Keys = map[string]map[string]cluster.Inventory{"ca": {"node1": {Keys: map[string]cluster.Held{"ab": {Fingerprint: "ab", Label: "root"}}}}}
		}, "Incomplete", "1 key is in no backup that can be restored: root (slot ca)"},
		"older node": {func(s *cluster.State, _ *cluster.BackupRun) { s.Nodes["node2"] = cluster.Node{Protocol: 3} }, "Not known", "It is not known"},
	} {
		for _, protect := range []func(*cluster.State){func(*cluster.State) {}, cards} {
			s := &cluster.State{Nodes: map[string]cluster.Node{"node1": {Name: "node1", Protocol: catalog.Protocol}}}
			s.Backup.Code = cluster.RecoveryCode{Public: []byte{1}, Owner: cluster.CertificateHash(nil), Set: longAgo, Lock: []byte("1")}
			protect(s)
			s.Backup.Drills = []cluster.Drill{{Time: now, Opens: catalog.Opens(s)}}
			runs := []cluster.BackupRun{{Target: "nas", Time: now, Good: now, Opens: catalog.Opens(s), Guards: catalog.Guards(s), Codes: catalog.Codes(s, "node1")}}
			s.Backup.Runs = map[string][]cluster.BackupRun{"node1": runs}
			c.change(s, &runs[0])
			v := &Situation{Now: now, Node: "node1", State: s}
			list := v.backupProblems()
			said := slices.ContainsFunc(list, func(p Problem) bool { return strings.Contains(p.Text, c.says) })
			if verdict := NewBackups(v).Verdict().Word; verdict != c.verdict || said != (c.says != "") {
				t.Errorf("%s, %d cards: %s, %+v", name, s.Backup.Cards.Need, verdict, list)
			}
		}
	}
}
