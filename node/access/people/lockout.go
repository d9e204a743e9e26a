package people

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/guess"
)

// Limits on consecutive wrong passwords. After freeTries, the wait doubles with each attempt. After lockAfter, the account is locked
// for lockTime; the lock is replicated, so that any node can show and lift it. Each node counts separately, so that an attacker at
// one console cannot lock users out everywhere. Passkeys and certificates cannot be guessed, and bypass a lock.
const (
	freeTries = 5
	firstWait = 30 * time.Second
	lockAfter = 10
	lockTime  = time.Hour

	longestWait = firstWait << (lockAfter - 1 - freeTries) // the last one before the lock

	maxTrackedNames = 10_000 // bounds visibleWaits
)

var lockout = guess.Rule{Wait: func(count int) time.Duration {
	switch {
	case count >= lockAfter:
		return lockTime
	case count >= freeTries:
		return firstWait << (count - freeTries)
	}
	return 0
}}

// A guessed is a secret whose wrong guesses are counted. A new password has another hash, and so starts without any.
type guessed struct{ name, hash string }

// passwordOf returns the key under which the wrong passwords for a name are counted.
func (a *Accounts) passwordOf(name string) guessed {
	return guessed{name, a.h.State().Accounts[name].Hash}
}

// visibleWaits counts the wrong passwords for all names alike, and decides when a stranger is told to wait. When it is full, it forgets any
// name, whether that is an account or not. So its answers never reveal an account. Accounts have a second count, which nothing displaces.
type visibleWaits struct {
	mu      sync.Mutex
	records map[guessed]guess.Record
}

func (v *visibleWaits) until(key guessed) time.Time {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.records[key].Until
}

func (v *visibleWaits) count(key guessed, now time.Time) {
	v.mu.Lock()
	defer v.mu.Unlock()

	if _, known := v.records[key]; !known && len(v.records) >= maxTrackedNames {
		for arbitrary := range v.records {
			delete(v.records, arbitrary)
			break
		}
	}
	v.records[key] = lockout.Next(v.records[key], now)
}

func (v *visibleWaits) reset(key guessed) {
	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.records, key)
}

// beginTry waits until no other attempt on a secret runs, and fails if the secret may not be tried now. The caller counts a failure before it
// calls leave.
func (a *Accounts) beginTry(ctx context.Context, limit *guess.Limit[guessed], key guessed) (leave func(), err error) {
	if leave, err = limit.Turn(ctx, key); err != nil {
		return nil, err
	}

	if until := a.lockedUntil(limit, key); time.Now().Before(until) {
		leave()
		return nil, &WaitError{until}
	}
	return leave, nil
}

// beginPassword is beginTry for the password of any name. If a flood of names has displaced the visible wait of a locked account, it reports
// locked instead of failing. The caller must then treat the account as unknown, so that each password is wrong.
func (a *Accounts) beginPassword(ctx context.Context, name string) (leave func(), locked bool, err error) {
	key := a.passwordOf(name)
	if leave, err = a.guesses.Turn(ctx, key); err != nil {
		return nil, false, err
	}

	var enforced time.Time
	counted := false // by this process; otherwise a lock is from before its start, and no flood has hidden it
	if key.hash != "" {
		enforced = a.lockedUntil(a.guesses, key)
		counted = a.guesses.Record(key, time.Now()).Count > 0
	}

	shown := a.visible.until(key)
	if !counted && enforced.After(shown) {
		shown = enforced
	}
	if time.Now().Before(shown) {
		leave()
		return nil, false, &WaitError{shown}
	}
	return leave, time.Now().Before(enforced), nil
}

// lockedUntil returns the time before which a secret may not be tried. The caller has its turn.
func (a *Accounts) lockedUntil(limit *guess.Limit[guessed], key guessed) time.Time {
	// reported is the count for which this node has replicated a lock. If the state no longer lists that lock, somebody has lifted it. Read
	// reported before the state: it is stored only once the state has the lock, so a new lock is never mistaken for a lifted one.
	reported, _ := a.reported.Load(key.name)
	lock, listed := a.lock(key.name)
	if !listed && reported == limit.Record(key, time.Now()) { // the lock was lifted
		limit.Reset(key)
		a.visible.reset(key)
	}

	until := limit.Record(key, time.Now()).Until
	if lock.Until.After(until) { // from before this daemon started
		return lock.Until
	}
	return until
}

// lock finds this node's lock of an account in the replicated state.
func (a *Accounts) lock(name string) (model.Lock, bool) {
	for _, l := range a.h.State().Accounts[name].Locks {
		if l.Node == a.h.Name() {
			return l, true
		}
	}
	return model.Lock{}, false
}

// resetFailures resets the count after a successful attempt.
func (a *Accounts) resetFailures(name string) {
	key := a.passwordOf(name)
	a.guesses.Reset(key)
	a.visible.reset(key)
}

// recordFailure counts a wrong password. For an existing account it audits only the first failure and each lock, since an entry for each
// attempt would flood the log. It does so in the background, so that timing does not reveal which accounts exist. Unknown names are
// never recorded, because users type passwords into the wrong field.
func (a *Accounts) recordFailure(name, from string) {
	key := a.passwordOf(name)
	now := time.Now()
	a.visible.count(key, now)
	if key.hash == "" || !a.guesses.Allow(key, now) { // it is no account, or its password was not checked
		return
	}

	switch f := a.guesses.Record(key, now); {
	case f.Count == 1:
		a.h.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
			defer cancel()
			a.h.Acts.Note(ctx, a.h.Self().Actor, model.NoteLoginRefused, "account/"+name, model.Refused, "wrong password or authenticator code from "+from)
		})
	case f.Count >= lockAfter:
		a.h.Go(func() { a.reportLock(name, f, from) })
	}
}

// reportLock replicates a lock. Without a quorum, it leaves a note that reaches the audit log later.
func (a *Accounts) reportLock(name string, f guess.Record, from string) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	a.h.Log.Warn("an account is locked after wrong passwords", "tries", f.Count, "from", from)
	if _, err := a.h.Cluster.Apply(ctx, &commands.ReportLock{Name: name, Tries: f.Count, Until: f.Until}, a.h.Self()); err != nil {
		a.h.Acts.Note(ctx, a.h.Self().Actor, model.NoteLocked, "account/"+name, model.Done,
			fmt.Sprintf("%d wrong passwords in a row; this node refuses passwords until %s", f.Count, f.Until.UTC().Format(time.RFC3339)))
		return
	}
	a.reported.Store(name, f)
}

// Unlock lets an account try passwords again, on every node.
func (a *Accounts) Unlock(ctx context.Context, caller callers.Caller, name string) error {
	return a.h.Apply(ctx, &commands.UnlockAccount{Name: name}, caller)
}
