package notify

import (
	"context"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// A ledgerStore stores a ledger, and decides which notices belong in it.
type ledgerStore interface {
	read() model.Notices
	write(ctx context.Context, changes []*commands.RecordNotices) error

	// duty returns this node's current responsibility for the ledger.
	duty(s NodeState) duty

	// elsewhere returns, by ID, the open notices of another ledger, which this one need not duplicate.
	elsewhere() map[string]model.Notice
}

// A duty is a node's level of responsibility for a ledger. Each level includes those before it.
type duty int

const (
	idle      duty = iota
	finish         // track reported notices until they end
	reportOwn      // begin notices for the node's own problems
	reportAll
)

// replicatedStore stores the replicated ledger.
type replicatedStore struct{ r *Reporter }

func (k replicatedStore) read() model.Notices                { return k.r.host.Shared() }
func (k replicatedStore) elsewhere() map[string]model.Notice { return nil }

func (k replicatedStore) duty(s NodeState) duty {
	if s.Role == Leader {
		return reportAll
	}
	k.setUnshared(false)
	return idle
}

// replicateTimeout bounds one change of the replicated ledger.
const replicateTimeout = 10 * time.Second

func (k replicatedStore) write(ctx context.Context, changes []*commands.RecordNotices) (err error) {
	for i := 0; i < len(changes) && err == nil; i++ {
		ctx, cancel := context.WithTimeout(ctx, replicateTimeout)
		err = k.r.host.Share(ctx, changes[i])
		cancel()
	}
	k.setUnshared(err != nil)
	return err
}

func (k replicatedStore) setUnshared(failed bool) {
	k.r.mu.Lock()
	defer k.r.mu.Unlock()
	k.r.replicationFailed = failed
}

// localStore stores the node's own ledger, which is used while the replicated one cannot be written.
type localStore struct{ r *Reporter }

func (k localStore) read() model.Notices { return k.r.ownLedger() }

func (k localStore) elsewhere() map[string]model.Notice { return newLedger(k.r.host.Shared()).open() }

func (k localStore) duty(s NodeState) duty {
	k.r.mu.Lock()
	defer k.r.mu.Unlock()
	switch {
	case s.Role == Leader && k.r.replicationFailed:
		return reportAll
	case s.Role == Alone:
		return reportOwn
	case len(k.r.own.List)+len(k.r.own.Recipients) > 0:
		return finish
	}
	return idle
}

// write continues in memory if the disk fails, because that may be the problem to report.
func (k localStore) write(_ context.Context, changes []*commands.RecordNotices) (err error) {
	if len(changes) == 0 {
		return nil
	}

	l := k.read()
	for _, c := range changes {
		if l, err = commands.NoticesAfter(l, c); err != nil {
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

// dropDuplicates drops the notices that another ledger has sent to the same recipients. That ledger also sends their end.
func (l *ledger) dropDuplicates(elsewhere map[string]model.Notice) {
	for id, n := range l.open() {
		other := elsewhere[id]
		if len(other.Notified) > 0 && len(without(n.Notified, func(name string) bool { return slices.Contains(other.Notified, name) })) == 0 {
			delete(l.List, n.Key())
		}
	}
}
