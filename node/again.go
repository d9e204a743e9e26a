package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups/spares"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
)

// Leave lets a node that was removed or left behind begin anew, as one that was never in a cluster, when its daemon starts
// next. Its admin token stays, and so do the codes of its slots: without them the keys in generated slots would be out of
// everybody's reach.
func (m *Member) Leave() error {
	return m.LeaveAs(context.Background(), callers.Unreviewed(model.Actor{Kind: model.ByConsole, Name: "root"}))
}

// LeaveAs is Leave for a request. If a key would have no copy and no backup without this node's history, the caller must have the ID of that loss.
func (m *Member) LeaveAs(ctx context.Context, caller callers.Caller) error {
	if m.Removed().IsZero() && m.Apart() != nil {
		return acts.Refuse("node %s still has a majority, in one of two clusters. To give that one up, stop the daemon of each of its nodes, "+
			`and run "keyferry repair --two-clusters" there`, m.Name())
	}
	if m.Removed().IsZero() {
		return acts.Refuse("node %s is a member of cluster %q: remove it on another node first", m.Name(), m.State().Cluster.Name)
	}

	// The node cannot tell where a history has forked. So all its copies in escrow count as given up, unless there is proof that none has.
	s := m.State()
	leave := s.GivingUp(model.ActLeave, m.Name(), time.Time{})
	if len(s.Escrow.Keys) > 0 && m.standing.sharesHistory(ctx, s) {
		leave.Keys = model.List[model.ActKey]{}
	}
	if err := fsm.ReviewAsFormer(ctx, s, leave, caller, m.Name()); err != nil {
		return err
	}
	if _, err := fsm.CheckLoss(s, leave, caller, m.Name()); err != nil {
		return err
	}

	if err := errors.Join(m.Slots.Pack(context.Background(), time.Time{}), m.Ledger.GiveUp(s, 0, time.Time{})); err != nil {
		return err
	}
	m.Identity.mu.Lock()
	defer m.Identity.mu.Unlock()
	m.Identity.rec.Leaving = true
	return m.node.saveIdentity(&m.Identity.rec)
}

// Stay has a node that was left behind go on with the others that were: the wrong node was forced to rule.
func (m *Member) Stay(ctx context.Context, actor model.Actor) error {
	l := m.Left()
	if l == nil {
		return acts.Refuse("node %s was not left behind, so there is nothing to do", m.Name())
	}
	if err := m.host.Acts.Note(ctx, actor, model.NoteStays, "node/"+m.Name(), model.Done, "although "+l.Node+" was forced to continue without it"); err != nil {
		return err
	}
	m.standing.defy(l)
	m.standing.setRemoved(false, nil)
	m.reconnect()
	return nil
}

// startOver forgets the cluster of a node that leaves it. The record comes last, so that a node which is stopped in the
// middle does it again.
func (n *Node) startOver(rec *identityRecord) error {
	if rec.Aside != "" {
		if err := n.setAside(rec.Aside); err != nil {
			return fmt.Errorf("setting the data of the cluster aside: %w", err)
		}
	}
	if err := errors.Join(os.RemoveAll(n.clusterDir()), store.RemoveMemberFile(n.cfg.Dir), n.outbound.Forget(), spares.Forget(n.cfg.Dir)); err != nil {
		return fmt.Errorf("forgetting the cluster: %w", err)
	}
	for _, bucket := range [][]byte{store.Trail, store.SyslogCursor} { // of another trail
		if err := n.store.Drop(bucket, store.Single); err != nil {
			return fmt.Errorf("forgetting the cluster: %w", err)
		}
	}
	emptied := rec.Emptied
	if rec.Aside == "" { // they may have got keys since
		emptied = nil
	}
	*rec = identityRecord{Module: rec.Module, Serial: rec.Serial, Label: rec.Label, Code: rec.Code, IdentityKey: rec.IdentityKey, MLKEM: rec.MLKEM,
		Emptied: emptied}
	n.log.Info("this node has left its cluster, and keeps the authentication codes of its slots")
	return n.saveIdentity(rec)
}
