package node

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/rehearse"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/members/peers"
	"github.com/keyferry/keyferry/node/slots"
)

// A cluster that has lost all nodes is restored from a backup, on one node that belongs to no cluster. Nothing changes until the
// whole file is verified, the recovery code has confirmed its origin, and the restoring users have authenticated.

// hasHSM reports whether this machine has the admin token of the node that created a backup.
func (n *Node) hasHSM(ctx context.Context, old backups.Secrets) (bool, error) {
	for _, m := range n.runningModules() {
		t, err := findAdmin(ctx, m)
		if err != nil {
			return false, err
		}
		if t.Serial == "" || t.Serial != old.Admin.Serial {
			continue
		}
		if n.cfg.Name != old.Node {
			return true, acts.Refuse("this machine has the HSM of node %s and is called %s: set name = %q in its configuration, and restart it",
				old.Node, n.cfg.Name, old.Node)
		}
		return true, nil
	}

	return false, nil
}

// A pendingRestore holds the work that remains after a restore is committed.
type pendingRestore struct {
	Seats []json.RawMessage `json:"seats"` // codes are sealed
}

// restoredDir holds the restored state until finishRestore moves it into place.
func (n *Node) restoredDir() string { return n.clusterDir() + ".restored" }

// Restore restores the uploaded backup, with this node as the only node of the cluster. people are the users who restore it;
// all other accounts stay closed until they are reopened.
func (n *Node) Restore(ctx context.Context, actor model.Actor, code []byte, people []restore.Credentials) error {
	return n.entrance.backup.Restore(ctx, code, people, func(c *restore.Contents, open []string) error {
		return n.restore(ctx, actor, c, model.Restoring{Open: open})
	})
}

// Rehearse is Restore for a rehearsal, which runs beside the real cluster and has no effect outside its own machines.
func (n *Node) Rehearse(ctx context.Context, actor model.Actor, code []byte, people []restore.Credentials) error {
	return n.entrance.backup.Rehearse(ctx, code, people, func(c *restore.Contents, open []string) error {
		return n.restore(ctx, actor, c, model.Restoring{Open: open, Rehearsal: true})
	})
}

// restore prepares the HSM, completes r from the verified backup, and commits the restore.
func (n *Node) restore(ctx context.Context, actor model.Actor, c *restore.Contents, r model.Restoring) error {
	rec, done, err := n.mayEnter()
	if err != nil {
		return err
	}
	defer done()

	same := false
	if !r.Rehearsal { // a rehearsal never takes the identity of a real node
		if same, err = n.hasHSM(ctx, c.Secrets); err != nil {
			return err
		}
	}

	m := c.From.Manifest
	r.Generation = model.NewID()
	r.Backup = m.ID
	r.From = m.Node
	r.Made = m.Created
	r.Keys = c.Keys

	var left pendingRestore
	if same {
		left.Seats, err = n.resumeHSM(ctx, &rec, c)
	} else {
		err = n.newHSM(ctx, &rec, c, &r)
	}
	if err != nil {
		return err
	}
	return n.commitRestore(ctx, actor, rec, left, c, r)
}

// commitRestore commits the restore: once the node's record is saved, the restore can be finished after an interruption.
func (n *Node) commitRestore(ctx context.Context, actor model.Actor, rec identityRecord, left pendingRestore,
	c *restore.Contents, r model.Restoring) error {
	s := c.State
	pic, err := x509.ParseCertificate(rec.Identity)
	if err != nil {
		return err
	}

	r.Node = n.self(rec, model.KeyHash(pic))
	r.Destinations = []string{backups.BuiltIn}
	for _, t := range n.currentConfig().Backups {
		r.Destinations = append(r.Destinations, t.Name)
	}

	cfg := cluster.Config{Dir: n.restoredDir(), Log: n.log, Protocol: n.cfg.Protocol, Fault: n.cfg.Fault, Write: n.cfg.Write}
	if _, err := cluster.Restore(cfg, s, r, actor); err != nil {
		return acts.Refusing(err)
	}
	if err := c.Secrets.RestoreLocks(n.store, s.Backup); err != nil {
		return fmt.Errorf("storing which backup key is genuine: %w", err)
	}

	rec.Rehearsal = nil
	if r.Rehearsal {
		rec.Rehearsal = rehearse.RealOf(s)
	}
	rec.Cluster, rec.ClusterName, rec.Generation, rec.Complete, rec.Restoring = s.Cluster.ID, s.Cluster.Name, r.Generation, true, &left
	rec.Lost = peers.TwinAddresses(s)
	if err := n.software(&rec); err != nil { // saves it
		return err
	}

	n.cfg.Fault("restore: recorded")
	c.Decided()
	n.log.Warn("this node goes on with a backup, as the only node of its cluster", "cluster", s.Cluster.Name, "created", r.Made, "by", r.From)
	if err := n.finishRestore(&rec); err != nil {
		return fmt.Errorf("the cluster is restored, and this node does not start: restart its daemon: %w", err)
	}
	if err := n.enter(ctx, rec, false); err != nil {
		return fmt.Errorf("the cluster is restored, and this node does not start: restart its daemon: %w", err)
	}
	return nil
}

// finishRestore moves the state and the slots into place. It is idempotent.
func (n *Node) finishRestore(rec *identityRecord) error {
	if _, err := os.Stat(n.restoredDir()); err == nil {
		if err := os.RemoveAll(n.clusterDir()); err != nil {
			return err
		}
		if err := n.cfg.Write("restored state", func() error { return os.Rename(n.restoredDir(), n.clusterDir()) }); err != nil {
			return err
		}
	}

	if err := store.SyncDir(n.cfg.Dir); err != nil {
		return err
	}
	if err := slots.Restore(n.store, rec.Restoring.Seats); err != nil {
		return err
	}
	rec.Restoring = nil
	return n.saveIdentity(rec)
}

// newHSM gives the cluster a new owner, whose key is in this node's HSM, and the node an identity under it.
func (n *Node) newHSM(ctx context.Context, rec *identityRecord, c *restore.Contents, r *model.Restoring) error {
	if rec.Owner != nil && !rec.HoldsOwner {
		return acts.Refuse("node %s has already begun to join the cluster %q, or to create it with another owner: "+
			"finish that, or clear its data directory", n.cfg.Name, rec.ClusterName)
	}

	admin, err := n.openAdmin(ctx, rec)
	if err != nil {
		return err
	}
	if err := n.makeOwner(ctx, admin, rec, c.State.Cluster.Name); err != nil {
		return err
	}

	r.Owner = rec.Owner
	r.Vouch, err = c.Code.Vouch(c.State.Cluster.ID, rec.Owner)
	return err
}

// resumeHSM restores the node's former admin token and slots.
func (n *Node) resumeHSM(ctx context.Context, rec *identityRecord, c *restore.Contents) (seats []json.RawMessage, err error) {
	old := c.Secrets.Admin
	code, err := n.sealer.Seal(sealedCode, old.Code)
	if err != nil {
		return nil, err
	}

	seal, err := n.sealer.Seal(sealedMLKEM, old.Seal)
	if err != nil {
		return nil, err
	}

	*rec = identityRecord{Module: old.Module, Serial: old.Serial, Label: old.Label, Code: code, MLKEM: seal,
		IdentityKey: old.Identity, OwnerKey: old.Owner, HoldsOwner: old.HoldsOwner,
		Owner: c.Own.Manifest.Owner, Identity: c.Own.Manifest.Identity}
	m, err := n.module(old.Module)
	if err != nil {
		return nil, acts.Refuse("the backup names the PKCS#11 module %q: give the module of this HSM that name in the configuration", old.Module)
	}

	admin := m.Token(old.Serial)
	m.Know(old.Serial, cmp.Or(old.Label, identity.AdminLabel))
	if err := admin.Login(ctx, bytes.Clone(old.Code), false); err != nil {
		if tokens.Refused(err) {
			return nil, acts.Refuse("the admin token of this HSM does not take the authentication code in the backup: it was changed since. "+
				"Use a newer backup (%w)", err)
		}
		return nil, err
	}

	if err := checkIdentityKey(ctx, admin, old.Identity, c.Own.Identity); err != nil {
		return nil, err
	}

	for _, s := range c.Secrets.Slots {
		s.CodeSince = c.State.Slots[s.Slot].Seats[n.cfg.Name].CodeSince
		seat, err := s.Record(n.cfg.Name, n.sealer)
		if err != nil {
			return nil, err
		}
		seats = append(seats, seat)
	}

	return seats, nil
}

// checkIdentityKey checks that the admin token still has the node's identity key.
func checkIdentityKey(ctx context.Context, admin *hsm.Token, id string, pic *x509.Certificate) error {
	key, err := identity.FindKey(ctx, admin, id)
	if err != nil {
		return err
	}
	public, err := x509.ParsePKIXPublicKey(key.Public)
	if own, ok := public.(*ecdsa.PublicKey); err != nil || !ok || !own.Equal(pic.PublicKey) {
		return errors.Join(acts.Refuse("the admin token of this HSM does not have the identity key of the backup: it was replaced since. Use a newer backup"), err)
	}
	return nil
}
