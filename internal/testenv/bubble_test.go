package testenv

import (
	"runtime"
	"sync"
	"testing"
	"time"
)

// Goroutines that read expired timers at the same moment do not crash the race detector.
func TestExpiredTimers(t *testing.T) {
	before := runtime.GOMAXPROCS(0)
	Bubble(t, func(t *testing.T) {
		if n := runtime.GOMAXPROCS(0); Race && n != 1 {
			t.Errorf("the bubble has %d processors", n)
		}

		var all sync.WaitGroup
		for range 8 {
			all.Go(func() {
				for range 2000 {
					timer := time.NewTimer(time.Millisecond)
					time.Sleep(time.Millisecond)
					<-timer.C
				}
			})
		}

		all.Wait()
	})

	if after := runtime.GOMAXPROCS(0); after != before {
		t.Errorf("%d processors are left of %d", after, before)
	}
}
