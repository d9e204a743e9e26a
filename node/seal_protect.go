package node

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/guess"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/members/nodekey"
)

// Protect gives this node a new node key, protected by model.ByFile, ByPassphrase or ByTPM, and replaces the generated codes of its
// slots. Those that it cannot replace now remain in OldCodes.
func (m *Member) Protect(ctx context.Context, caller callers.Caller, by string, passphrase []byte) error {
	defer clear(passphrase)
	k := m.node.sealer
	now := k.Where()
	switch by {
	case model.ByPassphrase:
		if err := nodekey.CheckPassphrase(passphrase); err != nil {
			return err
		}
		if err := k.CheckFile(passphrase); err != nil {
			return err
		}
	case model.ByTPM:
		if now.NoTPM != "" {
			return acts.Refuse(`%s. Without a TPM, run "keyferry protect passphrase" on %s`, now.NoTPM, m.Name())
		}
	case model.ByFile:
		if now.Protector == by {
			return acts.Refuse("the node key of %s is already protected this way: %s", m.Name(), now.Where)
		}
	default:
		return acts.Refuse("the protection must be %q, %q or %q, not %q", model.ByFile, model.ByPassphrase, model.ByTPM, by)
	}

	act := acts.Act{Caller: caller, Permission: model.MayManageCodes, Name: "node.protect", Object: "node/" + m.Name(),
		Detail: "from " + now.Protector + " to " + by}
	err := m.host.Acts.Do(ctx, act, func() error {
		m.renewingSecrets.Lock()
		defer m.renewingSecrets.Unlock()
		return k.Protect(by, passphrase, m.node.cfg.Fault)
	})
	if err != nil {
		return err
	}

	if !m.toldSelf(ctx, m.State().Nodes[m.Name()]) {
		m.log.Warn("the cluster does not know yet what protects the node key")
	}
	if err := m.renewSecrets(ctx); err != nil {
		return acts.Refuse("the new protection is in effect, but the earlier node key still opens stored secrets; the node tries again each minute: %w", err)
	}
	return nil
}

// UseTPM is Protect for a caller who has chosen the TPM for several nodes, or on another node. It only replaces a plain file.
func (m *Member) UseTPM(ctx context.Context, caller callers.Caller) error {
	switch m.node.sealer.Protector() {
	case model.ByTPM:
		return nil
	case model.ByFile:
		return m.Protect(ctx, caller, model.ByTPM, nil)
	}
	return acts.Refuse("a passphrase protects the node key of %s, which can be changed only on that node itself, and for it alone", m.Name())
}

// NodeKeyUnchanged reports whether an earlier version has protected the node key without replacing it.
func (n *Node) NodeKeyUnchanged() bool { return n.sealer.Unchanged() }

// SealConfig returns the configuration for protecting the node key.
func (n *Node) SealConfig() nodekey.SealConfig { return n.cfg.Seal }

// Sealing returns the protection of the node key, and whether the key is open.
func (n *Node) Sealing() nodekey.Sealing { return n.sealer.Where() }

// Unseal opens the node key with a passphrase and resumes the node's work in the cluster. If a TPM
// protects the key, passphrase is not used and the TPM is asked again.
func (n *Node) Unseal(ctx context.Context, passphrase []byte) error {
	return n.UnsealBy(ctx, passphrase, callers.Unreviewed(model.Actor{Kind: model.ByNode, Name: n.cfg.Name}))
}

// UnsealBy is Unseal on behalf of an actor. The audit entry is written afterwards, because a sealed node cannot write one.
func (n *Node) UnsealBy(ctx context.Context, passphrase []byte, by callers.Caller) error {
	defer clear(passphrase)
	n.unsealing.Lock()
	defer n.unsealing.Unlock()

	if n.sealer.Where().Sealed == "" {
		if _, err := n.Member(); err == nil {
			return acts.Refuse("node %s is not sealed", n.cfg.Name)
		}
		return n.resume(ctx)
	}

	if left := time.Until(n.tries.Until); left > 0 {
		return acts.Refuse("too many wrong passphrases: wait %d seconds", int(math.Ceil(left.Seconds())))
	}

	err := n.sealer.Unseal(passphrase)
	if errors.Is(err, nodekey.ErrPassphrase) {
		n.tries = unsealRule.Next(n.tries, time.Now())
		n.log.Warn("a wrong passphrase was entered for the node key", "wrong in a row", n.tries.Count)
		return acts.Refusing(err)
	}

	if err != nil {
		return acts.Refusing(err)
	}

	wrong := n.tries.Count
	n.tries = guess.Record{}
	n.log.Info("the node key is open")
	if err := n.resume(ctx); err != nil {
		return err
	}
	if m, err := n.Member(); err == nil {
		m.recordUnsealing(by, wrong)
	}
	return nil
}

// recordUnsealing logs who opened the node key. The key is open already, so a refusal changes nothing.
func (m *Member) recordUnsealing(by callers.Caller, wrong int) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	permission := model.MayManageCodes
	if by.Kind == model.ByNode {
		permission = model.MayTendCodes
	}

	detail := "by " + m.node.sealer.Where().Protector
	if wrong > 0 {
		detail += ", after " + acts.Plural(wrong, "wrong passphrase")
	}

	act := acts.Act{Caller: by, Permission: permission, Name: "node.unseal", Object: "node/" + m.Name(), Detail: detail}
	if err := m.host.Acts.DoLocally(ctx, act, func() error { return nil }); err != nil {
		m.log.Error("that the node key was opened is not in the audit log", "by", by.Actor, "error", err)
	}
}

// unsealRule delays the attempt after a wrong passphrase: by 1 s, 2 s, 4 s and so on, up to a minute.
var unsealRule = guess.Rule{Wait: func(count int) time.Duration { return min(time.Second<<min(count-1, 6), time.Minute) }}
