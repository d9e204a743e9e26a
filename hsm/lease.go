package hsm

import (
	"context"
	"errors"
	"sync"
	"time"
)

// A lease is the right to call one child process of a module. While a counted lease is out, the child is not restarted on purpose.
type lease struct {
	m    *Module
	p    *process
	free bool // not counted: it is for a child that is still starting, or for a temporary second child
	job  bool // it is for a session that lasts for several calls; see enterJob
	once sync.Once
}

// enter waits for a running child. It fails at once when the module is known not to start.
func (m *Module) enter(ctx context.Context) (*lease, error) { return m.await(ctx, false) }

// enterJob is enter for a job: a session that lasts for several calls, such as an export. Before it ends, a job may need further leases, for
// example to sign a package. So a pending restart blocks new leases only once all jobs have ended.
func (m *Module) enterJob(ctx context.Context) (*lease, error) { return m.await(ctx, true) }

func (m *Module) await(ctx context.Context, job bool) (*lease, error) {
	for {
		m.mu.Lock()
		if m.up != nil && (!m.draining || m.jobs > 0) {
			l := &lease{m: m, p: m.up, job: job}
			l.count(1)
			m.mu.Unlock()
			return l, nil
		}

		failing := m.failing
		changed := m.changed
		m.mu.Unlock()

		if failing != nil {
			return nil, &Error{Code: Down, Object: "module " + m.cfg.Name, Detail: failing.Error()}
		}

		select {
		case <-changed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// leave gives the lease back. It may be called more than once.
func (l *lease) leave() {
	if l.free {
		return
	}
	l.once.Do(func() { l.m.update(func() { l.count(-1) }) })
}

// count adds the lease to those given out, or takes it away. The caller holds m.mu.
func (l *lease) count(n int) {
	l.m.busy += n
	if l.job {
		l.m.jobs += n
	}
}

// again returns a second lease of the same child, for a job. It does not wait, even if a restart of the child is pending.
func (l *lease) again() *lease {
	second := &lease{m: l.m, p: l.p, job: true}
	l.m.update(func() { second.count(1) })
	return second
}

// end ends an export or import session in the child and gives the lease back.
func (l *lease) end(session uint64) {
	ctx, cancel := context.WithTimeout(context.Background(), keyDeadline)
	defer cancel()
	call[Empty](ctx, l, OpEnd, EndArgs{session}, keyDeadline) // a child that is gone has forgotten it already
	l.leave()
}

// call asks the child of a lease. A child that does not answer in time is ended, because a hung
// module answers no other call either.
func call[R any](ctx context.Context, l *lease, op string, args any, limit time.Duration) (R, error) {
	var reply R
	if p := l.m.cfg.Patience; p > 0 {
		limit = min(limit, p)
	}
	defer l.m.secret.track(args, l.p.output)()

	err := l.m.guard(op, func() error {
		err := l.p.conn.roundTrip(ctx, op, args, &reply, limit)
		l.m.calls.Add(l.p.conn.uncounted.Swap(0))
		if errors.Is(err, errDeadline) {
			l.m.cfg.Log.Error("HSM worker hangs and is ended", "operation", op, "after", limit)
			l.m.retire(l.p)
			l.p.kill()
			return &Error{Code: Timeout, Object: "module " + l.m.cfg.Name, Detail: op}
		}

		if CodeOf(err) == Down {
			err = l.p.nameFatalCall(op, err)
		}

		if !l.free && !retryableOps[op] {
			l.m.cache.worked.Store(time.Now().UnixNano())
		}
		if l.p.overlooks && writes[op] {
			signal(l.m.wrote)
		}
		// These errors suggest that a token has lost its login, so the module checks whether all tokens are open that should be.
		if c := CodeOf(err); !l.free && op != OpInfo && (c == NotLoggedIn || c == NoToken || l.m.mayBeDisconnected(err)) {
			signal(l.m.doubts)
		}
		if err != nil {
			return l.m.Profile().advise(err)
		}

		l.p.worked.Store(!l.free)
		l.m.adviseKeys(&reply)
		return nil
	})

	return reply, err
}
