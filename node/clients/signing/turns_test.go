package signing

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const maxConcurrentCalls = 8

// TestTurnsAreFair has one client with 100 threads and slow keys, one with 8 threads, and one with a single thread.
func TestTurnsAreFair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all scheduler
		var work sync.WaitGroup
		var running atomic.Int32
		var mu sync.Mutex
		used := map[string]time.Duration{}
		longest := map[string]time.Duration{}
		const lasts, slow, fast = 10 * time.Second, 50 * time.Millisecond, 10 * time.Millisecond
		ctx, cancel := context.WithTimeout(t.Context(), lasts)
		defer cancel()

		program := func(module, client string, threads int, takes time.Duration) {
			for range threads {
				work.Go(func() {
					for began := time.Now(); ctx.Err() == nil && all.acquire(ctx, module, client, maxConcurrentCalls); began = time.Now() {
						mu.Lock()
						used[client], longest[client] = used[client]+takes, max(longest[client], time.Since(began))
						mu.Unlock()
						if module == "shared" && running.Add(1) > maxConcurrentCalls {
							t.Error("too many calls at once")
						}
						time.Sleep(takes)
						if module == "shared" {
							running.Add(-1)
						}
						all.release(module, client)
					}
				})
			}
		}

		program("shared", "many", 100, slow)
		program("shared", "some", 8, fast)
		program("shared", "one", 1, fast)
		program("another", "apart", maxConcurrentCalls, fast)
		work.Wait()
		if many, some := used["many"], used["some"]; many > 2*some || some > 2*many || many+some+used["one"] < maxConcurrentCalls*lasts {
			t.Errorf("the module's time: %v", used)
		}
		if longest["one"] > slow || longest["apart"] > 0 {
			t.Errorf("the longest waits: %v", longest)
		}
		if l := all.modules["shared"]; l.total != 0 || len(l.running)+len(l.waiting) != 0 {
			t.Errorf("left over: %+v", l)
		}
	})
}

func TestTurnsEndWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all scheduler
		for range maxConcurrentCalls {
			all.acquire(t.Context(), "frozen", "first", maxConcurrentCalls)
		}
		if began := time.Now(); all.acquire(t.Context(), "frozen", "second", maxConcurrentCalls) || time.Since(began) != requestTimeout {
			t.Errorf("waited for %v", time.Since(began))
		}
		all.release("frozen", "first")
		if began := time.Now(); !all.acquire(t.Context(), "frozen", "third", maxConcurrentCalls) || time.Since(began) != 0 {
			t.Error("the turn went to a request that no longer waits")
		}
	})
}
