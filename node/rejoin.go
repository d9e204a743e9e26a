package node

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/keyferry/keyferry/node/base/acts"
)

// When the histories of two groups of nodes have diverged, one group must give up its own. Each of its nodes saves its audit log, stops Raft,
// and takes the replicated state of the others at its next start. For a node that has only lost its Raft data, see member_rejoin.go.

// A rejoining is the decision to replace this node's replicated state with that of the others at the next start.
type rejoining struct {
	Dir    string // in the data directory; gets the old state
	Common uint64 // the last audit entry that stays
}

// Rejoined says where a node has saved the history that it gives up.
type Rejoined struct {
	AuditFile string `json:"audit_file"` // the path of its signed audit log, on that node

	Pending []string `json:"pending,omitempty"` // the nodes of its side that must give up their data before any of them restarts
}

// rejoins reports whether this node has given up its history, and waits for a restart.
func (m *Member) rejoins() bool {
	m.Identity.mu.Lock()
	defer m.Identity.mu.Unlock()
	return m.Identity.rec.Rejoining != nil
}

// Rejoin gives up this node's history for that of the nodes that differ from it. Raft ends at once, so that the history cannot grow
// or reach another node that has given it up. The tokens stay, and so does what opens them.
func (m *Member) Rejoin(ctx context.Context, caller callers.Caller) (Rejoined, error) {
	split, err := m.Divergence.Split(ctx, caller.Actor)
	if err == nil {
		err = state.Authorize(m.State(), caller.Actor, m.Name(), model.MayManageNodes, "")
	}

	switch {
	case m.rejoins():
		return Rejoined{}, acts.Refuse("%s has already given up its data: restart its daemon", m.Name())
	case err != nil:
		return Rejoined{}, err
	case split == nil:
		return Rejoined{}, acts.Refuse("nothing was done: no node that is online has other data than %s", m.Name())
	case !slices.ContainsFunc(split.Others, func(name string) bool { return m.keepsHistory(ctx, name) }):
		return Rejoined{}, acts.Refuse("nothing was done: the other side has already given up its data for that of %s. Restart its daemons", m.Name())
	}

	if err := caller.Review(ctx, m.State(), m.State().GivingUp(model.ActRejoin, m.Name(), split.Since)); err != nil {
		return Rejoined{}, err
	}

	loss, err := fsm.CheckRejoin(m.State(), caller, split.Since)
	if err != nil {
		return Rejoined{}, err
	}
	if _, err := m.Identity.Signer(); err != nil {
		return Rejoined{}, acts.Refusing(fmt.Errorf("nothing was done, because the audit log cannot be saved: %w", err))
	}

	plan := &rejoining{Dir: "before-rejoin-" + time.Now().UTC().Format("20060102T150405Z"), Common: split.Common}
	file := filepath.Join(m.node.cfg.Dir, plan.Dir, "audit.jsonl")
	if err := m.replica.Close(); err != nil {
		m.log.Warn("the replicated state was not closed properly", "error", err)
	}

	last := m.replica.Position()
	act := acts.Act{Caller: caller, Permission: model.MayManageNodes, Name: model.ActRejoin, Object: "node/" + m.Name(),
		Detail: fmt.Sprintf("its own audit entries after entry %d, up to entry %d with the hash %s, are in %s", split.Common, last.Seq, last.Hash, file)}
	if loss != "" {
		act.Detail = "accepted loss: " + loss + "; " + act.Detail
	}

	err = m.host.Acts.DoLocally(ctx, act, func() error {
		if err := errors.Join(m.saveAudit(ctx, file), m.Slots.Pack(ctx, split.Since), m.Ledger.GiveUp(m.State(), split.Common, split.Since)); err != nil {
			return err
		}
		m.Identity.mu.Lock()
		defer m.Identity.mu.Unlock()
		rec := m.Identity.rec
		rec.Rejoining = plan
		if err := m.node.saveIdentity(&rec); err != nil {
			return err
		}
		m.Identity.rec = rec
		return nil
	})
	if err != nil {
		return Rejoined{}, acts.Refusing(fmt.Errorf("%s keeps its data: %w. Correct that, restart its daemon, and try again", m.Name(), err))
	}
	pending := slices.DeleteFunc(slices.Clone(split.Side), func(name string) bool { return name == m.Name() || !m.keepsHistory(ctx, name) })
	return Rejoined{file, pending}, nil
}

// keepsHistory reports whether another node is online, and has not given up its history.
func (m *Member) keepsHistory(ctx context.Context, name string) bool {
	ctx, cancel := context.WithTimeout(ctx, silence)
	defer cancel()
	h, err := m.Peers.health(ctx, name)
	return err == nil && !h.Rejoins
}

// saveAudit exports the audit log of the replicated state to a file in a new directory.
func (m *Member) saveAudit(ctx context.Context, file string) error {
	pik, err := m.Identity.Signer()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	return files.Replace(file, func(f *os.File) error {
		s := m.State()
		w := bufio.NewWriter(f)
		return errors.Join(audit.Write(ctx, w, s, s.Audit, m.Name(), m.Identity.NodeCertificate(), pik), w.Flush())
	})
}

// finishRejoin sets the old replicated state aside at the start after Rejoin. It updates the node's record last, so that an interrupted node
// repeats these steps.
func (n *Node) finishRejoin(rec *identityRecord) error {
	dir := filepath.Join(n.cfg.Dir, rec.Rejoining.Dir)
	err := os.MkdirAll(dir, 0o700)
	if err == nil {
		err = os.Rename(n.clusterDir(), filepath.Join(dir, "cluster"))
	}
	if err == nil || errors.Is(err, os.ErrNotExist) {
		err = errors.Join(files.SyncDir(dir), files.SyncDir(n.cfg.Dir), audit.Rewind(n.store, rec.Rejoining.Common), n.outbound.Forget())
	}
	if err != nil {
		return fmt.Errorf("setting this node's data of the cluster aside: %w", err)
	}

	n.log.Info("this node takes the data of the other nodes", "own data", dir)
	rec.Rejoining = nil
	return n.saveIdentity(rec)
}
