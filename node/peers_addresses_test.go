package node

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/nodetest"
)

// movedTo opens a closed node at another address.
func movedTo(t *testing.T, m *Member, address string) *Member {
	t.Helper()
	cfg := m.node.cfg
	cfg.PeerListen = address
	cfg.PeerAddress = address
	moved, err := open(t, cfg).Member()
	if err != nil {
		t.Fatal(err)
	}
	return moved
}

func awaitRecorded(t *testing.T, members []*Member) {
	t.Helper()
	awaitWhole(t, members)
	for _, m := range members {
		nodetest.Eventually(t, "the address of "+m.Name()+" is recorded", func() bool { return m.Peers.NewAddress() == "" })
	}
}

func TestNodesMove(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	stopAll(members[2])
	members[2] = movedTo(t, members[2], freeAddress(t))
	awaitRecorded(t, members)

	stopAll(members...)
	addresses := []string{freeAddress(t), members[2].node.cfg.PeerAddress, members[1].node.cfg.PeerAddress} // two exchange theirs
	for i, m := range members {
		members[i] = movedTo(t, m, addresses[i])
	}

	one := members[0]
	if v, err := one.Recovery.Remains(console.Actor); err != nil || !strings.Contains(v.Doubt, "nodes locate") {
		t.Errorf("before it is forced to continue: %+v, %v", v, err)
	}

	for _, c := range [][3]string{
		{"node2", addresses[2], `the other side is node "node3"`}, {"node2", freeAddress(t), "refused"}, {"node2", "192.0.2.2", "host:port"},
		{"node1", addresses[0], "is this node"}, {"node9", addresses[1], "no node"},
	} {
		if err := one.Peers.Locate(t.Context(), console, c[0], c[1]); err == nil || !strings.Contains(err.Error(), c[2]) {
			t.Errorf("%s at %s: %v", c[0], c[1], err)
		}
	}

	for i, m := range members[1:] {
		if err := one.Peers.Locate(t.Context(), console, m.Name(), addresses[1+i]); err != nil {
			t.Fatal(err)
		}
	}
	awaitRecorded(t, members)
}

// A node that listens elsewhere than at its address is like one behind a firewall.
func TestOneDirection(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	one := members[0]
	two := members[1]
	stopAll(two)
	cfg := two.node.cfg
	cfg.PeerListen = freeAddress(t)
	hidden, err := open(t, cfg).Member()
	if err != nil {
		t.Fatal(err)
	}

	nodetest.Eventually(t, "both know the direction", func() bool {
		from := one.Peers.Seen("node2")
		to := hidden.Peers.Seen("node1")
		return from.Obstacle == acts.OneWay && !from.Answers && to.Obstacle == acts.OneWay && to.Answers
	})

	if v, err := one.Recovery.Remains(console.Actor); err != nil || v.Obstacle == "" ||
		!strings.Contains(v.Nodes[1].Cause, "cannot be reached at "+cfg.PeerAddress) {
		t.Errorf("what is left: %+v, %v", v, err)
	}
	stopAll(hidden)
	awaitWhole(t, []*Member{one, reopened(t, two)})
}

// Both nodes have moved, and the one that was told of the other restarts before they have a majority.
func TestLocatedAddressOutlastsRestart(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	stopAll(members...)
	one := movedTo(t, members[0], freeAddress(t))
	address := freeAddress(t)
	two := movedTo(t, members[1], address)
	if err := one.Peers.Locate(t.Context(), console, "node2", address); err != nil {
		t.Fatal(err)
	}

	stopAll(one, two)
	one = reopened(t, one)
	if got, err := one.address("node2"); err != nil || got != address {
		t.Fatalf("after a restart, node2 is looked for at %s, not %s: %v", got, address, err)
	}

	awaitRecorded(t, []*Member{one, reopened(t, two)})
	nodetest.Eventually(t, "the stored address is deleted", func() bool {
		stored := 0
		return one.node.store.EachAddress(func(_, _, _ string) { stored++ }) == nil && stored == 0
	})
}
