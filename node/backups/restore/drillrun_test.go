package restore

import (
	"testing"

	"github.com/keyferry/keyferry/hsm"
)

// A failure of the node must not discredit the backups of a key.
func TestWhatFailsAKey(t *testing.T) {
	for e, fails := range map[hsm.Error]bool{
		{Code: hsm.Internal, Detail: "writing the journal of new objects: no space left on device"}: false,

		{Code: hsm.Device, RV: 0x31}:      false,
		{Code: hsm.BadWrapped, RV: 0x110}: true,
		{Code: hsm.NotProved}:             true,
		{Code: hsm.Unsupported}:           true,
	} {
		if passing(&e) == fails {
			t.Errorf("%v: want that it fails the key: %t", &e, fails)
		}
	}
}
