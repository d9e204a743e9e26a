package notify

import (
	"context"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster"
)

// A keeper is where a ledger is, and what belongs in it.
type keeper interface {
	read() cluster.Notices
	write(ctx context.Context, changes []*cluster.RecordNotices) error

	// duty says what this node does with the ledger now.
	duty(s Standing) duty

	// elsewhere returns, by ID, the open notices of another ledger that makes them needless in this one.
	elsewhere() map[string]cluster.Notice
}

// A duty is how much a node does with a ledger. Each includes those before it.
type duty int

const (
	idle      duty = iota
	finish         // follow what it has reported to its end
	reportOwn      // begin notices for the node's own problems
	reportAll
)

// sharedKeeper has the replicated ledger.
type sharedKeeper struct{ r *Reporter }

func (k sharedKeeper) read() cluster.Notices                { return k.r.host.Shared() }
func (k sharedKeeper) elsewhere() map[string]cluster.Notice { return nil }

func (k sharedKeeper) duty(s Standing) duty {
	if s.Role == Leader {
		return reportAll
	}
	k.setUnshared(false)
	return idle
}

// shareTime bounds one change of the replicated ledger.
const shareTime = 10 * time.Second

func (k sharedKeeper) write(ctx context.Context, changes []*cluster.RecordNotices) (err error) {
	for i := 0; i < len(changes) && err == nil; i++ {
		ctx, cancel := context.WithTimeout(ctx, shareTime)
		err = k.r.host.Share(ctx, changes[i])
		cancel()
	}
	k.setUnshared(err != nil)
	return err
}

func (k sharedKeeper) setUnshared(failed bool) {
	k.r.mu.Lock()
	defer k.r.mu.Unlock()
	k.r.unshared = failed
}

// ownKeeper has the node's own ledger, for the times when the replicated one cannot be written.
type ownKeeper struct{ r *Reporter }

func (k ownKeeper) read() cluster.Notices { return k.r.ownLedger() }

func (k ownKeeper) elsewhere() map[string]cluster.Notice { return edit(k.r.host.Shared()).open() }

func (k ownKeeper) duty(s Standing) duty {
	k.r.mu.Lock()
	defer k.r.mu.Unlock()
	switch {
	case s.Role == StandIn, s.Role == Leader && k.r.unshared:
		return reportAll
	case s.Role == Alone:
		return reportOwn
	case len(k.r.own.List)+len(k.r.own.Recipients) > 0:
		return finish
	}
	return idle
}

// write goes on in memory if the disk fails: that may be the very problem to report.
func (k ownKeeper) write(_ context.Context, changes []*cluster.RecordNotices) (err error) {
	if len(changes) == 0 {
		return nil
	}
	l := k.read()
	for _, c := range changes {
		if l, err = l.With(c); err != nil {
			return err
		}
	}
	k.r.mu.Lock()
	k.r.own = l
	k.r.mu.Unlock()
	if err := k.r.host.Keep(l); err != nil {
		k.r.log.Warn("this node's record of notifications cannot be stored, so a restart may repeat some, or lose their ends", "error", err)
	}
	return nil
}

// leave drops the notices that another ledger has told to the same recipients. It will tell them the end, too.
func (l *ledger) leave(elsewhere map[string]cluster.Notice) {
	for id, n := range l.open() {
		other := elsewhere[id]
		if len(other.Told) > 0 && len(without(n.Told, func(name string) bool { return slices.Contains(other.Told, name) })) == 0 {
			delete(l.List, n.Key())
		}
	}
}
