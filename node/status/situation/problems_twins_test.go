package situation

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/members/peers"
)

// A member at whose address another cluster answers is not called offline, and forcing is not suggested.
func TestDisplacedNodeIsNotOffline(t *testing.T) {
	v := &Situation{Node: "node2", Status: cluster.Status{Voters: []string{"node1", "node2"}},
		State: &state.State{Nodes: map[string]model.Node{"node1": {}, "node2": {}}}, Seen: map[string]acts.Seen{"node2": {Answers: true}},
		Twins: []peers.Twin{{Node: "node1", Address: "192.0.2.1:7443", Member: "node1"}}}
	list := slices.Concat(v.Obstacles(), v.quorumProblems(), v.nodeProblems())
	if len(list) != 2 || list[0].Kind != nodeDisplaced.Code || list[1].Kind != noMajority.Code || strings.Contains(list[1].Remedy, "forced") {
		t.Errorf("%+v", list)
	}
}

// A node whose data directory is moved aside loses the codes of its generated slots. The repair keeps them.
func TestTwinsAreToldToRepair(t *testing.T) {
	v := &Situation{Node: "node2", Twins: []peers.Twin{{Node: "node1", Member: "node1"}, {Node: "node3"}}}
	list := v.twinProblems()
	if len(list) != 2 {
		t.Fatalf("%+v", list)
	}
	for _, p := range list {
		if !strings.Contains(p.Remedy, "keyferry repair --two-clusters") {
			t.Errorf("%s: %s", p.Kind, p.Remedy)
		}
	}
}

func TestForeignBackupNamesFileAndNode(t *testing.T) {
	foreign := backups.ForeignBackup{Name: "keyferry-x.tar", Point: model.BackupPoint{Node: "spare"}}
	v := &Situation{Node: "node1", ForeignBackups: map[string][]backups.ForeignBackup{"nas": {foreign}}}
	list := v.strangerProblems()
	if len(list) != 1 || list[0].Subject != "nas" || !strings.Contains(list[0].Text, "keyferry-x.tar") || !strings.Contains(list[0].Text, "spare") {
		t.Errorf("%+v", list)
	}
}
