package keysync

import (
	"testing"

	"github.com/keyferry/keyferry/node/base/acts"
)

// TestDiskReserve: a disk without room for the cluster takes no packages, and the refusal says what to do.
func TestDiskReserve(t *testing.T) {
	dir := t.TempDir()
	if err := CheckRoom(dir, 1); err != nil {
		t.Errorf("there is room: %v", err)
	}
	if err := CheckRoom(dir, 1<<62); !acts.IsRefusal(err) {
		t.Errorf("there is none: %v", err)
	}
}
