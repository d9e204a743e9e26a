package node

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/members/keyless"
	"github.com/keyferry/keyferry/node/members/nodekey"
)

// An owner key need not be in the cluster. Then a new node asks for its certificate by a file, and founds or joins
// with the one that comes back.

// Certified is what an owner elsewhere has made of a node's request.
type Certified struct {
	Owner    *x509.Certificate // POC
	Identity *x509.Certificate // PIC
}

// ReadCertified finds this node's certificate in the answer of an offline owner key, which can be spread over several files.
func (n *Node) ReadCertified(files ...[]byte) (Certified, error) {
	a, err := identity.DecodeAnswer(files...)
	if err != nil {
		return Certified{}, err
	}

	pic := a.For(n.cfg.Name)
	if pic == nil {
		return Certified{}, fmt.Errorf("the file has no certificate for %s, only for %s: have the request of this node signed", n.cfg.Name, text.And(a.Names()))
	}
	return Certified{Owner: a.Owner, Identity: pic}, nil
}

// Request makes the identity key of a new node and asks for a certificate for it. It can be repeated; the key stays.
func (n *Node) Request(ctx context.Context) (*x509.CertificateRequest, error) {
	rec, done, err := n.mayEnter()
	if err != nil {
		return nil, err
	}
	defer done()
	admin, err := n.openAdmin(ctx, &rec)
	if err != nil {
		return nil, err
	}
	der, err := n.requestIdentity(ctx, admin, rec.identityID())
	if err != nil {
		return nil, err
	}
	return identity.ParseRequest(der)
}

// fresh is the record of a node that belongs to no cluster yet.
func (n *Node) fresh() (identityRecord, error) {
	if m, err := n.Member(); errors.Is(err, nodekey.ErrSealed) {
		return identityRecord{}, err
	} else if err == nil {
		return identityRecord{}, m.alreadyMember()
	}
	rec, err := store.Get[identityRecord](n.store, store.Identity, store.Single)
	if errors.Is(err, store.ErrAbsent) {
		err = nil
	}
	return rec, err
}

// alreadyMember is the refusal of what only a new node can do.
func (m *Member) alreadyMember() error {
	return acts.Refuse("node %s already belongs to a cluster%s", m.Name(), keyless.WayBack(m.State()))
}

// under puts the node under an owner elsewhere.
func (n *Node) under(ctx context.Context, admin *hsm.Token, rec *identityRecord, c Certified) error {
	now := n.cfg.Now()
	if err := identity.CheckOwner(c.Owner, now); err != nil {
		return err
	}
	pik, err := identity.EnsureKey(ctx, admin, rec.identityID(), "P-521", hsm.UseSign)
	if err != nil {
		return err
	}
	if err := identity.CheckFor(c.Identity, c.Owner, rec.Serial, pik.Public(), now); err != nil {
		return err
	}
	if name := c.Identity.Subject.CommonName; name != n.cfg.Name {
		return fmt.Errorf("the certificate is for node %q, but this is node %q", name, n.cfg.Name)
	}
	rec.Owner, rec.Identity = c.Owner.Raw, c.Identity.Raw
	return nil
}

// FoundUnder makes this node the first of a new cluster under an owner whose key is elsewhere. The cluster has no
// owner key then: each node that is to join brings a certificate of that owner.
func (n *Node) FoundUnder(ctx context.Context, caller callers.Caller, name string, c Certified) (Founded, error) {
	rec, done, err := n.mayEnter()
	if err != nil {
		return Founded{}, err
	}
	defer done()
	if err := model.CheckClusterName(name); err != nil {
		return Founded{}, err
	}
	if rec.Owner != nil && !rec.Elsewhere {
		return Founded{}, acts.Refuse("node %s has already begun to create or join the cluster %q in another way: finish that, or clear its data directory",
			n.cfg.Name, rec.ClusterName)
	}
	if rec.Elsewhere && !bytes.Equal(rec.Owner, c.Owner.Raw) {
		return Founded{}, acts.Refuse("node %s has already begun to create the cluster %q with another owner: finish that, or clear its data directory",
			n.cfg.Name, rec.ClusterName)
	}
	admin, err := n.openAdmin(ctx, &rec)
	if err != nil {
		return Founded{}, err
	}
	if err := n.under(ctx, admin, &rec, c); err != nil {
		return Founded{}, acts.Refusing(err)
	}
	if !identity.MayFound(c.Owner, c.Identity) {
		return Founded{}, acts.Refuse("this owner was created for the cluster of another node, and each cluster needs its own. " +
			"Join that cluster, or sign the request again with --cluster NAME --new-owner")
	}
	if !rec.Elsewhere {
		rec.Cluster, rec.ClusterName, rec.Elsewhere = model.NewID(), name, true
	}
	if err := n.saveIdentity(&rec); err != nil {
		return Founded{}, err
	}
	return n.found(ctx, caller, rec)
}
