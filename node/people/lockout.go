package people

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster"
)

// Limits on consecutive wrong passwords. After freeTries, the wait doubles with each attempt. After lockAfter, the account is locked
// for lockTime; the lock is replicated, so that any node can show and lift it. Each node counts separately, so that an attacker at
// one console cannot lock users out everywhere. Passkeys and certificates cannot be guessed, and bypass a lock.
const (
	freeTries = 5
	firstWait = 30 * time.Second
	lockAfter = 10
	lockTime  = time.Hour

	maxTrackedNames = 10_000 // bounds the tracked names, whether or not they are accounts
)

// failures counts consecutive wrong passwords.
type failures struct {
	count      int
	until      time.Time // no password is checked before
	replicated bool      // the cluster knows of the lock
	hash       string    // the account's password hash at the time
}

// mayTry reports whether name may try a password now, or until when it must wait. It treats unknown accounts like existing ones.
func (a *Accounts) mayTry(name string) (until time.Time, ok bool) {
	lock, listed := a.lock(name)
	hash := a.h.State().Accounts[name].Hash
	a.mu.Lock()
	defer a.mu.Unlock()
	f := a.fails[name]
	if f.replicated && !listed || f.hash != hash { // the lock was lifted, or the password has changed
		delete(a.fails, name)
		f = failures{}
	}
	until = f.until
	if listed && lock.Until.After(until) { // from before this daemon started
		until = lock.Until
	}
	return until, !time.Now().Before(until)
}

// lock finds this node's lock of an account in the replicated state.
func (a *Accounts) lock(name string) (cluster.Lock, bool) {
	for _, l := range a.h.State().Accounts[name].Locks {
		if l.Node == a.h.Name() {
			return l, true
		}
	}
	return cluster.Lock{}, false
}

// resetFailures resets the count after a successful attempt.
func (a *Accounts) resetFailures(name string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.fails, name)
}

// recordFailure counts a wrong password. For an existing account it audits only the first failure and each lock, since an entry for each
// attempt would flood the log. It does so in the background, so that timing does not reveal which accounts exist. Unknown names are
// never recorded, because users type passwords into the wrong field.
func (a *Accounts) recordFailure(name, from string) {
	account, known := a.h.State().Accounts[name]
	f := a.count(name, account.Hash)
	if !known {
		return
	}
	switch {
	case f.count == 1:
		a.h.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
			defer cancel()
			a.h.Acts.Note(ctx, a.h.Self(), cluster.NoteLoginRefused, "account/"+name, cluster.Refused, "wrong password or authenticator code from "+from)
		})
	case f.count >= lockAfter:
		a.h.Go(func() { a.reportLock(name, f, from) })
	}
}

// count adds a wrong attempt; hash is the account's password hash, or "". When the table is full, entries that no longer wait go first.
func (a *Accounts) count(name, hash string) failures {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	f := a.fails[name]
	f.count++
	f.replicated, f.hash = false, hash
	switch over := f.count - freeTries; {
	case f.count >= lockAfter:
		f.until = now.Add(lockTime)
	case over >= 0:
		f.until = now.Add(firstWait << over)
	}
	if len(a.fails) >= maxTrackedNames {
		for n, old := range a.fails {
			if old.until.Before(now) && n != name {
				delete(a.fails, n)
			}
		}
	}
	if len(a.fails) < maxTrackedNames || f.count > 1 {
		a.fails[name] = f
	}
	return f
}

// reportLock replicates a lock. Without a quorum, it leaves a note that reaches the audit log later.
func (a *Accounts) reportLock(name string, f failures, from string) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	a.h.Log.Warn("an account is locked after wrong passwords", "tries", f.count, "from", from)
	if _, err := a.h.Cluster.Apply(ctx, &cluster.ReportLock{Name: name, Tries: f.count, Until: f.until}, a.h.Self()); err != nil {
		a.h.Acts.Note(ctx, a.h.Self(), cluster.NoteLocked, "account/"+name, cluster.Done,
			fmt.Sprintf("%d wrong passwords in a row; this node refuses passwords until %s", f.count, f.until.UTC().Format(time.RFC3339)))
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if now := a.fails[name]; now.count == f.count {
		now.replicated = true
		a.fails[name] = now
	}
}

// Unlock lets an account try passwords again, on every node.
func (a *Accounts) Unlock(ctx context.Context, actor cluster.Actor, name string) error {
	_, err := a.h.Cluster.Apply(ctx, &cluster.UnlockAccount{Name: name}, actor)
	return err
}

// nameLocks serializes the attempts on one name. Each is counted before the next is checked, so concurrency gains an attacker nothing.
type nameLocks struct {
	mu    sync.Mutex
	lines map[string]*nameLock
}

// nameLock is the lock of one name.
type nameLock struct {
	turn chan struct{} // holds a value while the lock is taken
	refs int           // holders and waiters
}

// take waits for the lock of name. The caller must call leave after counting its attempt.
func (t *nameLocks) take(ctx context.Context, name string) (leave func(), err error) {
	t.mu.Lock()
	l := t.lines[name]
	if l == nil {
		if t.lines == nil {
			t.lines = map[string]*nameLock{}
		}
		l = &nameLock{turn: make(chan struct{}, 1)}
		t.lines[name] = l
	}
	l.refs++
	t.mu.Unlock()
	out := func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if l.refs--; l.refs == 0 {
			delete(t.lines, name)
		}
	}
	select {
	case l.turn <- struct{}{}:
		return func() { <-l.turn; out() }, nil
	case <-ctx.Done():
		out()
		return nil, ctx.Err()
	}
}
