package situation

import (
	"testing"
	"time"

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

// A copy that has failed is a problem at once, and one that is not verified after a minute.
func TestCopyProblems(t *testing.T) {
	now, held := time.Now(), cluster.Inventory{Keys: map[string]cluster.Held{"m": {Fingerprint: "m"}}}
	for want, c := range map[string]struct {
		age    time.Duration
		checks map[string]cluster.EscrowCheck
	}{
		"": {time.Second, nil},
		"Escrow is not verified for 1 key. To verify the copies, node2 must be online, with slot vault open.": {time.Hour, map[string]cluster.EscrowCheck{"node1": {}}},
		"The copy of the key root in escrow failed its check on node2: it is damaged. Do not rely on it. Add the key to escrow again, on a node that has it.": {
			time.Second, map[string]cluster.EscrowCheck{"node1": {}, "node2": {Problem: "it is damaged"}}},
	} {
		s := &cluster.State{Nodes: map[string]cluster.Node{"node1": {Protocol: cluster.Protocol}}, Keys: map[string]map[string]cluster.Inventory{"vault": {"node1": held, "node2": held}}}
		s.Escrow = cluster.Escrow{Masters: map[string]cluster.MasterKey{"m": {Slot: "vault"}}, Keys: map[string]cluster.Escrowed{
			"k":    {Label: "root", Node: "node1", Master: "m", Time: now.Add(-c.age), Checks: c.checks},
			"good": {Label: "good", Node: "node1", Master: "m", Checks: map[string]cluster.EscrowCheck{"node2": {}}}}}
		got := ""
		for _, p := range (&Situation{State: s, Now: now}).escrowProblems() {
			got += p.Text + " " + p.Remedy
		}
		if got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
