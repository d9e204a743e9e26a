package node

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/recovery"
)

// TestRecovery: of three nodes two are gone for good. The third is forced to rule, with its slots and keys, and gets another owner. The old majority,
// when it comes back after all, is told that it was left behind, and can join anew; so can a new machine.
func TestRecovery(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	one, two, three := members[1], members[0], members[2] // node1 has founded the cluster, and holds the owner key
	newSlot(t, members, "payments", model.Generated)
	only := ecKey("only-there")
	only.Extractable = false // so it does not travel
	newKey(t, three, "payments", only)
	nodetest.Eventually(t, "node2 knows of the key", func() bool { return one.State().Keys["payments"]["node3"].List().Len() == 1 })
	if _, err := one.Recovery.Force(console.Actor, "FORCE NODE2 TO RULE WITHOUT NODE1 AND NODE3", false); !acts.IsRefusal(err) ||
		!strings.Contains(err.Error(), "has its majority") {
		t.Errorf("with a majority: %v", err)
	}
	for _, m := range []*Member{two, three} {
		m.node.Close()
	}
	forced(t, one)
	again := []*Member{reopened(t, two), reopened(t, three)} // both at once, which would be a majority
	for _, m := range again {
		nodetest.Eventually(t, m.Name()+" knows that it was left behind", func() bool { return m.Left() != nil })
		if err := m.StillMember(); !acts.IsRefusal(err) || !strings.Contains(err.Error(), "left behind") || m.Left().Node != "node2" {
			t.Errorf("%s: %v", m.Name(), err)
		}
		nodetest.Eventually(t, m.Name()+" has no majority", func() bool { return !m.Cluster.Status().Quorum })
		m.standing.check(t.Context())
		if m.Left() == nil {
			t.Errorf("%s forgets that it was left behind", m.Name())
		}
	}
	stays(t, one, again)
	last := again[1]
	if err := one.Leave(); !acts.IsRefusal(err) {
		t.Errorf("a member leaves: %v", err)
	}
	if err := last.Leave(); err != nil {
		t.Fatal(err)
	}
	last.node.Close()
	last = joinAnew(t, one, open(t, last.node.cfg)) // with the key that only its HSM has
	waitFor(t, one, "only-there", "node3", coverage.Present)
	if !isOpenHere(t, last, "payments") {
		t.Error("the slot of node3 is closed")
	}
	again[0].node.Close()
	fresh := joinAnew(t, one, open(t, testConfig(t, t.TempDir(), "node1")))
	nodetest.Eventually(t, "all three vote", func() bool { return len(one.Cluster.Status().Voters) == 3 && len(fresh.Cluster.Status().Voters) == 3 })
	backWithExpired(t, one, last)
	replaceDead(t, one, fresh)
}

// forced has the only node that is left rule.
func forced(t *testing.T, one *Member) {
	t.Helper()
	var v recovery.Remains
	nodetest.Eventually(t, "node2 can be forced", func() (ok bool) {
		var err error
		if v, err = one.Recovery.Remains(console.Actor); err != nil {
			t.Fatal(err)
		}
		return v.Obstacle == ""
	})
	if len(v.Lost) != 1 || v.Lost[0].Nodes[0] != "node3" || v.Needs != 0 || v.Owner || v.Nodes[0].Reach.Index == 0 || v.Nodes[0].Last.IsZero() {
		t.Errorf("what is left: %+v", v)
	}
	if _, err := one.Recovery.Force(console.Actor, strings.ToLower(v.Sentence), false); err != recovery.ErrSentence {
		t.Errorf("another sentence: %v", err)
	}
	f, err := one.Recovery.Force(console.Actor, v.Sentence, false)
	if err != nil || len(f.Left) != 2 {
		t.Fatalf("%+v, %v", f, err)
	}
	nodetest.Eventually(t, "node2 rules", func() bool { return one.Cluster.Status().Quorum })
	if !isOpenHere(t, one, "payments") {
		t.Error("its slot was closed by that")
	}
	newSlot(t, []*Member{one}, "after", model.Generated)
	if err := one.ReplaceOwner(t.Context(), console, nil); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "it holds the key of a new owner", func() bool { return one.Identity.HoldsOwner() && one.State().Cluster.Next == nil })
}

// stays has the nodes that were left behind go on together, which makes two clusters, and then give up after all.
func stays(t *testing.T, one *Member, left []*Member) {
	t.Helper()
	if err := one.Stay(t.Context(), console.Actor); !acts.IsRefusal(err) {
		t.Errorf("the node that rules stays: %v", err)
	}
	for _, m := range left {
		if err := m.Stay(t.Context(), console.Actor); err != nil {
			t.Fatal(err)
		}
	}
	for _, m := range left {
		nodetest.Eventually(t, m.Name()+" has a majority, and knows of the other cluster", func() bool { return m.Cluster.Status().Quorum && m.Apart() != nil })
		if err := m.StillMember(); err != nil {
			t.Errorf("%s: %v", m.Name(), err)
		}
		if one.Peers.Seen(m.Name()).Answers || m.Peers.Seen("node2").Answers {
			t.Errorf("node2 and %s speak to each other", m.Name())
		}
	}
	for _, m := range left {
		m.standing.setRemoved(true, m.Apart())
	}
}

func reopened(t *testing.T, m *Member) *Member {
	t.Helper()
	again, err := open(t, m.node.cfg).Member()
	if err != nil {
		t.Fatal(err)
	}
	return again
}

func joinAnew(t *testing.T, one *Member, fresh *Node) *Member {
	t.Helper()
	inv, err := one.Invite(t.Context(), console, fresh.Name(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	m, err := fresh.Join(t.Context(), inv.Address, inv.Fingerprint, inv.Code)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// backWithExpired has a node come back whose TLS certificate has ended meanwhile: it makes another one by itself.
func backWithExpired(t *testing.T, one, m *Member) {
	t.Helper()
	id := m.Identity
	id.mu.Lock()
	current, pic, pik := id.rec, id.pic, id.pik
	id.mu.Unlock()
	old, err := id.makeLeaf(current, pic, pik, time.Now().AddDate(-3, 0, 0))
	if err != nil {
		t.Fatal(err)
	}
	m.node.Close()
	s, err := store.Open(m.node.cfg.Dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	rec, err := store.Get[identityRecord](s, store.Identity, store.Single)
	if err != nil {
		t.Fatal(err)
	}
	rec.Leaf = old
	if err := s.Put(store.Identity, store.Single, rec); err != nil {
		t.Fatal(err)
	}
	s.Close()
	m = reopened(t, m)
	nodetest.Eventually(t, "it is back with another certificate", func() bool {
		return m.Cluster.Status().Quorum && m.Peers.Seen("node2").Answers && one.Peers.Seen(m.Name()).Answers
	})
}

// replaceDead lets a new machine take the place of one that is broken.
func replaceDead(t *testing.T, one, dead *Member) {
	t.Helper()
	if _, err := one.Replace(t.Context(), console, dead.Name(), time.Hour); !acts.IsRefusal(err) {
		t.Errorf("a node that answers is replaced: %v", err)
	}
	dead.node.Close()
	var inv Invitation
	err := losing(func(caller callers.Caller) (err error) {
		inv, err = one.Replace(t.Context(), caller, dead.Name(), time.Hour)
		return err
	})
	if _, there := one.State().Nodes[dead.Name()]; err != nil || there || inv.Node != dead.Name() || inv.Code == "" {
		t.Errorf("the invitation for its successor: %+v, %v", inv, err)
	}
}

// The snapshot of a forced recovery names one node as the only member. A later node with that name must not continue from there.
func TestSuccessorOfTheOnlyMember(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	one := members[0]
	members[1].node.Close()
	nodetest.Eventually(t, "node1 continues alone", func() bool {
		_, err := one.Recovery.Force(console.Actor, "FORCE NODE1 TO RULE WITHOUT NODE2", false)
		return err == nil
	})
	other := joinAnew(t, one, open(t, testConfig(t, t.TempDir(), "node3")))
	nodetest.Eventually(t, "both vote", func() bool { return len(other.Cluster.Status().Voters) == 2 })
	if _, err := other.Cluster.Apply(t.Context(), &commands.RemoveNode{Node: "node1"}, console); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "node3 is alone", func() bool { s := other.Cluster.Status(); return s.Quorum && len(s.Voters) == 1 })
	one.node.Close()
	if err := other.ReplaceOwner(t.Context(), console, nil); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "the owner is replaced", func() bool { return other.Identity.HoldsOwner() && other.State().Cluster.Next == nil })
	fresh := joinAnew(t, other, open(t, testConfig(t, t.TempDir(), "node1")))
	nodetest.Eventually(t, "both vote", func() bool { return len(other.Cluster.Status().Voters) == 2 && len(fresh.State().Nodes) == 2 })
}
