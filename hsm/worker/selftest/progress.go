// This file keeps track of the running self-tests and rechecks, so that the daemon can show their progress and stop them.

package selftest

import (
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/keyferry/keyferry/internal/progress"
)

// beginTest returns a new test of a token, and the function that ends it.
func beginTest(w *tokens.Worker, a hsm.TestArgs) (t *selfTest, end func()) {
	t = &selfTest{w: w, serial: a.Serial, fatal: a.Fatal, stops: w.TestStops.Load(), count: new(tokens.StepCount),
		transports: &transportKeys{byScheme: map[string]transportKey{}}, ahead: &passedSteps{keys: map[stepID]plainKey{}}}
	if w.Profile.Networked {
		w.Tests.Turn.Lock()
	}
	w.Tests.Counts.Store(a.Serial, t.count)

	return t, func() {
		w.Tests.Counts.CompareAndDelete(a.Serial, t.count)
		if w.Profile.Networked {
			w.Tests.Turn.Unlock()
		}
	}
}

// Progress returns the progress of the test that runs on a token, or zero.
func Progress(w *tokens.Worker, a hsm.TokenArgs) (progress.Report, error) {
	found, _ := w.Tests.Counts.Load(a.Serial)
	count, running := found.(*tokens.StepCount)
	if !running {
		return progress.Report{}, nil
	}
	total := int(count.Total.Load())
	return progress.Report{Done: min(int(count.Done.Load()), total), Total: total}, nil
}

func Stop(w *tokens.Worker, _ hsm.Empty) (hsm.Empty, error) {
	w.TestStops.Add(1)
	return hsm.Empty{}, nil
}

// checkStop returns an error once the daemon has asked the tests to stop. A restart of the module waits for that, so long steps
// also call it between their parts.
func (t *selfTest) checkStop() error {
	if t.w.TestStops.Load() != t.stops {
		t.aborted = &hsm.Error{Code: hsm.Stale}
		return t.aborted
	}
	return nil
}
