package node

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/nodetest"
)

// The leader writes a command in the name of another node. That node tells everybody.
func TestForgedCommand(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 2)
	leader := m[0]
	other := m[1]
	if m[0].Cluster.Status().Leader != m[0].Name() {
		leader = m[1]
		other = m[0]
	}

	data, err := json.Marshal(&commands.SetRotation{Slot: "payments"})
	if err != nil {
		t.Fatal(err)
	}

	leader.Cluster.(*cluster.Cluster).Answer(t.Context(), other.Name(), cluster.Request{Kind: "slot.rotation", Actor: console.Actor, Data: data})
	nodetest.Eventually(t, "the trail has the alarm of "+other.Name(), func() bool {
		return slices.ContainsFunc(leader.State().Audit, func(e model.Entry) bool {
			return e.Act == model.NoteForged && e.Node == other.Name() && e.Alert == model.AlertForged
		})
	})

	for _, e := range leader.State().Audit {
		if e.Act == model.NoteForged && e.Node == leader.Name() {
			t.Errorf("an alarm about what was sent: %s", e.Detail)
		}
	}
}
