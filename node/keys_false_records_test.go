package node

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
)

// TestFalseRecords: a node records packages whose files it does not have, or which are other packages. The receiver
// says so, answers nothing twice, and gets the keys by other packages.
func TestFalseRecords(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	newSlot(t, members, "demo", model.Manual)
	a := members[0]
	b := members[1]
	travellers(t, a, "demo", model.SyncPolicy{Mode: model.Automatic})
	newKey(t, a, "demo", ecKey("first"))
	travelled(t, members, "demo", 1)
	var first model.Package
	for _, p := range a.State().Packages {
		first = p
	}

	if err := b.Slots.Deactivate(t.Context(), console, "demo"); err != nil {
		t.Fatal(err)
	}

	nodetest.Eventually(t, "node1 knows that it is closed", func() bool { return a.State().Slots["demo"].Seats["node2"].State != model.Active })
	lie := strings.Repeat("cd", 32) // of which node1 has a file, with other contents
	staged, err := a.Sync.Get(first.SHA256)
	if err == nil {
		err = os.Link(packageFile(a, first.SHA256), packageFile(a, lie))
	}

	staged.SHA256 = lie
	if err := errors.Join(err, a.node.store.Put(store.Staged, lie, staged)); err != nil {
		t.Fatal(err)
	}

	digests := map[string]string{"nowhere": strings.Repeat("ab", 32), "another": first.SHA256, "lie": lie}
	made := map[string]hsm.Key{}
	for id := range digests {
		made[id] = newKey(t, a, "demo", ecKey(id))
		waitFor(t, a, id, "node1", coverage.Present)
	}

	for id, digest := range digests {
		p := model.Package{
			ID:        id,
			Slot:      "demo",
			Receivers: []string{"node2"},
			Keys:      []string{keyforms.Fingerprint(made[id])},
			SHA256:    digest,
			Size:      first.Size,
			Expires:   time.Now().Add(time.Hour),
			Auto:      true,
		}
		if _, err := a.Cluster.Apply(t.Context(), &commands.RecordPackage{Package: p}, a.self()); err != nil {
			t.Fatal(err)
		}
		b.Sync.HasFailed(p, 10*time.Second)
	}

	if err := b.Slots.Activate(t.Context(), console, "demo", []byte(manualCode)); err != nil {
		t.Fatal(err)
	}

	travelled(t, members, "demo", 4)
	s := a.State()
	for id, says := range map[string]string{"nowhere": "404", "another": first.ID, "lie": "is not the one"} {
		if r := s.Packages[id].Refusals["node2"]; !strings.Contains(r.Reason, says) || len(s.Packages[id].Receipts) > 0 {
			t.Errorf("package %s: %+v", id, s.Packages[id])
		}
	}

	imports := 0
	for _, e := range s.Audit {
		if e.Act == "sync.import" && e.Node == "node2" && strings.Contains(e.Detail, first.ID) {
			imports++
		}
	}

	if imports > 2 { // one import: its beginning and its end
		t.Errorf("the first package was imported again: %d entries", imports)
	}
	if halves, _ := filepath.Glob(filepath.Join(b.node.cfg.Dir, "packages", ".*")); len(halves) > 0 {
		t.Errorf("left on the disk: %v", slices.Sorted(slices.Values(halves)))
	}
}

func packageFile(m *Member, digest string) string {
	return filepath.Join(m.node.cfg.Dir, "packages", digest+".keyferry")
}
