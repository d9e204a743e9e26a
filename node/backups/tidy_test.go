package backups

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/nodetest"
)

type restoredReplica struct {
	acts.Replica
	after *model.Restored
}

func (r restoredReplica) State() *state.State {
	return &state.State{Backup: model.Backup{After: r.after}}
}

func TestOldBackupsWaitForTheRestore(t *testing.T) {
	h := nodetest.Host(t)
	dir := t.TempDir()
	after := &model.Restored{Time: time.Now(), Nodes: []string{"node1"}}
	h.Cluster = restoredReplica{h.Cluster, after}

	b := New(h, Deps{Dir: t.TempDir(), Destinations: []DestinationConfig{{Name: "nas", Directory: dir}}})
	for i := range 3 {
		r := catalog.Record{Target: "nas", File: strconv.Itoa(i), Created: after.Time.AddDate(0, 0, -1-i)}
		if err := os.WriteFile(filepath.Join(dir, r.File), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		b.catalog.put(r)
	}

	for _, want := range []int{3, 1} {
		b.prune(b.all()[0])
		if files, _ := os.ReadDir(dir); len(files) != want {
			t.Errorf("%d files are left, want %d", len(files), want)
		}
		after.Finished = time.Now()
	}
}
