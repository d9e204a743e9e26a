package worker

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/miekg/pkcs11"
)

// A network HSM spends most of a call on the way. So work on many objects runs in several sessions at once, its lanes.

// A parallelStep does one part of such work with the worker and session that it is given. If it returns false in a lane, it is repeated
// alone, in the caller's session. The device may have ended a kept session, or have no room for several temporary keys.
type parallelStep func(w *worker, s pkcs11.SessionHandle, i int) (ok bool)

const (
	// minParallelSteps is the least number of steps that is worth more sessions.
	minParallelSteps = 6
	// objectsPerLock is the number of objects read under one lock, which takes about 10 ms in SoftHSM. Writers wait, and readers behind them.
	objectsPerLock = 256
	// progressPause is the time between reports of progress.
	progressPause = 250 * time.Millisecond
)

// forEachParallel runs n steps, in lanes if the token has them; t is nil if it is not open. The caller holds no lock for reading or writing.
func (w *worker) forEachParallel(t *openToken, s pkcs11.SessionHandle, n int, do parallelStep) {
	done, advance := make([]bool, n), w.progressReporter()
	if w.profile.Networked && t != nil && n >= minParallelSteps {
		var taken atomic.Int64
		left := func() bool { return int(taken.Load()) < n }
		next := func(s pkcs11.SessionHandle) bool {
			i := int(taken.Add(1)) - 1
			if i < n {
				done[i] = do(w.alreadyLocked(), s, i)
			}
			return i >= n || done[i]
		}
		var others sync.WaitGroup
		for range min(n, w.profile.Lanes()) - 1 {
			others.Go(func() {
				for left() && w.inPooledSession(t, next) {
				}
			})
		}
		for ; left(); advance() {
			w.lock.RLock()
			next(s)
			w.lock.RUnlock()
		}
		others.Wait()
	}
	for i := range n {
		if !done[i] {
			do(w, s, i)
			advance()
		}
	}
}

// inPooledSession runs f in a session of the pool, and reports whether there was one. Signatures and writers get their turn after each call.
func (w *worker) inPooledSession(t *openToken, f func(pkcs11.SessionHandle) bool) bool {
	w.lock.RLock()
	defer w.lock.RUnlock()
	s, _, err := w.borrow(t, true)
	if err == nil {
		w.giveBack(t, s, f(s) && len(w.lib.temporaryIn(s)) == 0)
	}
	return err == nil
}

// readEach is spread for steps that only read. It holds the lock for them.
func (w *worker) readEach(t *openToken, s pkcs11.SessionHandle, n int, read func(s pkcs11.SessionHandle, i int) bool) {
	size := w.readsPerLock()
	w.forEachParallel(t, s, (n+size-1)/size, func(w *worker, s pkcs11.SessionHandle, part int) bool {
		w.lock.RLock()
		defer w.lock.RUnlock()
		ok := true
		for i := part * size; i < min(n, (part+1)*size); i++ {
			ok = read(s, i) && ok
		}
		return ok
	})
}

// readsPerLock returns how many objects are read under one lock.
func (w *worker) readsPerLock() int {
	if w.mayBeLargeHSM() {
		return 1
	}
	return objectsPerLock
}

// progressReporter returns a function to call after each part of some work. It reports progress if that takes long.
func (w *worker) progressReporter() (advance func()) {
	last := time.Now()
	return func() {
		if w.progress != nil && time.Since(last) > progressPause {
			w.progress()
			last = time.Now()
		}
	}
}
