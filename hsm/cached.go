package hsm

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Some modules read their objects once, and never show what other programs change later. A module runs in a child process, so from time to
// time a second child is started, which reads the objects again. If the two children see different objects, the module's own child is
// restarted. This file decides when to make such a comparison, and catchup.go makes it.

const (
	cachedPause        = 15 * time.Second // between comparisons, for a module that is known to cache
	unknownPause       = 2 * time.Minute  // between comparisons, if it is not known whether the module caches
	databasePause      = time.Second      // between checks of the modification time of a database
	databaseQuiet      = 3 * time.Second  // wait after a write to the database: a child that starts locks it, and the writer would fail
	databaseMaxPause   = 10 * time.Minute // between comparisons while the database is not written to: tpm2-pkcs11 can also keep tokens elsewhere
	comparePauseFactor = 20               // the pause is at least this many times the duration of a comparison
	compareMaxPause    = 30 * time.Minute // the longest pause after failures
)

// cacheState holds the state of the comparisons with a library's cache.
type cacheState struct {
	wake        chan struct{}                // asks followCache for a comparison without the usual pause
	source      atomic.Pointer[objectSource] // nil before the first child
	shown       atomic.Bool                  // a restart has revealed objects, which proves that the module caches
	suspect     atomic.Bool                  // files suggest that the child overlooks objects, until a comparison succeeds
	worked      atomic.Int64                 // when a call last ended that is not among retryableOps, in Unix nanoseconds
	staleReason atomic.Pointer[string]       // why the last comparison or restart failed
	logins      sync.Mutex                   // keeps the second child from trying a code that is being changed, and from a card that is written to

	persistentDiff objectSet // differences that a restart did not end; owned by followCache
	sampled        int       // the number of samples so far, by which tokens take turns; owned by followCache
}

// An objectSource describes the store from which a child has read its objects.
type objectSource struct {
	documented caching   // what the profile says about the module
	database   string    // empty if there is none, or it is not known
	read       time.Time // the last write to it that the child has certainly read
}

// written returns when the database was last written to; zero if that is not known.
func (s *objectSource) written() time.Time {
	info, err := os.Stat(s.database)
	if err != nil {
		return time.Time{}
	}
	return info.ModTime()
}

// learnCache records the source of a new child.
func (m *Module) learnCache(ctx context.Context, l *lease, info Info) {
	m.learnProfile(info)
	if m.Profile().Family == FamilySmartCardHSM && m.lacks.known.Load() == nil { // Lacks would ask a second child, which ends the login
		if r, err := call[ProbeReply](ctx, l, OpProbe, ProbeArgs{}, openDeadline); err == nil {
			m.lacks.known.Store(&r.Missing)
		}
	}

	s := &objectSource{documented: ProfileOf(info).cache}
	if s.documented != neverCaches {
		path, _ := call[BytesReply](ctx, l, OpDatabase, Empty{}, keyDeadline) // without it, the clock decides
		s.database = string(path.Bytes)
	}
	if at := s.written(); at.Before(l.p.began) {
		s.read = at
	}
	m.cache.source.Store(s)
	m.cache.staleReason.Store(nil) // a new child hides nothing
}

// caching returns whether the module caches its objects: by what a restart has shown, or else by its profile.
func (m *Module) caching() caching {
	switch s := m.cache.source.Load(); {
	case m.cache.shown.Load():
		return caches
	case s == nil:
		return mayCache
	default:
		return s.documented
	}
}

// Unnoticed returns why changes by other programs may not be listed now, and what to do, or "" if they are. It does not block.
func (m *Module) Unnoticed() string {
	if why := m.cache.staleReason.Load(); why != nil {
		return *why
	}
	if m.caching() == oneProcess {
		return oneProcessAdvice
	}
	if m.caching() == cachesOnCard && m.Profile().Family != FamilySmartCardHSM {
		return cardAdvice
	}
	return ""
}

const cardAdvice = "The module reads the card once. After another program has changed keys, " + restartAdvice + "."

const oneProcessAdvice = "Only one process may use a token of this module, which overwrites the token when it ends. " +
	"A second program would erase keys. Let programs use the keys through a PKCS#11 client of Keyferry."

const restartAdvice = "deactivate the slot and enter its authentication code again, or restart Keyferry"

// A comparison records what was compared, and when the next one may follow.
type comparison struct {
	source  *objectSource
	open    []string  // addresses of the tokens that were open
	written time.Time // when the database was last written to; zero without a database, and after a failure
	ended   time.Time
	rest    time.Duration // the least pause before the next comparison, unless one is asked for
	failed  bool
}

// due reports whether the comparison next should be made now, given that c was the last one. asked waives the pauses, but not the wait for a
// database that is being written to.
func (c comparison) due(next comparison, s *objectSource, kind caching, asked bool) bool {
	since := time.Since(c.ended)
	switch {
	case kind == neverCaches, kind == oneProcess, kind == cachesOnCard, len(next.open) == 0:
		return false
	case next.written.IsZero() && kind == mayCache: // without a database, only the clock decides
		return asked || since >= max(c.rest, unknownPause)
	case next.written.IsZero():
		return asked || since >= max(c.rest, cachedPause)
	case time.Since(next.written).Abs() < databaseQuiet:
		return false
	// Nothing is new: the child has read the last write, or the last comparison has covered it for the same tokens.
	case next.written.Equal(s.read), next.written.Equal(c.written) && slices.Equal(next.open, c.open):
		return asked || since >= max(c.rest, databaseMaxPause)
	}

	return asked || since >= c.rest
}

// followCache keeps the module's child up to date with changes by other programs, until ctx ends.
func (m *Module) followCache(ctx context.Context) {
	last := comparison{ended: time.Now()}
	for asked, pause := false, databasePause; ; {
		select {
		case <-time.After(pause):
		case <-m.cache.wake:
			asked = true
		case <-ctx.Done():
			return
		}

		s := m.cache.source.Load()
		kind := m.caching()
		if s == nil {
			continue
		}
		if m.Profile().Family == FamilySmartCardHSM {
			m.recordStale(m.followCards(ctx), true)
		}

		suspect := m.cache.suspect.Load()
		if suspect {
			kind = caches
			asked = asked || time.Since(last.ended) >= last.rest
		}

		next := comparison{source: s, open: m.openTokens(), written: s.written()}
		if last.failed && (s != last.source || !slices.Equal(next.open, last.open)) { // the cause may be gone
			last.rest = 0
		}

		pause = cachedPause
		if s.database != "" || suspect {
			pause = databasePause
		}

		asked = asked && len(next.open) > 0
		if !last.due(next, s, kind, asked) {
			continue
		}

		made, err := m.compareCache(ctx, next, last.rest, kind, suspect, asked)
		if err != nil {
			return
		}

		last = made
		asked = false
	}
}

// compareCache makes the comparison next, and returns it with its result and the pause that must follow. lastRest is the pause after the
// previous one, which a failure doubles. The only error is that of ctx.
func (m *Module) compareCache(ctx context.Context, next comparison, lastRest time.Duration, kind caching, suspect, asked bool) (comparison, error) {
	began := time.Now()
	if suspect {
		m.cache.suspect.Store(false) // first, so that a new suspicion is not lost
	}

	var differs bool
	var err error
	var budgetRest time.Duration
	if m.takesSamples(next, asked) {
		differs, budgetRest, err = m.catchUpWithinBudget(ctx, next.open, kind == caches, asked)
	} else {
		differs, err = m.catchUp(ctx, next.open, kind == caches)
	}
	if ctx.Err() != nil {
		return comparison{}, ctx.Err()
	}
	if suspect && err != nil {
		m.cache.suspect.Store(true)
	}

	m.recordStale(err, differs || m.caching() == caches)
	next.ended = time.Now()
	next.failed = err != nil
	if next.source.database == "" {
		next.rest = max(budgetRest, comparePauseFactor*next.ended.Sub(began))
	} else { // writes set the pace, so no difference can cause restarts in a row
		m.cache.persistentDiff = nil
	}

	if errors.Is(err, errInUse) {
		next.written = time.Time{}
		next.rest = max(next.rest, databaseQuiet)
	} else if err != nil {
		next.written = time.Time{}
		next.rest = min(max(next.rest, 2*lastRest, cachedPause), compareMaxPause)
	}
	return next, nil
}

// OpCardChanged takes TokenArgs, and returns whether a SmartCard-HSM has changed since the login.
const OpCardChanged = "card-changed"

// followCards restarts the child if a SmartCard-HSM has changed. Most programs end its login, which leads to a restart too.
func (m *Module) followCards(ctx context.Context) error {
	for _, serial := range m.openTokens() {
		if changed, _ := once[bool](ctx, m, OpCardChanged, TokenArgs{serial}, listDeadline); changed { // see findShut for errors
			if err := m.restartIfIdle(ctx); !errors.Is(err, errInUse) {
				return err
			}
		}
	}
	return nil
}

// recordStale records the result of a comparison or restart for Unnoticed. A failure counts only if hides says that the module is known to
// hide objects: other modules may fail merely because they allow no second process.
func (m *Module) recordStale(err error, hides bool) {
	if err == nil || !hides {
		m.cache.staleReason.Store(nil)
		return
	}
	why := fmt.Sprintf("The module shows changes by other programs only after a restart, which is not possible now: %v. "+
		"Keyferry tries again. If this remains, %s.", err, restartAdvice)
	if refused(err) {
		why = fmt.Sprintf("The module shows changes by other programs only after a restart, and a slot could not be activated again: %v. "+
			"Deactivate that slot, and enter its new authentication code.", err)
	}
	if before := m.cache.staleReason.Swap(&why); before == nil || *before != why {
		m.cfg.Log.Warn("changes by other programs may not be listed", "error", err)
	}
}

// freshInfo caches the Info that a newly started process sees.
type freshInfo struct {
	mu   sync.Mutex
	at   time.Time
	info Info
	err  error
}

// Fresh is like Info, but includes tokens that other programs have created since the module's child started. It uses a
// separate child, so it disturbs no other call. The result is cached for a second.
func (m *Module) Fresh(ctx context.Context) (Info, error) {
	return m.freshSince(ctx, time.Now().Add(-Recent))
}

// FreshNow is Fresh for decisions: its answer is never older than what Info has shown.
func (m *Module) FreshNow(ctx context.Context) (Info, error) { return m.freshSince(ctx, time.Now()) }

func (m *Module) freshSince(ctx context.Context, oldest time.Time) (Info, error) {
	if m.Profile().OnCard() { // its child sees cards come and go, and another one would reset them
		return m.Info(ctx)
	}
	f := &m.fresh
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.at.Before(oldest) {
		f.info, f.err = m.infoInNewChild(ctx)
		f.at = time.Now()
		signal(m.cache.wake) // new keys may be hidden like new tokens
	}
	return f.info, f.err
}

func (m *Module) infoInNewChild(ctx context.Context) (Info, error) {
	l, end, err := m.apart(ctx)
	if err != nil {
		return Info{}, err
	}
	defer end()
	info, err := call[Info](ctx, l, OpInfo, Empty{}, openDeadline)
	m.address(info.Tokens)
	return info, err
}
