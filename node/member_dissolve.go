package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/members/keyless"
)

// The only node of a cluster without keys can leave it, which ends the cluster. The node stores that decision, and its next start sets
// the cluster's data aside. No token is deleted, and the next cluster uses the same admin token.

// CheckDissolve returns why this node cannot end its cluster by leaving it, or nil. It lists the tokens, and changes nothing.
func (m *Member) CheckDissolve(ctx context.Context) error {
	if !m.CatchUp(ctx) {
		return acts.Refuse("node %s has not read the data of its cluster yet: try again in a moment", m.Name())
	}
	if err := keyless.Check(m.Cluster.State()); err != nil {
		return m.refuseDissolve(err)
	}

	for _, label := range m.seatedSlots() {
		if err := m.proveEmpty(ctx, label); err != nil {
			return m.refuseDissolve(err)
		}
	}
	return nil
}

func (m *Member) refuseDissolve(why error) error {
	return acts.Refuse("only the last node of a cluster without keys can leave it, and node %s cannot leave %q: %v", m.Name(), m.Identity.ClusterName(), why)
}

// seatedSlots returns the slots in which this node has a token, by its own records or by those of the cluster.
func (m *Member) seatedSlots() (labels []string) {
	for _, slot := range m.Slots.Here() {
		labels = append(labels, slot.Label)
	}
	for label, slot := range m.Cluster.State().Slots {
		if len(slot.Seats) > 0 {
			labels = append(labels, label)
		}
	}
	slices.Sort(labels)
	return slices.Compact(labels)
}

// proveEmpty fails unless a complete listing of a slot's token shows no key but the node's own.
func (m *Member) proveEmpty(ctx context.Context, label string) error {
	token, err := m.Slots.Token(label)
	if err != nil {
		return fmt.Errorf("slot %q is not active, so its keys are not known: activate it first", label)
	}

	listed, err := token.Scan(ctx, 0, hsm.ScanAll)
	switch {
	case err != nil:
		return fmt.Errorf("the keys of slot %q cannot be listed: %w", label, err)
	case slices.ContainsFunc(listed.Keys, func(k hsm.Key) bool { return !identity.IsOwn(k.ID) }):
		return fmt.Errorf("slot %q has keys", label)
	case listed.Incomplete || listed.Loose > 0 || listed.Unsupported > 0:
		return fmt.Errorf("the token of slot %q has objects that its HSM does not list or describe, and these may be keys", label)
	}
	return nil
}

// Dissolve makes the only node of a cluster without keys leave it. Afterwards the node refuses every act, and Node.Dissolved is closed.
func (m *Member) Dissolve(ctx context.Context, caller callers.Caller) error {
	if err := m.CheckDissolve(ctx); err != nil {
		return err
	}

	act := acts.Act{Caller: caller, Permission: model.MayManageNodes, Name: model.ActLeave, Object: "node/" + m.Name(),
		Detail: "the only node of a cluster without keys"}
	err := m.host.Acts.Do(ctx, act, func() error {
		var emptied []string
		for _, slot := range m.Slots.Here() {
			removed, err := m.Slots.Remove(ctx, caller, slot.Label, true)
			if err != nil {
				return fmt.Errorf("removing the empty slot %q: %w", slot.Label, err)
			}
			if removed.Keeps { // a slot with the same label takes the token back
				emptied = append(emptied, removed.Serial)
			}
		}
		return m.decideDissolve(emptied)
	})

	if m.node.dissolving.Load() { // also if the end of the act was not recorded
		m.node.dissolve()
		return nil
	}
	return err
}

// decideDissolve stops new acts, checks that nothing has changed since the tokens were listed, and stores the decision.
func (m *Member) decideDissolve(emptied []string) error {
	if !m.node.dissolving.CompareAndSwap(false, true) {
		return m.StillMember()
	}

	err := keyless.Check(m.Cluster.State())
	if labels := m.seatedSlots(); err == nil && len(labels) > 0 {
		err = fmt.Errorf("slot %q still has a token: try again", labels[0])
	}
	if err != nil {
		m.node.dissolving.Store(false)
		return m.refuseDissolve(err)
	}

	id := m.Identity
	id.mu.Lock()
	defer id.mu.Unlock()
	rec := id.rec
	rec.Leaving = true
	rec.Emptied = slices.Concat(rec.Emptied, emptied)
	rec.Aside = "left-" + m.node.cfg.Now().UTC().Format("20060102T150405Z") + "-" + acts.Short(rec.Cluster)
	if err := m.node.saveIdentity(&rec); err != nil {
		m.node.dissolving.Store(false)
		return fmt.Errorf("storing that this node leaves its cluster: %w", err)
	}

	id.rec = rec
	return nil
}

// Dissolved is closed once the node has left a cluster whose only node it was. Close the node, and open it again as a new one.
func (n *Node) Dissolved() <-chan struct{} { return n.dissolved }

// ownsToken reports whether a token is this node's admin token, or an empty one from a cluster that it has ended.
func (n *Node) ownsToken(serial string) bool {
	rec, err := store.Get[identityRecord](n.store, store.Identity, store.Single)
	return err == nil && (rec.Serial == serial || slices.Contains(rec.Emptied, serial))
}

// setAside moves the data of a cluster that has ended into a directory, and drops the node's records about it. It is idempotent.
func (n *Node) setAside(name string) error {
	aside := filepath.Join(n.cfg.Dir, name)
	if err := os.MkdirAll(aside, 0o700); err != nil {
		return err
	}

	for _, part := range []string{"cluster", "audit", "backups", "restore-files"} {
		if err := os.Rename(filepath.Join(n.cfg.Dir, part), filepath.Join(aside, part)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	if err := errors.Join(files.SyncDir(aside), files.SyncDir(n.cfg.Dir)); err != nil {
		return err
	}

	// What is about the machine stays: its modules, and the codes and key domains of its tokens.
	for _, bucket := range [][]byte{store.Journal, store.Staged, store.Receipts, store.Outbox, store.Jobs, store.Syslog, store.Apps, store.Followed,
		store.Changes, store.Start, store.Marks, store.Backups, store.BackupFiles, store.Drills, store.Certificates, store.HSMs, store.Notices,
		store.Clients} {
		if err := n.store.Clear(bucket); err != nil {
			return err
		}
	}

	if err := n.store.ClearUses(); err != nil {
		return err
	}

	n.log.Info("the data of the cluster that this node has left is set aside", "directory", aside)
	return nil
}
