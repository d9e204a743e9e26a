package node

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/nodetest"
)

// TestTrail has two nodes sign, exports on one of them and verifies that, then exchanges a node's own
// last signature, as if the trail were another one.
func TestTrail(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	ctx := t.Context()
	for _, m := range members {
		if err := m.Trail.Sign(ctx, m.State()); err != nil && !errors.Is(err, model.Conflict) { // it may have signed by itself already
			t.Fatalf("%s: %v", m.Name(), err)
		}
	}
	if err := members[0].Trail.Sign(ctx, members[0].State()); !errors.Is(err, model.Conflict) {
		t.Errorf("signing the same again: %v", err)
	}
	m := members[0]
	s := m.State()
	for _, c := range s.Checkpoints {
		if err := m.Trail.Verify(s, c); err != nil {
			t.Errorf("the signature of %s: %v", c.Node, err)
		}
		forged := c
		forged.Node = map[string]string{"node1": "node2", "node2": "node1"}[c.Node]
		if m.Trail.Verify(s, forged); audit.VerifyCheckpoint(s, forged, m.Identity.Owners()) == nil {
			t.Error("a signature in the name of another node holds")
		}
	}
	if c, ok, err := m.Trail.Covering(s, 1); !ok || err != nil || c.Seq < 1 {
		t.Errorf("entry 1 is covered by %+v, %v, %v", c, ok, err)
	}
	if _, ok, _ := m.Trail.Covering(s, newestEntry(s).Seq+1); ok {
		t.Error("an entry that is not there is covered")
	}
	var file bytes.Buffer
	if err := m.Trail.Export(ctx, console, &file, time.Time{}, time.Time{}); err != nil {
		t.Fatal(err)
	}
	v, err := audit.Verify(&file, m.Identity.Owner())
	if err != nil || !v.Intact() || len(v.Signed) != 2 || v.Exporter != "node1" {
		t.Errorf("verdict %+v, %v", v, err)
	}
	if e := newestEntry(m.State()); e.Act != "audit.export" || e.Result != model.Done {
		t.Errorf("the export is recorded as %+v", e)
	}
	nodetest.Eventually(t, "the chain is checked to its end", func() bool {
		first, last := m.Trail.Checked()
		return first == 1 && last == newestEntry(m.State()).Seq
	})
	own, err := store.Get[struct {
		Seq             uint64
		Hash, Statement string
	}](m.node.store, store.Trail, store.Single)
	if err != nil {
		t.Fatal(err)
	}
	own.Hash = strings.Repeat("0", 64)
	if err := m.node.store.Put(store.Trail, store.Single, own); err != nil {
		t.Fatal(err)
	}
	m.Trail.Scan(ctx, m.State())
	m.Trail.Scan(ctx, m.State()) // once is enough
	alarms := 0
	for _, e := range m.State().Audit {
		if e.Alert == model.AlertTrail {
			alarms++
		}
	}
	if alarms != 1 || !strings.Contains(m.Trail.Damage(), "not the one that this node signed") {
		t.Errorf("%d alarms; damage %q", alarms, m.Trail.Damage())
	}
	if err := m.Trail.Sign(ctx, m.State()); err == nil {
		t.Error("a node signs a trail that is not the one it signed before")
	}
}

// A node that stops signs what is new.
func TestTrailIsSignedAtTheEnd(t *testing.T) {
	t.Parallel()
	n := open(t, testConfig(t, t.TempDir(), "node1"))
	if _, err := n.Found(t.Context(), console, "test"); err != nil {
		t.Fatal(err)
	}
	m, err := n.Member()
	if err != nil {
		t.Fatal(err)
	}
	n.Close()
	s := m.State()
	if got := m.Trail.Status().Signed[0]; got.Seq != newestEntry(s).Seq || got.Seq == 0 {
		t.Errorf("signed up to %d of %d", got.Seq, newestEntry(s).Seq)
	}
	again := open(t, n.cfg)
	m, err = again.Member()
	if err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "the trail is checked again", func() bool { _, last := m.Trail.Checked(); return last >= s.Audit[len(s.Audit)-1].Seq })
	if damage := m.Trail.Damage(); damage != "" {
		t.Error(damage)
	}
}

func newestEntry(s *state.State) model.Entry { return s.Audit[len(s.Audit)-1] }
