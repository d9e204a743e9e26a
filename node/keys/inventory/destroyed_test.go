package inventory

import (
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
)

// A scan has listed a key, and is still running when the key is destroyed. The next scan must nevertheless report the key as gone.
func TestDestroyedDuringAScan(t *testing.T) {
	k := &Keys{scans: map[string]*slotScan{}, history: newScanHistory()}
	running := k.scanOf("ca")
	running.scanMu.Lock()

	var noting sync.WaitGroup
	noting.Go(func() { k.noteDestroyed("ca", map[string]hsm.Changed{"ab": {}}) })
	time.Sleep(20 * time.Millisecond) // so that a note that does not wait comes first

	k.history.removed("ca", nil, func(string) bool { return true }, time.Now())
	running.scanMu.Unlock()
	noting.Wait()

	gone, _ := k.history.removed("ca", []string{"ab"}, func(string) bool { return false }, time.Now())
	if len(gone) != 1 {
		t.Errorf("the next scan reports %q as gone", gone)
	}
}
