package situation

import (
	"testing"

	"github.com/keyferry/keyferry/cluster"
)

// TestLostMasterKey: the status page says it when no HSM can open keys in escrow any more.
func TestLostMasterKey(t *testing.T) {
	v := &Situation{State: &cluster.State{Keys: map[string]map[string]cluster.Inventory{}}}
	v.State.Escrow = cluster.Escrow{Masters: map[string]cluster.MasterKey{"m": {Slot: "Slot01", Label: "escrow-2026"}, "idle": {Slot: "Slot01"}}, Keys: map[string]cluster.Escrowed{"k": {Master: "m"}}}
	list := v.escrowProblems()
	if len(list) != 1 || list[0].Severity != Bad || list[0].Text != "No HSM has the master escrow key escrow-2026 any more, so 1 key in escrow cannot be recovered." {
		t.Errorf("%+v", list)
	}
	v.State.Keys["Slot01"] = map[string]cluster.Inventory{"node1": {Keys: map[string]cluster.Held{"m": {Fingerprint: "m"}}}}
	if list := v.escrowProblems(); len(list) > 0 {
		t.Errorf("with the key there: %+v", list)
	}
}
