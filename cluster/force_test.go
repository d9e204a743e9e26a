package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// TestForce: a node whose majority is gone goes on alone, with all that its log has, and the cluster grows again.
func TestForce(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.grow(3)
		w.apply("node1", &commands.PutSeat{Slot: "payments", Seat: testSeat("100")}, anna)
		w.apply("node2", &commands.PutSeat{Slot: "payments", Seat: testSeat("200")}, anna)
		w.apply("node1", &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld("here")}}, callers.Unreviewed(daemon1))
		w.apply("node2", &commands.ReportKeys{Slot: "payments", Put: []model.Held{testHeld("here"), testHeld("there")}}, daemon2)
		m := w.nodes["node1"]
		force := func(agreed ...string) error {
			c := &commands.ForceRule{Generation: model.NewID()}
			for _, name := range agreed {
				c.Agreed = append(c.Agreed, model.Vote{Account: name, Since: m.State().Accounts[name].Created})
			}
			return m.Force(c, console.Actor)
		}
		wantCode(t, force(), model.Conflict)
		_, err := m.Apply(t.Context(), &commands.ForceRule{Generation: "g"}, console)
		wantCode(t, err, model.Conflict)
		w.apply("node1", newAuditor("vera"), console)
		w.apply("node1", newAuditor("otto"), console)
		w.apply("node1", &commands.SetPolicy{Act: "node.remove", Needs: 1, Role: model.Auditor}, anna)
		w.wait("node1 leads", func() bool {
			if l := w.leader(); l.name != "node1" {
				_ = l.HandOver("node1") // repeated until it succeeds
			}
			return m.Status().Role == "leader"
		})
		w.isolate("node1", true)
		if _, err := m.Apply(t.Context(), putApp("half"), anna); !errors.Is(err, model.Uncertain) {
			t.Fatalf("an entry that only this node has: %v", err)
		}
		w.kill("node2")
		w.kill("node3")
		w.wait("node1 has no majority", func() bool { return !m.Status().Quorum })

		for _, agreed := range [][]string{nil, {"vera"}, {"vera", "vera"}, {"vera", "anna"}, {"vera", "nobody"}} { // from a console it takes one more
			if err := force(agreed...); !errors.Is(err, model.Denied) || len(m.State().Nodes) != 3 {
				t.Errorf("with the agreement of %v: %v", agreed, err)
			}
		}
		crashes := map[string]string{}
		m.cfg.Fault = func(step string) {
			crashes[step] = filepath.Join(t.TempDir(), "node1")
			if err := os.CopyFS(crashes[step], os.DirFS(filepath.Join(w.dir, "node1"))); err != nil {
				t.Error(err)
			}
		}
		if err := force("vera", "otto"); err != nil {
			t.Fatal(err)
		}
		w.wait("node1 leads alone", func() bool { return m.Status().Role == "leader" })
		w.apply("node1", putApp("after"), anna)
		s := m.State()
		if len(s.Nodes) != 1 || s.Apps["half"].Name == "" || s.Keys["payments"]["node1"].List().Len() != 1 || s.Cluster.Generation == "" {
			t.Errorf("nodes %v, apps %v", sorted(s.Nodes), sorted(s.Apps))
		}
		f, left := s.LeftBehind(testNode("node2").Key)
		if !left || f.By != console.String() || len(f.Agreed) != 2 || f.Index == 0 || f.Left[0].Alone != 1 || f.Left[1].Alone != 0 {
			t.Errorf("the record: %+v", f)
		}
		if e := s.Audit[slices.IndexFunc(s.Audit, func(e model.Entry) bool {
			return e.Act == "cluster.force" && e.Result == model.Done
		})]; e.Detail != "agreed by vera, otto" {
			t.Errorf("the trail: %+v", e)
		}

		// A machine that stops in the middle finds the old cluster or the new one.
		for step, nodes := range map[string]int{"force: before": 3, "force: decided": 1} {
			c, err := Open(Config{Dir: crashes[step], noSync: true})
			if err != nil {
				t.Fatal(err)
			}
			if got := c.State(); len(got.Nodes) != nodes || (got.Cluster.Generation == "") != (nodes == 3) {
				t.Errorf("%s: nodes %v, generation %q", step, sorted(got.Nodes), got.Cluster.Generation)
			}
			c.Close()
		}
		w.stop("node1")
		w.wait("node1 is gone", func() bool { return true })
		os.RemoveAll(filepath.Join(w.dir, "node1")) // the one that stopped once it was decided goes on
		if err := os.Rename(crashes["force: decided"], filepath.Join(w.dir, "node1")); err != nil {
			t.Fatal(err)
		}
		m = w.start("node1", false)
		w.wait("node1 leads again", func() bool { return m.Status().Role == "leader" })
		for _, name := range []string{"node2", "node4"} {
			os.RemoveAll(filepath.Join(w.dir, name)) // a new machine
			w.admit(name)
			w.join(name)
		}
		if s := w.check(); len(s.Nodes) != 3 || s.Apps["half"].Name == "" {
			t.Errorf("nodes %v", sorted(s.Nodes))
		} else if _, left := s.LeftBehind(testNode("node2").Key); left {
			t.Error("who has joined anew is still left behind")
		}

		// It happens again, to a node that knows the beginning from a snapshot only.
		w.kill("node1")
		w.kill("node2")
		m = w.nodes["node4"]
		w.wait("node4 has no majority", func() bool { return !m.Status().Quorum })
		if err := force("vera", "otto"); err != nil {
			t.Fatal(err)
		}
		w.wait("node4 leads alone", func() bool { return m.Status().Role == "leader" })
		if s := w.check(); len(s.Forced) != 2 || len(s.Nodes) != 1 || s.Forced[0].Generation == s.Cluster.Generation {
			t.Errorf("forced: %+v", s.Forced)
		}
	})
}
