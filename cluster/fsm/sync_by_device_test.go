package fsm

import "testing"

// Where HSMs copy keys themselves, no package is recorded. Keys from a backup still come to the node that restores them.
func TestCopiedByDevice(t *testing.T) {
	s := guardedSlot(t, Generated)
	device := &SetSync{Slot: "rootca", Sync: SyncPolicy{Mode: ByDevice}}
	s = play(t, s, step{"node3", anna, &PutSeat{Slot: "rootca", Seat: testSeat("300")}}, step{"node1", anna, device})
	for _, auto := range []bool{true, false} {
		_, err := try(t, s, step{"node1", daemon1, &RecordPackage{Package: rootPackage(auto)}})
		wantCode(t, err, Conflict)
	}

	restored := rootPackage(false)
	restored.Receivers = []string{"node1"}
	restored.Backup = &FromBackup{ID: "b1", Node: "node1", Made: epoch}
	play(t, s, step{"node1", anna, &RecordPackage{Package: restored}})
	if err := CheckSync(SyncPolicy{Mode: ByDevice, Seal: true}); err == nil {
		t.Error("keys would be sealed that nobody carries")
	}
}
