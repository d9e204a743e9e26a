package node

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/nodetest"
)

// dissolved lets a node leave its cluster, and opens it again as the daemon does.
func dissolved(t *testing.T, m *Member) *Node {
	t.Helper()
	if err := m.Dissolve(t.Context(), console); err != nil {
		t.Fatal(err)
	}

	<-m.node.Dissolved()
	if err := m.StillMember(); err == nil {
		t.Error("the node still acts after it has left")
	}
	m.node.Close()
	return open(t, m.node.cfg)
}

// signingMember returns the member of a node once it has a majority and its identity key.
func signingMember(t *testing.T, n *Node) *Member {
	t.Helper()
	m, err := n.Member()
	if err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "the node works", func() bool { return m.Cluster.Status().Quorum && m.Identity.Open() })
	return m
}

// TestInitByMistake: one machine undoes a new cluster twice, and then restores a lost one. A second machine undoes its own, and joins.
func TestInitByMistake(t *testing.T) {
	t.Parallel()
	lost := newCluster(t, 1)[0]
	file, code := saved(t, lost)
	lost.node.Close()

	m := newCluster(t, 1)[0]
	newSlot(t, []*Member{m}, "ca", model.Generated)
	serial := m.Slots.Here()[0].Serial
	if err := m.ReplaceIdentityKey(t.Context(), console, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := m.node.Found(t.Context(), console, "again"); err == nil || !strings.Contains(err.Error(), "keyferry cluster leave") {
		t.Errorf("the refusal names no way back: %v", err)
	}

	n := dissolved(t, m)
	if _, err := n.Found(t.Context(), console, "again"); err != nil {
		t.Fatal(err)
	}

	n = dissolved(t, signingMember(t, n))
	if aside, _ := filepath.Glob(filepath.Join(n.cfg.Dir, "left-*", "cluster")); len(aside) != 2 {
		t.Errorf("set aside: %v", aside)
	}
	if _, err := n.Entrance().Backup().Take(bytes.NewReader(file)); err != nil {
		t.Fatal(err)
	}
	if err := n.Restore(t.Context(), console.Actor, []byte(code), anna); err != nil {
		t.Fatal(err)
	}

	m = signingMember(t, n)
	newSlot(t, []*Member{m}, "ca", model.Generated)
	if got := m.Slots.Here()[0].Serial; got != serial {
		t.Errorf("the slot has the token %s, and not the empty one %s", got, serial)
	}

	second := dissolved(t, newCluster(t, 1, func(c *Config) { c.Name = "node2" })[0])
	inv, err := m.Invite(t.Context(), console, "node2", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := second.Join(t.Context(), inv.Address, inv.Fingerprint, inv.Code); err != nil {
		t.Fatal(err)
	}
	signingMember(t, second)
}

func TestOnlyAClusterWithoutKeysEnds(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	refused := func(says string) {
		t.Helper()
		if err := m.Dissolve(t.Context(), console); !acts.IsRefusal(err) || !strings.Contains(err.Error(), says) || m.StillMember() != nil {
			t.Fatalf("got %v, want a refusal with %q", err, says)
		}
	}

	newSlot(t, []*Member{m}, "manual", model.Manual)
	m = startedWith(t, m)
	refused("is not active")

	newSlot(t, []*Member{m}, "auto", model.Generated)
	newKey(t, m, "auto", ecKey("root")) // as another program does, so the cluster may not know it yet
	refused(`slot "auto" has`)

	if _, err := nodetest.RemoveSlot(t.Context(), m.Slots, console, "auto"); err != nil {
		t.Fatal(err)
	}
	refused("may still have keys")
}
