package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/retry"
)

// ErrTooOld reports that another node runs a program from before model.MinProtocol. Raft exchanges nothing with such a node.
var ErrTooOld = errors.New("it runs a version before 1.2.0, which cannot work with this one: stop all nodes, upgrade them together, and start them again")

// checkVersion fails with ErrTooOld unless a node that does not name its protocol runs Keyferry 1.2.0. The State cannot tell, because
// it has the version that the node ran before all were stopped. But 1.2.0 is the first version that can read Request.Term. The request
// has no command, so every version refuses it, and changes nothing.
func (l *Link) checkVersion(ctx context.Context, node string) error {
	answer, err := l.Forward(ctx, node, Request{Term: 1})
	if err != nil {
		return err
	}
	if answer.Error != nil && answer.Error.Code == model.Invalid {
		return ErrTooOld
	}
	return nil
}

// setTooOld records what a comparison has shown about the program of a node.
func (c *Cluster) setTooOld(node string, old bool) {
	if c.tooOld.set(node, old) {
		c.log.Error("this node does not work with another node", "node", node, "error", ErrTooOld)
	}
}

// An upgradeSnapshot asks for a snapshot when the protocol has risen. Raft takes one only after 4,096 entries, so a quiet cluster would
// otherwise replay the log of earlier protocols at each start, for years.
type upgradeSnapshot struct {
	index uint64        // of the entry that has raised the protocol, or 0; only the goroutine that applies entries uses it
	due   chan struct{} // has room for one signal
}

// noteEntry is called for each entry, also for those that are replayed before Raft starts.
func (u *upgradeSnapshot) noteEntry(before, after *state.State) {
	if was := before.Protocol(); was > 0 && after.Protocol() > was {
		u.index = after.Index
	}
}

// noteApplied is called when Raft has applied its log up to index. An earlier snapshot would not replace the entry.
func (u *upgradeSnapshot) noteApplied(index uint64) {
	if u.index == 0 || index < u.index {
		return
	}

	u.index = 0
	select {
	case u.due <- struct{}{}:
	default: // one is due already
	}
}

// snapshotUpgrades takes the snapshots that c.upgrade asks for. If one fails, the next start asks again.
func (c *Cluster) snapshotUpgrades(p *part) {
	for {
		select {
		case <-c.upgrade.due:
		case <-p.ctx.Done():
			return
		}

		if err := p.snapshotPatiently(); err != nil {
			c.log.Warn("no snapshot was taken after the upgrade", "error", err)
		}
	}
}

// snapshotPatiently tries for some minutes. Raft refuses a snapshot while a change of its members is not applied yet, and the removal of the
// last older node is such a change.
func (p *part) snapshotPatiently() (err error) {
	const attempts = 10
	pause := retry.Backoff{First: time.Second, Most: time.Minute}
	for range attempts {
		if err = p.await(p.raft.Snapshot()); err == nil || pause.Wait(p.ctx) != nil {
			break
		}
	}
	return err
}
