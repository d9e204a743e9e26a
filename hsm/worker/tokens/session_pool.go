// This file pools the sessions of a token, for signatures and for parallel work (parallel.go). Other operations have a session of
// their own. A device may limit the number of sessions for all programs together, so the pool takes only a part of them, and
// shrinks for a while after CKR_SESSION_COUNT.

package tokens

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

const (
	spareLife    = 10 * time.Second // how long an idle session stays open, beyond the first hsm.SignSessions
	reducedLife  = time.Minute      // how long reducedLimit applies: other programs may have had the sessions only briefly
	refusalPause = 50 * time.Millisecond
	refusalTries = 20
)

// A SessionPool holds the reusable sessions of a token. A caller that holds one of them waits for no lock of the worker, so it is
// safe to wait for a session under any lock.
type SessionPool struct {
	maxIdle int // the most idle sessions that stay open
	Limit   int // the most sessions of the pool; 0 for no limit

	mu           sync.Mutex
	idle         []idleSession // the oldest first
	open         int           // number of sessions, idle or in use
	users        int           // number of callers that have a session, or may open one
	waiting      []chan struct{}
	reducedLimit int // replaces limit after the device has refused a session; otherwise 0
	refused      time.Time
}

type idleSession struct {
	handle pkcs11.SessionHandle
	since  time.Time
}

// sessionLimit returns half of the sessions that a network HSM allows, or 0 if the pool needs no limit. The rest is for other
// operations and programs.
func (w *Worker) sessionLimit(slot uint) int {
	if !w.Profile.Networked {
		return 0
	}
	info, _ := w.TokenInfo(slot) // after a failure, CKR_SESSION_COUNT will show the limit
	const none = ^uint(0)        // CK_UNAVAILABLE_INFORMATION
	limit := min(cmp.Or(info.MaxSessionCount, none), cmp.Or(info.MaxRwSessionCount, none))
	if limit/2 > uint(w.Profile.Sessions()) {
		return 0
	}
	return max(1, int(limit/2))
}

// allows reports whether the pool may have n sessions. The caller holds mu.
func (p *SessionPool) allows(n int) bool {
	limit := cmp.Or(p.reducedLimit, p.Limit)
	return limit == 0 || n <= limit
}

// enter waits until the caller may use a session; callers are served in order. If reuse is set and a session is idle, it returns
// that. Otherwise the caller opens one. The caller must call leave afterwards.
func (p *SessionPool) enter(reuse bool) (s pkcs11.SessionHandle, reused bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.waiting) == 0 && p.allows(p.users+1) {
		p.users++
	} else {
		turn := make(chan struct{})
		p.waiting = append(p.waiting, turn)
		p.mu.Unlock()
		<-turn
		p.mu.Lock()
	}

	if last := len(p.idle) - 1; last >= 0 && reuse {
		s = p.idle[last].handle
		reused = true
		p.idle = p.idle[:last]
	}
	return s, reused
}

// leave ends what enter has begun, and admits waiting callers.
func (p *SessionPool) leave() {
	p.mu.Lock()
	defer p.mu.Unlock()

	p.users--
	for len(p.waiting) > 0 && p.allows(p.users+1) {
		close(p.waiting[0])
		p.waiting = p.waiting[1:]
		p.users++
	}
}

func (p *SessionPool) opened() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open++
}

// put offers a session back to the pool, and reports whether that keeps it. Otherwise the caller closes it.
func (p *SessionPool) put(s pkcs11.SessionHandle, works bool) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !works || len(p.idle) >= p.maxIdle || !p.allows(p.open) {
		p.open--
		return false
	}
	p.idle = append(p.idle, idleSession{s, time.Now()})
	return true
}

// remove takes the n oldest idle sessions out. The caller holds mu, and closes them.
func (p *SessionPool) remove(n int) []idleSession {
	removed := slices.Clone(p.idle[:n])
	p.idle = slices.Delete(p.idle, 0, n)
	p.open -= n
	return removed
}

// expire removes and returns the sessions that were idle for too long, for the caller to close. It also ends an old reducedLimit.
func (p *SessionPool) expire() []idleSession {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.refused) > reducedLife {
		p.reducedLimit = 0
	}
	n := 0
	for n < len(p.idle)-hsm.SignSessions && time.Since(p.idle[n].since) > spareLife {
		n++
	}
	return p.remove(n)
}

// reduce lowers the limit to two thirds of the open sessions, and returns the idle ones for the caller to close. helps reports
// whether this pool may be why the device has refused a session.
func (p *SessionPool) reduce() (idle []idleSession, helps bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	recently := time.Since(p.refused) < refusalPause // many callers are refused at once, which counts as one refusal
	helps = recently || p.open+p.users > 0
	if p.open > 0 && !recently {
		p.reducedLimit = max(1, p.open*2/3)
		p.refused = time.Now()
	}
	return p.remove(len(p.idle)), helps
}

// end returns the idle sessions for the caller to close. From then on, the pool keeps none.
func (p *SessionPool) end() []idleSession {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.maxIdle = 0
	return p.remove(len(p.idle))
}

// borrow returns a session of the token's pool, which the caller passes to giveBack. The device may have closed a reused one in
// the meantime. The caller holds Worker.Lock or Worker.UseLock.
func (w *Worker) borrow(t *OpenToken, reuse bool) (s pkcs11.SessionHandle, reused bool, err error) {
	err = w.retryOnSessionLimit(func() (err error) {
		if s, reused = t.Pool.enter(reuse); reused {
			return nil
		}
		if s, err = w.Lib.OpenSession(t.Slot, ReadWrite); err != nil {
			t.Pool.leave()
			return err
		}
		t.Pool.opened()
		if !w.loggedIn(s) {
			w.giveBack(t, s, false)
			return loggedOut(w.Lib.SerialOf(t.Slot))
		}
		return nil
	})

	return s, reused, err
}

// giveBack ends the use of a borrowed session. It closes the session if works is false, or if the pool has enough.
func (w *Worker) giveBack(t *OpenToken, s pkcs11.SessionHandle, works bool) {
	if !t.Pool.put(s, works) {
		w.Lib.CloseSession(s)
	}
	t.Pool.leave()
}

func (w *Worker) closeIdle(sessions []idleSession) {
	for _, s := range sessions {
		w.Lib.CloseSession(s.handle)
	}
}

// retryOnSessionLimit calls open, and again while that fails with CKR_SESSION_COUNT and the pools can free sessions. The caller
// holds Worker.Lock or Worker.UseLock.
func (w *Worker) retryOnSessionLimit(open func() error) error {
	for try := 1; ; try++ {
		err := open()
		if err == nil || !p11.Returned(err, pkcs11.CKR_SESSION_COUNT) || try == refusalTries {
			return err
		}

		again := false
		for _, t := range w.openTokens() { // the device's limit may be for all its tokens together
			idle, helps := t.Pool.reduce()
			w.closeIdle(idle)
			again = w.closeSpare(t) || again || helps
		}

		if !again {
			return err
		}
		time.Sleep(refusalPause)
	}
}

func (w *Worker) openTokens() []*OpenToken {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Collect(maps.Values(w.open))
}
