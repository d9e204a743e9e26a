package fsm

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// Where HSMs copy keys themselves, no package is recorded. Keys from a backup still come to the node that restores them.
func TestCopiedByDevice(t *testing.T) {
	s := guardedSlot(t, model.Generated)
	device := &commands.SetSync{Slot: "rootca", Sync: model.SyncPolicy{Mode: model.ByDevice}}
	s = play(t, s, step{"node3", anna, &commands.PutSeat{Slot: "rootca", Seat: testSeat("300")}}, step{"node1", anna, device})
	for _, auto := range []bool{true, false} {
		_, err := try(t, s, step{"node1", daemon1, &commands.RecordPackage{Package: rootPackage(auto)}})
		wantCode(t, err, model.Conflict)
	}

	restored := rootPackage(false)
	restored.Receivers = []string{"node1"}
	restored.Backup = &model.FromBackup{ID: "b1", Node: "node1", Made: epoch}
	play(t, s, step{"node1", anna, &commands.RecordPackage{Package: restored}})
	if err := model.CheckSync(model.SyncPolicy{Mode: model.ByDevice, Seal: true}); err == nil {
		t.Error("keys would be sealed that nobody carries")
	}
}
