package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/coverage"
)

// A stoppedCluster is what the released program reported about the nodes in testdata/clusters.
type stoppedCluster struct {
	Code    string
	Stopped map[string]storedHashes // by node
}

// storedHashes identify the state of a node, and the end of its audit chain.
type storedHashes struct {
	Index uint64
	State string
	Audit string
}

// Three nodes that stopped at different entries open with their hashes. Upgraded together, they come to one state in the current
// protocol, which continues the audit chain of each, and the node that was behind gets the key that it has missed.
func TestReleasedCluster(t *testing.T) { eachRelease(t, firstRelease, testReleasedCluster) }

func testReleasedCluster(t *testing.T, r release) {
	files := filepath.Join("../clusters", r.String())
	var facts stoppedCluster
	if err := json.Unmarshal(noError(os.ReadFile(r.file(filepath.Join(files, "facts.json")))), &facts); err != nil {
		t.Fatal(err)
	}
	if behind, ahead := facts.Stopped["node3"], facts.Stopped["node1"]; behind.Index >= ahead.Index {
		t.Fatalf("node3 is not behind node1: %+v", facts.Stopped)
	}

	dir := t.TempDir()
	r.unpack(t, filepath.Join(files, "nodes.tar.gz"), dir)

	names := []string{"node1", "node2", "node3"}
	var nodes []*releasedNode
	for i, name := range names {
		home := filepath.Join(dir, name)
		lone := configured(t, home, name, hsmtest.SoftHSM(t, home), func(c *config.File, _ int) {
			c.Peer.Listen = fmt.Sprint("127.0.0.1:", r.peerPort(i))
			c.Peer.Address = c.Peer.Listen
		})
		nodes = append(nodes, &releasedNode{loneNode: lone, releasedFacts: releasedFacts{Code: facts.Code}, from: r})

		s := storedState(t, home)
		got := storedHashes{Index: s.Index, State: s.Hash(), Audit: s.Audit[len(s.Audit)-1].Hash}
		if got != facts.Stopped[name] || s.Protocol() != int(r) {
			t.Fatalf("%s opens in protocol %d with %+v, want %+v", name, s.Protocol(), got, facts.Stopped[name])
		}
	}

	behind := nodes[2]
	if r == model.MinProtocol-1 { // the other releases cover the start of all nodes at once
		upgradeWithLateNode(t, nodes[0], nodes[1], behind)
	} else {
		for _, n := range nodes {
			n.start() // with the real time, because nodes check the certificates of their peers by that
		}
		for _, n := range nodes {
			n.activate(demoCA)
		}
	}

	behind.wait("node3 has the key that it has missed", func() bool {
		return behind.field("0.nodes.node3", "keys", "list", "--text", "late") == string(coverage.Present)
	})
	behind.must("", "apps", "show", "ca")
	behind.must("", "people", "create", "bert", "--role", "auditor")
	behind.wait("all nodes have the same state", behind.allAgree)

	for _, n := range nodes {
		n.daemon.stop()
	}
	for _, name := range names {
		checkUpgraded(t, name, storedState(t, filepath.Join(dir, name)), facts)
	}
}

// upgradeWithLateNode starts two nodes, and opens and closes their slots while the cluster waits for the third. It leaves all slots active.
func upgradeWithLateNode(t *testing.T, first, second, late *releasedNode) {
	first.start()
	second.start()
	first.wait("the upgrade waits only for node3", func() bool {
		out, _ := first.keyferry("", "alerts")
		return strings.Contains(out, "node3 still runs an older version") && !strings.Contains(out, "node2 is offline") && first.field("leader", "status") != ""
	})

	// The cluster has both tokens as active, as they were when the old programs stopped.
	wantState := func(want model.SeatState) {
		t.Helper()
		slot := slices.IndexFunc([]string{"0", "1"}, func(i string) bool { return second.field("slots."+i+".label", "slots") == demoCA })
		if got := second.field(fmt.Sprintf("slots.%d.seats.node2.state", slot), "slots"); got != string(want) {
			t.Errorf("node2 lists its token as %q, want %q", got, want)
		}
	}
	activate := func() string {
		return first.must(first.Code+"\n", "slots", "activate", demoCA, "--node", "node1,node2")
	}

	wantState(model.Down)
	activate()
	wantState(model.Active)
	if out := activate(); !strings.Contains(out, "already active") {
		t.Errorf("a second activation prints %s", out)
	}

	second.must("", "slots", "deactivate", demoCA, "--yes", "--backup=false")
	wantState(model.Down)
	activate()
	wantState(model.Active)

	late.start()
	late.activate(demoCA)
	late.wait("the audit log has the acts of node2", func() bool {
		out, _ := late.keyferry("", "audit", "list", "--action", "slot.deactivate")
		return strings.Contains(out, "node2")
	})
}

// peerPort is the port that the recorded cluster has for a node. hsmtest.Ports gives it to no other test.
func (r release) peerPort(node int) int { return 31500 + 10*int(r) + demoNodes + node }

// storedState returns the state of a node whose daemon does not run.
func storedState(t *testing.T, home string) *state.State {
	t.Helper()
	c, err := cluster.Open(cluster.Config{Dir: filepath.Join(home, "data", "cluster")})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	return c.State()
}

// allAgree reports whether three nodes answer with the same hash for the same entry.
func (n *releasedNode) allAgree() bool {
	out, err := n.keyferry("", "cluster", "compare", "-o", "json")
	answer := exchange{Body: []byte(out)}
	if err != nil || answer.get("agree") != "true" {
		return false
	}

	return answer.get("nodes.1.hash") == answer.get("nodes.0.hash") && answer.get("nodes.2.hash") == answer.get("nodes.0.hash")
}

func checkUpgraded(t *testing.T, name string, s *state.State, facts stoppedCluster) {
	t.Helper()
	if _, added := s.Accounts["bert"]; !added || s.Protocol() != model.Protocol {
		t.Errorf("%s speaks protocol %d; it has the new account: %t", name, s.Protocol(), added)
	}

	before := s.AuditBase
	for _, e := range s.Audit {
		if e.Hash != e.Chained(before) {
			t.Fatalf("on %s, audit entry %d does not follow the one before", name, e.Seq)
		}
		before = e.Hash
	}

	for other, stopped := range facts.Stopped {
		if !slices.ContainsFunc(s.Audit, func(e model.Entry) bool { return e.Hash == stopped.Audit }) {
			t.Errorf("the audit log of %s lacks the entry at which %s has stopped", name, other)
		}
	}
}
