package apiserver

import (
	"testing"

	"github.com/keyferry/keyferry/internal/cluster/fsm"
)

func TestWithoutShares(t *testing.T) {
	state := []fsm.Split{{Threshold: 2, Shares: []fsm.Share{{Account: "anna", Sealed: []byte("sealed"), Check: "check"}}}}
	shown := withoutShares(state)[0]
	if share := shown.Shares[0]; shown.Threshold != 2 || share.Account != "anna" || share.Sealed != nil || share.Check != "" {
		t.Errorf("shown: %+v", shown)
	}
	if state[0].Shares[0].Sealed == nil {
		t.Error("the replicated state was changed")
	}
}
