package node

import (
	"cmp"
	"context"
	"crypto/x509"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/errs"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/members/offlineowner"
)

// A cluster gets another owner while it runs: because the key was lost with its HSM, because its certificate ends, or
// because the key is to be elsewhere. Both owners are believed from the first step to the last:
//
//  1. the next owner key is made on the admin token of the node where somebody asks for it, or its certificate is
//     brought;
//  2. the cluster knows of it (owner.replace); no node is let in, and no identity replaced, until the end;
//  3. each node has its present identity key certified by it, and says so (owner.certified), but still shows the
//     certificate of the present owner: a node that is away does not know the next one;
//  4. with the last node the next owner is the owner. Each node has known it since step 3, so each can show the
//     certificate of it from now on, also to one that was away meanwhile;
//  5. the old owner key is destroyed, where it is on a node.
//
// Where the key of the next owner is lost before the end, it begins again with another one.

const ownerAct = "owner.make" // as the audit trail has it

// ReplaceOwner puts the cluster under another owner: a key that is made here, or where poc is given, the one that has
// made it elsewhere. It ends when the last node is certified; see state.State.Awaited.
func (m *Member) ReplaceOwner(ctx context.Context, caller callers.Caller, poc *x509.Certificate) error {
	how := "a key on this node"
	if poc != nil {
		how = "brought, SHA-256 " + identity.Fingerprint(poc)
	}
	return m.renewal.do(ctx, acts.Act{Caller: caller, Permission: model.MayManageNodes, Name: ownerAct, Object: "cluster/" + m.State().Cluster.ID,
		Detail: how}, func() (err error) {
		if poc == nil {
			if poc, err = m.Identity.makeOwner(ctx); err != nil {
				return err
			}
		}
		if err := identity.CheckOwner(poc, m.node.cfg.Now()); err != nil {
			return acts.Refuse("%w", err)
		}
		if err := offlineowner.CheckOrigin(m.State(), poc); err != nil {
			return acts.Refusing(err)
		}
		m.node.cfg.Fault("owner: made")
		_, err = m.Cluster.Apply(ctx, &commands.ReplaceOwner{Owner: poc.Raw}, caller)
		m.node.cfg.Fault("owner: known")
		return err
	})
}

// makeOwner makes the next owner key on the admin token, with its certificate. What an interruption has left, or a
// request that others have not approved yet, is used again. The caller holds renewing.
func (id *Identity) makeOwner(ctx context.Context) (*x509.Certificate, error) {
	id.mu.Lock()
	admin, rec, now := id.admin, id.rec, id.node.cfg.Now()
	id.mu.Unlock()
	if admin == nil {
		return nil, errAdminClosed
	}
	if rec.Made != nil {
		poc, err := x509.ParseCertificate(rec.Made)
		if err == nil && identity.StateOf(poc, now) == identity.Valid {
			return poc, nil
		}
	}
	rec, err := id.change(func(rec *identityRecord) { rec.MadeKey = cmp.Or(rec.MadeKey, identity.Next(rec.ownerID())) })
	if err != nil {
		return nil, err
	}
	pok, err := identity.EnsureKey(ctx, admin, rec.MadeKey, "P-521", hsm.UseSign)
	if err != nil {
		return nil, err
	}
	made, err := identity.OwnerCertificate(rec.ClusterName, pok, now)
	if err != nil {
		return nil, err
	}
	if _, err := id.change(func(rec *identityRecord) { rec.Made = made }); err != nil {
		return nil, err
	}
	return x509.ParseCertificate(made)
}

// succeed has this node certified by the next owner. Where its key is on no node, somebody brings the certificate; see
// RenewIdentity. The caller holds renewing.
func (rn *renewal) succeed(ctx context.Context) error {
	s, next := rn.m.State(), rn.m.Identity.nextOwner()
	n, ok := s.Nodes[rn.m.Name()]
	if !ok || s.Cluster.Next == nil || next == nil || n.Renewed != nil {
		return nil
	}
	pik, err := rn.m.Identity.Signer()
	if err != nil {
		return err
	}
	rn.m.Identity.mu.Lock()
	made := rn.m.Identity.rec.NextIdentity
	rn.m.Identity.mu.Unlock()
	var pic *x509.Certificate
	switch {
	case made != nil:
		pic, err = x509.ParseCertificate(made)
	case rn.m.Identity.HoldsOwner() || rn.m.Peers.ownerHolder() != "":
		pic, err = rn.recertified(ctx, pik)
	default:
		return nil
	}
	if err != nil {
		return err
	}
	if err := rn.checkRenewed(pic, pik.Public()); err != nil {
		return err
	}
	return rn.certifiedUnder(ctx, next, pic)
}

// certifiedUnder keeps the certificate that the next owner has made, and tells the cluster.
func (rn *renewal) certifiedUnder(ctx context.Context, next, pic *x509.Certificate) error {
	if err := identity.MadeBy(pic, next); err != nil {
		return errs.Mark(errs.ErrUnavailable, "the node that certified this one does not have the key of the next owner yet")
	}
	if _, err := rn.m.Identity.change(func(rec *identityRecord) { rec.NextIdentity = pic.Raw }); err != nil {
		return err
	}
	rn.m.node.cfg.Fault("owner: certified")
	return rn.m.host.Apply(ctx, &commands.CertifyUnder{Owner: model.CertificateHash(next.Raw), Identity: pic.Raw, Key: model.KeyHash(pic)}, rn.m.self())
}
