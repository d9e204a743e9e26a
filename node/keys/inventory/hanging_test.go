package inventory

import (
	"testing"
	"time"
)

// TestHanging: a look that goes on for long is told of, and one that has just begun is not.
func TestHanging(t *testing.T) {
	k := &Keys{scans: map[string]*slotScan{}}
	k.scanOf("c").begun = time.Now().Add(-scanOverdue - time.Second)
	k.scanOf("d").begun = time.Now()
	if got := k.Hanging(); len(got) != 1 || got[0].Name != "c" || got[0].Why != "its HSM does not answer" {
		t.Errorf("with a look that hangs: %+v", got)
	}
}
