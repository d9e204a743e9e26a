package review

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestDestructionIsFinal(t *testing.T) {
	r := dryRun(t, healthy(2), destroy(firstKey))
	checkSays(t, r, Final, "Key key-0001", "destroyed on every node")
	checkSays(t, r, Keys, "Slot Slot01", "Loses the copies of 1 key (key-0001) on node1, node2.")
}

func TestStolenNodeCannotComeBack(t *testing.T) {
	s := healthy(3)
	checkSays(t, dryRun(t, s, &commands.RemoveNode{Node: "node3"}), Final, "Node node3", "needs a new invitation")
	checkSays(t, dryRun(t, s, &commands.RemoveNode{Node: "node3", Stolen: true}), Final, "Node node3", "can never join again")
}

func TestOwnerKeyLeavesWithANode(t *testing.T) {
	for _, c := range []struct {
		name  string
		peers fakePeers
		want  string
	}{
		{"only it has the key", fakePeers{owners: []string{"node3"}}, "Only node3 has it"},
		{"another node has it too", fakePeers{owners: []string{"node2", "node3"}}, ""},
		{"no node has it", fakePeers{}, ""},
		{"it cannot be asked", fakePeers{offline: []string{"node3"}}, "so node3 may"},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := gateOf(healthy(3))
			g.Peers = c.peers
			checkSays(t, dryRunAt(t, g, &commands.RemoveNode{Node: "node3"}, console), Final, "Owner key", c.want)
		})
	}
}

func TestRemovalThatEndangersTheMajority(t *testing.T) {
	for _, c := range []struct {
		name    string
		nodes   int
		offline []string
		want    string
	}{
		{"all answer", 3, nil, ""},
		{"the removed node is offline", 3, []string{"node3"}, ""},
		{"one of the two others is offline", 3, []string{"node2"}, "may lose its majority, because these nodes are offline: node2."},
		{"one of the three others is offline", 4, []string{"node2"}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := gateOf(healthy(c.nodes))
			g.Peers = fakePeers{offline: c.offline}
			checkWarns(t, dryRunAt(t, g, &commands.RemoveNode{Node: "node3"}, console), c.want)
		})
	}
}

// Each setting is listed when it is switched on, and neither while it stays on nor when it is switched off.
func TestSettingsThatAreListed(t *testing.T) {
	off := withClient(healthy(1), nil)
	for _, c := range []struct {
		on            *state.State
		kind          Kind
		subject, want string
	}{
		{withSlot(off, func(s *model.Slot) { s.Sync.Deletions = 60 }), Keys, "Slot Slot01", "will be destroyed on all"},
		{withSlot(off, func(s *model.Slot) { s.Isolated = true }), Programs, "Slot Slot01", "only with a role that names it"},
		{withMode(off, model.Manual), Next, "Slot Slot01", "Stays closed after each restart of node1"},
		{changed(off, func(s *state.State) { s.Backup.Cards.Need = 2 }), Final, "Backups need smart cards", "The recovery code alone never again"},
	} {
		t.Run(c.want, func(t *testing.T) {
			checkSays(t, compare(off, c.on), c.kind, c.subject, c.want)
			checkSays(t, compare(c.on, c.on), c.kind, c.subject, "")
			checkSays(t, compare(c.on, off), c.kind, c.subject, "")
		})
	}
}

func TestNodesThatARequestLeavesOut(t *testing.T) {
	for _, c := range []struct {
		name            string
		others, offline []string
		want            string
	}{
		{"only this node", nil, nil, "Nothing changes on node2, node3."},
		{"all nodes", []string{"node2", "node3"}, nil, ""},
		{"one of them is offline", []string{"node2", "node3"}, []string{"node3"}, "Nothing changes on node3."},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := gateOf(healthy(3))
			g.Others = c.others
			g.Peers = fakePeers{offline: c.offline}
			checkSays(t, dryRunAt(t, g, setMode(model.Manual), console), Next, "Other nodes", c.want)
		})
	}
}
