// This file keeps track of the running self-tests and rechecks, so that the daemon can show their progress and stop them.

package worker

import (
	"sync"
	"sync/atomic"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/progress"
)

// runningTests is what the tests of a worker have in common.
type runningTests struct {
	turn   sync.Mutex // held by a test on a network HSM, so that the lanes of another cannot make its steps fail
	counts sync.Map   // *stepCount by the serial of the token

	// lanes is held while lanes run, and by proveDomain. Its attempts pass when calls fail, as they would on a device that lanes have
	// filled. Take it after turn, and before all other locks.
	lanes sync.Mutex
}

// A stepCount is the progress of a test. total assumes that all steps pass: a failure can add or save some.
type stepCount struct{ done, total atomic.Int64 }

// beginTest returns a new test of a token, and the function that ends it.
func (w *worker) beginTest(serial string) (t *selfTest, end func()) {
	t = &selfTest{w: w, exclusive: w, serial: serial, stops: w.testStops.Load(), count: new(stepCount),
		transports: &transportKeys{byScheme: map[string]transportKey{}}, ahead: &passedSteps{keys: map[stepID]plainKey{}}}
	if w.profile.Networked {
		w.tests.turn.Lock()
	}
	w.tests.counts.Store(serial, t.count)

	return t, func() {
		w.tests.counts.CompareAndDelete(serial, t.count)
		if w.profile.Networked {
			w.tests.turn.Unlock()
		}
	}
}

// testProgress returns the progress of the test that runs on a token, or zero.
func (w *worker) testProgress(a hsm.TokenArgs) (progress.Report, error) {
	found, _ := w.tests.counts.Load(a.Serial)
	count, running := found.(*stepCount)
	if !running {
		return progress.Report{}, nil
	}
	total := int(count.total.Load())
	return progress.Report{Done: min(int(count.done.Load()), total), Total: total}, nil
}

func (w *worker) stopTests(hsm.Empty) (hsm.Empty, error) {
	w.testStops.Add(1)
	return hsm.Empty{}, nil
}

// checkStop returns an error once the daemon has asked the tests to stop. A restart of the module waits for that, so long steps
// also call it between their parts.
func (t *selfTest) checkStop() error {
	if t.w.testStops.Load() != t.stops {
		t.aborted = &hsm.Error{Code: hsm.Stale}
		return t.aborted
	}
	return nil
}

// extendDeadlines tells the daemon that a network HSM is still working. Over a slow network, tests take longer than the deadlines of
// their own operation and of those that wait for them.
func (w *worker) extendDeadlines() {
	if w.profile.Networked && w.progress != nil {
		w.progress()
	}
}
