// This file runs work on many objects in several sessions at once. A network HSM spends most of each call on the round trip, so
// that is much faster there. With all other modules, the same functions work through the objects one by one.

package tokens

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// A ParallelStep does item i of the work, with the worker and session that it is given. If it returns false while running in
// parallel, it is repeated afterwards, alone and in the caller's session: the device may have closed a pooled session, or have no
// room for several temporary keys at once.
type ParallelStep func(w *Worker, s pkcs11.SessionHandle, i int) (ok bool)

const (
	// minParallelSteps is the least number of steps that is worth more sessions.
	minParallelSteps = 2
	// objectsPerLock is the number of objects read under one lock, which takes about 10 ms in SoftHSM. Writers wait, and readers behind them.
	objectsPerLock = 256
	// progressPause is the time between reports of progress.
	progressPause = 250 * time.Millisecond
)

// ForEachParallel runs the steps 0 to n-1. On a network HSM it runs them in s and in sessions of the token's pool at once, each
// with Worker.Lock held for reading and with a worker from AlreadyLocked. All other steps, and those that have failed there, run
// in order with w and s. t is nil if nobody is logged in to the token. The caller must not hold Worker.Lock.
func (w *Worker) ForEachParallel(t *OpenToken, s pkcs11.SessionHandle, n int, do ParallelStep) {
	done := make([]bool, n)
	advance := w.progressReporter()
	if w.Profile.Networked && t != nil && n >= minParallelSteps {
		w.RunInSessions(t, s, done, do, advance)
	}

	for i := range n {
		if !done[i] {
			do(w, s, i)
			advance()
		}
	}
}

// RunInSessions is the parallel part of ForEachParallel. It runs each step once, and records its result in done.
func (w *Worker) RunInSessions(t *OpenToken, s pkcs11.SessionHandle, done []bool, do ParallelStep, advance func()) {
	n := len(done)
	var started atomic.Int64
	stepsLeft := func() bool { return int(started.Load()) < n }
	runNext := func(s pkcs11.SessionHandle) (ok bool) {
		i := int(started.Add(1)) - 1
		if i >= n { // another session has taken the last step
			return true
		}
		done[i] = do(w.AlreadyLocked(), s, i)
		return done[i]
	}

	runInPool := func() error {
		for stepsLeft() {
			if !w.inPooledSession(t, runNext) {
				break
			}
		}
		return nil
	}

	var others sync.WaitGroup
	var calls atomic.Int64
	for range min(n, w.Profile.Lanes()) - 1 {
		others.Go(func() {
			effort, _ := spent(runInPool)
			calls.Add(int64(effort.Calls))
		})
	}

	// The caller's session takes part, so all steps run even if the pool has no session to give.
	for stepsLeft() {
		w.Lock.RLock()
		runNext(s)
		w.Lock.RUnlock()
		advance()
	}
	others.Wait()
	p11.AddThreadCalls(calls.Load())
}

// inPooledSession runs f in a session of the pool, and reports whether it got one. It releases the session and the lock after each
// call, so that signatures and writers get their turn. The session is reused only if f succeeds and leaves no temporary object.
func (w *Worker) inPooledSession(t *OpenToken, f func(pkcs11.SessionHandle) bool) bool {
	w.Lock.RLock()
	defer w.Lock.RUnlock()

	s, _, err := w.borrow(t, true)
	if err != nil {
		return false
	}
	succeeded := f(s)
	w.giveBack(t, s, succeeded && len(w.Lib.TemporaryIn(s)) == 0)
	return true
}

// readEach calls read for the items 0 to n-1, with Worker.Lock held for reading, and in parallel where ForEachParallel does that.
// read must not change the token. If it returns false in a parallel run, it is called again.
func (w *Worker) readEach(t *OpenToken, s pkcs11.SessionHandle, n int, read func(s pkcs11.SessionHandle, i int) bool) {
	size := w.readsPerLock()
	w.ForEachParallel(t, s, (n+size-1)/size, func(w *Worker, s pkcs11.SessionHandle, part int) bool {
		w.Lock.RLock()
		defer w.Lock.RUnlock()
		ok := true
		for i := part * size; i < min(n, (part+1)*size); i++ {
			ok = read(s, i) && ok
		}
		return ok
	})
}

// readsPerLock returns how many objects are read before Worker.Lock is released for others.
func (w *Worker) readsPerLock() int {
	if w.mayBeLargeHSM() {
		return 1
	}
	return objectsPerLock
}

// progressReporter returns a function to call after each part of a long operation. From time to time, that tells the daemon that
// the worker is making progress, which extends the operation's deadline.
func (w *Worker) progressReporter() (advance func()) {
	last := time.Now()
	return func() {
		if w.Progress != nil && time.Since(last) > progressPause {
			w.Progress()
			last = time.Now()
		}
	}
}
