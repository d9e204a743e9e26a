package worker

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

const (
	spareLife    = 10 * time.Second // of unused sessions beyond hsm.SignSessions
	reducedLife  = time.Minute      // of a limit that follows from a refusal: other programs may have had the sessions
	refusalPause = 50 * time.Millisecond
	refusalTries = 20
)

// A sessionPool holds the sessions of a token that are reused, for signatures and lanes. Whoever has one waits for no lock of the worker, so
// it is safe to wait for one under any lock.
type sessionPool struct {
	maxIdle int // idle sessions
	limit   int // of the device's sessions; 0 if it states no limit

	mu           sync.Mutex
	idle         []idleSession // the oldest first
	open         int           // idle or in use
	users        int           // that have a session, or may open one
	waiting      []chan struct{}
	reducedLimit int // replaces share after a refusal; 0 if there was none
	refused      time.Time
}

type idleSession struct {
	handle pkcs11.SessionHandle
	since  time.Time
}

// sessionLimit returns half of the sessions that a network HSM allows, or 0 for no limit. The rest is for other operations and programs.
func (w *worker) sessionLimit(slot uint) int {
	if !w.profile.Networked {
		return 0
	}
	info, _ := w.tokenInfo(slot) // a refusal shows the limit too
	const none = ^uint(0)        // CK_UNAVAILABLE_INFORMATION
	limit := min(cmp.Or(info.MaxSessionCount, none), cmp.Or(info.MaxRwSessionCount, none))
	if limit/2 > uint(w.profile.Sessions()) {
		return 0
	}
	return max(1, int(limit/2))
}

// allows reports whether the pool may have n sessions. The caller holds mu.
func (p *sessionPool) allows(n int) bool {
	limit := cmp.Or(p.reducedLimit, p.limit)
	return limit == 0 || n <= limit
}

// enter waits until the caller may use a session, and returns an idle one if there is any. Callers take turns, and then call leave.
func (p *sessionPool) enter(reuse bool) (s pkcs11.SessionHandle, reused bool) {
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
		s, reused, p.idle = p.idle[last].handle, true, p.idle[:last]
	}
	return s, reused
}

func (p *sessionPool) leave() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.users--; len(p.waiting) > 0 && p.allows(p.users+1); p.users++ {
		close(p.waiting[0])
		p.waiting = p.waiting[1:]
	}
}

func (p *sessionPool) opened() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.open++
}

// put reports whether the pool keeps a session. Otherwise the caller closes it.
func (p *sessionPool) put(s pkcs11.SessionHandle, works bool) bool {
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
func (p *sessionPool) remove(n int) []idleSession {
	removed := slices.Clone(p.idle[:n])
	p.idle, p.open = slices.Delete(p.idle, 0, n), p.open-n
	return removed
}

// expire returns the sessions that are no longer needed, and ends an old reduction.
func (p *sessionPool) expire() []idleSession {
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

// reduce gives up a third of the sessions, and returns the idle ones. helps reports whether the pool may be the cause of a refusal.
func (p *sessionPool) reduce() (idle []idleSession, helps bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	recently := time.Since(p.refused) < refusalPause // many callers are refused at once
	if helps = recently || p.open+p.users > 0; p.open > 0 && !recently {
		p.reducedLimit, p.refused = max(1, p.open*2/3), time.Now()
	}
	return p.remove(len(p.idle)), helps
}

// end returns the idle sessions, and keeps no more.
func (p *sessionPool) end() []idleSession {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.maxIdle = 0
	return p.remove(len(p.idle))
}

// borrow returns a session of the token's pool, for giveBack. One that was kept may have ended since. The caller holds a lock.
func (w *worker) borrow(t *openToken, reuse bool) (s pkcs11.SessionHandle, reused bool, err error) {
	err = w.retryOnSessionLimit(func() (err error) {
		if s, reused = t.pool.enter(reuse); reused {
			return nil
		}
		if s, err = w.lib.OpenSession(t.slot, readWrite); err != nil {
			t.pool.leave()
			return err
		}
		if t.pool.opened(); !w.loggedIn(s) {
			w.giveBack(t, s, false)
			return loggedOut(w.lib.serialOf(t.slot))
		}
		return nil
	})
	return s, reused, err
}

func (w *worker) giveBack(t *openToken, s pkcs11.SessionHandle, works bool) {
	if !t.pool.put(s, works) {
		w.lib.CloseSession(s)
	}
	t.pool.leave()
}

func (w *worker) closeIdle(sessions []idleSession) {
	for _, s := range sessions {
		w.lib.CloseSession(s.handle)
	}
}

// retryOnSessionLimit calls open again while the device has no session left and the pools can free some. The caller holds a lock.
func (w *worker) retryOnSessionLimit(open func() error) error {
	for try := 1; ; try++ {
		err := open()
		if err == nil || !returned(err, pkcs11.CKR_SESSION_COUNT) || try == refusalTries {
			return err
		}
		again := false
		for _, t := range w.openTokens() { // the limit may be for all of them
			idle, helps := t.pool.reduce()
			w.closeIdle(idle)
			again = again || helps
		}
		if !again {
			return err
		}
		time.Sleep(refusalPause)
	}
}

func (w *worker) openTokens() []*openToken {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Collect(maps.Values(w.open))
}
