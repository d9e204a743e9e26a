package people

import (
	"context"
	"fmt"
	"time"

	"github.com/keyferry/keyferry/internal/cluster/fsm"
	"github.com/keyferry/keyferry/internal/sys/guess"
)

// Limits on consecutive wrong passwords. After freeTries, the wait doubles with each attempt. After lockAfter, the account is locked
// for lockTime; the lock is replicated, so that any node can show and lift it. Each node counts separately, so that an attacker at
// one console cannot lock users out everywhere. Passkeys and certificates cannot be guessed, and bypass a lock.
const (
	freeTries = 5
	firstWait = 30 * time.Second
	lockAfter = 10
	lockTime  = time.Hour

	maxTrackedNames = 10_000 // bounds the tracked names that are not accounts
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

// limitOf returns where the wrong passwords for a name are counted. Unknown names are limited like accounts, so that single tries look the same.
// They have their own table, so that a flood of them cannot displace the count of an account.
func (a *Accounts) limitOf(name string) (*guess.Limit[guessed], guessed) {
	if account, known := a.h.State().Accounts[name]; known {
		return a.guesses, guessed{name, account.Hash}
	}
	return a.unknown, guessed{name: name}
}

// beginTry waits until no other attempt on a secret runs, and fails if the secret may not be tried now. The caller counts a failure before it
// calls leave.
func (a *Accounts) beginTry(ctx context.Context, limit *guess.Limit[guessed], key guessed) (leave func(), err error) {
	if leave, err = limit.Turn(ctx, key); err != nil {
		return nil, err
	}

	// reported is the count for which this node has replicated a lock. If the state no longer lists that lock, somebody has lifted it. Read
	// reported before the state: it is stored only once the state has the lock, so a new lock is never mistaken for a lifted one.
	reported, _ := a.reported.Load(key.name)
	lock, listed := a.lock(key.name)
	if !listed && reported == limit.Record(key, time.Now()) { // the lock was lifted
		limit.Reset(key)
	}

	until := limit.Record(key, time.Now()).Until
	if lock.Until.After(until) { // from before this daemon started
		until = lock.Until
	}
	if time.Now().Before(until) {
		leave()
		return nil, &WaitError{until}
	}
	return leave, nil
}

// lock finds this node's lock of an account in the replicated state.
func (a *Accounts) lock(name string) (fsm.Lock, bool) {
	for _, l := range a.h.State().Accounts[name].Locks {
		if l.Node == a.h.Name() {
			return l, true
		}
	}
	return fsm.Lock{}, false
}

// resetFailures resets the count after a successful attempt.
func (a *Accounts) resetFailures(name string) {
	limit, key := a.limitOf(name)
	limit.Reset(key)
}

// recordFailure counts a wrong password. For an existing account it audits only the first failure and each lock, since an entry for each
// attempt would flood the log. It does so in the background, so that timing does not reveal which accounts exist. Unknown names are
// never recorded, because users type passwords into the wrong field.
func (a *Accounts) recordFailure(name, from string) {
	limit, key := a.limitOf(name)
	limit.Allow(key, time.Now())
	switch f := limit.Record(key, time.Now()); {
	case limit == a.unknown:
	case f.Count == 1:
		a.h.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
			defer cancel()
			a.h.Acts.Note(ctx, a.h.Self(), fsm.NoteLoginRefused, "account/"+name, fsm.Refused, "wrong password or authenticator code from "+from)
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
	if _, err := a.h.Cluster.Apply(ctx, &fsm.ReportLock{Name: name, Tries: f.Count, Until: f.Until}, a.h.Self()); err != nil {
		a.h.Acts.Note(ctx, a.h.Self(), fsm.NoteLocked, "account/"+name, fsm.Done,
			fmt.Sprintf("%d wrong passwords in a row; this node refuses passwords until %s", f.Count, f.Until.UTC().Format(time.RFC3339)))
		return
	}
	a.reported.Store(name, f)
}

// Unlock lets an account try passwords again, on every node.
func (a *Accounts) Unlock(ctx context.Context, actor fsm.Actor, name string) error {
	return a.h.Apply(ctx, &fsm.UnlockAccount{Name: name}, actor)
}
