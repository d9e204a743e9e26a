package cluster

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/samples"
)

// wipe stops a node, and starts it as a member without its files.
func (w *world) wipe(name string) *member {
	w.t.Helper()
	if w.nodes[name] != nil {
		w.stop(name)
	}
	if err := os.RemoveAll(filepath.Join(w.dir, name)); err != nil {
		w.t.Fatal(err)
	}
	w.members = true
	return w.start(name, true)
}

func (w *world) rejoin(m *member) {
	w.t.Helper()
	w.wait(m.name+" has rejoined", func() bool { return m.Rejoin(w.t.Context()) == nil })
}

// The commands from before the loss are no forgeries, even if they are applied once more. Later ones are still noticed.
func TestLostLogIsNoForgery(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.grow(3)
		w.apply("node1", putApp("before"), console)
		w.wipe("node1")
		w.check()
		w.stop("node1") // before it knows that it has caught up
		m := w.start("node1", false)
		if !m.Rejoining() || m.Status().Quorum {
			t.Fatalf("after a restart it does not wait any more: %+v", m.Status())
		}
		w.rejoin(m)
		w.apply("node1", putApp("after"), console)
		forged := m.Forged()

		w.stop("node1")
		if err := os.Remove(filepath.Join(w.dir, "node1", "committed")); err != nil {
			t.Fatal(err)
		}
		m = w.start("node1", false)
		w.check()
		if forged = append(forged, m.Forged()...); len(forged) != 0 || m.Rejoining() {
			t.Fatalf("rejoining: %v; forged: %+v", m.Rejoining(), forged)
		}

		never, err := commands.EncodeLogEntry(putApp("never-sent"), model.Meta{Time: samples.Epoch, Node: m.name, Actor: console.Actor, Request: model.NewID()})
		if err == nil {
			err = w.leader().part.Load().raft.Apply(never, proposeTimeout).Error()
		}
		if err != nil {
			t.Fatal(err)
		}
		w.check()
		if f := m.Forged(); len(f) != 1 {
			t.Errorf("want one forgery: %+v", f)
		}
	})
}

// node1 and node2 confirm a change that node3 lacks. Once node2 has forgotten it, it must not elect node3.
func TestLostLogLosesNoChange(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.grow(3)
		w.stop("node3")
		w.apply("node1", putApp("confirmed"), console)
		longest, err := w.nodes["node1"].Reach()
		if err != nil {
			t.Fatal(err)
		}

		w.kill("node1")
		m := w.wipe("node2")
		w.start("node3", false)
		for range 2 {
			time.Sleep(time.Minute)
			if w.leads("") {
				t.Fatal("a node without the change leads")
			}
			m.VoteFrom(longest)
		}

		if err := m.Force(&commands.ForceRule{Generation: model.NewID()}, console.Actor); !errors.Is(err, errRejoining) {
			t.Errorf("forcing it: %v", err)
		}

		w.stop("node3")
		w.start("node1", false)
		w.rejoin(m)
		if _, ok := m.State().Apps["confirmed"]; !ok {
			t.Error("the change is lost")
		}
	})
}

// The log of the first node begins with that node as the only voter. If it has got no further, it must not lead.
func TestLostLogFoundsNothing(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.grow(1)
		var first raft.Log
		if err := w.nodes["node1"].store.GetLog(1, &first); err != nil {
			t.Fatal(err)
		}
		if err := w.wipe("node1").store.StoreLog(&first); err != nil {
			t.Fatal(err)
		}

		w.stop("node1")
		m := w.start("node1", true)
		m.VoteFrom(Reach{})
		time.Sleep(time.Minute)
		if w.leads("") || len(m.Status().Voters) != 1 {
			t.Errorf("%+v", m.Status())
		}
	})
}

// A damaged snapshot is spare only if the log still leads up to it.
func TestInspectSnapshots(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.grow(1)
		if err := w.nodes["node1"].part.Load().raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}

		w.check()
		w.stop("node1")
		dir := filepath.Join(w.dir, "node1")
		want := func(what string, spare, lost int, err error) {
			t.Helper()
			if in := Inspect(dir); err != nil || in.Log.Err != nil || in.Mark.Err != nil || len(in.Spare) != spare || len(in.Lost) != lost {
				t.Errorf("%s: %v, %+v", what, err, in)
			}
		}

		states, err := filepath.Glob(filepath.Join(dir, "snapshots", "*", "state.bin"))
		want("sound", 0, 0, err)
		want("cut, with the whole log", 1, 0, os.Truncate(states[0], 100))

		store, err := raftboltdb.NewBoltStore(filepath.Join(dir, "log.db"))
		if err != nil {
			t.Fatal(err)
		}
		want("cut, after the log was shortened", 0, 1, errors.Join(store.DeleteRange(1, 2), store.Close()))
		want("deleted", 0, 1, os.RemoveAll(filepath.Dir(states[0])))
	})
}
