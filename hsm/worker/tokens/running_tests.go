// This file has what the running self-tests, rechecks and tests of key domains share.

package tokens

import (
	"sync"
	"sync/atomic"

	"github.com/keyferry/keyferry/hsm/worker/p11"
)

// RunningTests is what the tests of a worker have in common.
type RunningTests struct {
	Turn   sync.Mutex // held by a test on a network HSM, so that the lanes of another cannot make its steps fail
	Counts sync.Map   // *StepCount by the serial of the token

	// Lanes is held while lanes run, and by transfer.ProveDomain. Its attempts pass when calls fail, as they would on a device that lanes have
	// filled. Take it after Turn, and before all other locks.
	Lanes sync.Mutex
}

// A StepCount is the progress of a test. total assumes that all steps pass: a failure can add or save some.
type StepCount struct{ Done, Total atomic.Int64 }

// ExtendDeadlines tells the daemon that a network HSM is still working. Over a slow network, tests take longer than the deadlines of
// their own operation and of those that wait for them.
func (w *Worker) ExtendDeadlines() {
	if w.Profile.Networked && w.Progress != nil {
		w.Progress()
	}
}

// Exclusive returns a worker whose writes exclude all other calls, even if w is that of a lane.
func (w *Worker) Exclusive() *Worker {
	if !w.SharesLock {
		return w
	}
	exclusive := *w
	exclusive.SharesLock = false
	return &exclusive
}

// WriterOf returns the worker with which a call stores an object on the token. Until the module has shown how it stores such objects,
// that excludes all other calls, even in a lane: a listing could take a test key with wrong names for a real one.
func (w *Worker) WriterOf(call string, class uint) *Worker {
	if w.Lib.BehaviorIn(p11.CallKind{Call: call, Class: class, Token: true}).Known {
		return w
	}
	return w.Exclusive()
}
