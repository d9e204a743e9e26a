package node

import (
	"fmt"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/nodetest"
)

// TestSettle waits for nothing else between a new key and the reports of its copies.
func TestSettle(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	newSlot(t, members, "demo", model.Generated)
	travellers(t, members[0], "demo", model.SyncPolicy{Mode: model.Automatic})

	for i, source := range members {
		newKey(t, source, "demo", hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte{byte(i + 1)}, Label: fmt.Sprint("key", i), Extractable: true})
		if err := source.Keys.Look(t.Context(), "demo"); err != nil {
			t.Fatal(err)
		}
		nodetest.Settle(t, members...)
		for _, m := range members {
			if got := source.State().Keys["demo"][m.Name()].List().Len(); got != i+1 {
				t.Fatalf("%s has reported %d keys, want %d", m.Name(), got, i+1)
			}
		}
	}
}
