package cluster

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/samples"
	"github.com/keyferry/keyferry/cluster/state"
)

// A new node starts from the restored state, leads alone and takes commands.
func TestRestoredNodeLeads(t *testing.T) {
	lost := play(t, new(state.State), founding()...)
	hash := lost.Hash()
	r := model.Restoring{Generation: "generation-2", Node: testNode("node9"), Backup: "backup-1", From: "node1", Made: samples.Epoch, Open: []string{"anna"}}
	dir := t.TempDir()

	var restored *state.State
	for range 2 { // again after an interruption
		var err error
		restored, err = Restore(Config{Dir: filepath.Join(dir, "node9"), noSync: true}, lost, r, console.Actor)
		if err != nil {
			t.Fatal(err)
		}
	}
	if lost.Hash() != hash {
		t.Error("the restore has changed the state that it was given")
	}

	inWorld(t, func(t *testing.T, w *world) {
		w.dir = dir
		m := w.start("node9", false)
		if m.State().Hash() != restored.Hash() {
			t.Error("the node starts with another state than Restore has returned")
		}

		w.leader()
		w.apply("node9", putApp("after"), anna)
		s := m.State()
		if !slices.Equal(sorted(s.Nodes), []string{"node9"}) || s.Cluster.Generation != r.Generation || s.Cluster.ID != lost.Cluster.ID {
			t.Errorf("the cluster is %+v, with the nodes %v", s.Cluster, sorted(s.Nodes))
		}
		checkChain(t, s)
	})
}
