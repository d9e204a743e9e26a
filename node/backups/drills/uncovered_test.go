package drills

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/node/coverage/statetest"
	"github.com/keyferry/keyferry/syncpkg"
)

func TestOlderBackupDoesNotCoverNewerKeys(t *testing.T) {
	now := time.Now()
	s := statetest.New(2, 2, 4, now)
	slot := statetest.Slot(0)
	oldest := statetest.Key(slot, 0, now)
	d := syncpkg.Drill{Keys: []syncpkg.DrilledKey{{Slot: slot, Fingerprint: oldest.Fingerprint, Result: syncpkg.Proved}}}

	if got := Uncovered(d, false, s); len(got) != 7 {
		t.Errorf("a drill of one of eight keys leaves %d uncovered", len(got))
	}
	if got := Uncovered(d, true, s); len(got) != 3 {
		t.Errorf("a drill of one of a slot's four keys leaves %d uncovered", len(got))
	}
}
