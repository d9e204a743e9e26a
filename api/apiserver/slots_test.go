package apiserver

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestWithoutShares(t *testing.T) {
	state := []model.Split{{Threshold: 2, Shares: []model.Share{{Account: "anna", Sealed: []byte("sealed"), Check: "check"}}}}
	shown := withoutShares(state)[0]
	if share := shown.Shares[0]; shown.Threshold != 2 || share.Account != "anna" || share.Sealed != nil || share.Check != "" {
		t.Errorf("shown: %+v", shown)
	}
	if state[0].Shares[0].Sealed == nil {
		t.Error("the replicated state was changed")
	}
}

func TestOfflineNodes(t *testing.T) {
	s := &state.State{Nodes: map[string]model.Node{"node1": {}, "node2": {}, "node3": {}}}
	if got := offlineNodes(s, "node1", func(node string) bool { return node == "node2" }); !slices.Equal(got, []string{"node3"}) {
		t.Errorf("offline: %v", got)
	}
}
