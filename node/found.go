package node

import (
	"context"
	"crypto/x509"
	"fmt"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
)

// Founded is what the person on the command line needs after a cluster was founded.
type Founded struct {
	Cluster     string `json:"cluster"`
	Node        string `json:"node"`
	WebURL      string `json:"webconf"`
	Fingerprint string `json:"fingerprint"` // of the TLS certificate that the browser will show
	Code        string `json:"code"`        // the setup code for the first administrator
}

// Found makes this node the first of a new cluster: owner key and certificate, the node's identity, its
// TLS certificate, and the replicated state with one member. It can be repeated after an interruption.
func (n *Node) Found(ctx context.Context, caller callers.Caller, name string) (Founded, error) {
	rec, done, err := n.mayEnter()
	if err != nil {
		return Founded{}, err
	}
	defer done()
	if err := model.CheckClusterName(name); err != nil { // before a certificate says it
		return Founded{}, err
	}
	if rec.Owner != nil && !rec.HoldsOwner {
		return Founded{},
			fmt.Errorf("node %s has already begun to join the cluster %q, or to create it with another owner: finish that, or clear its data directory",
				n.cfg.Name, rec.ClusterName)
	}
	admin, err := n.openAdmin(ctx, &rec)
	if err != nil {
		return Founded{}, err
	}
	if err := n.makeOwner(ctx, admin, &rec, name); err != nil {
		return Founded{}, err
	}
	return n.found(ctx, caller, rec)
}

// found begins the cluster of a node that has its identity.
func (n *Node) found(ctx context.Context, caller callers.Caller, rec identityRecord) (Founded, error) {
	if err := n.software(&rec); err != nil {
		return Founded{}, err
	}
	if err := n.enter(ctx, rec, true); err != nil {
		return Founded{}, err
	}
	m, err := n.Member()
	if err != nil {
		return Founded{}, err
	}
	if err := m.createCluster(ctx, caller, rec); err != nil {
		return Founded{}, err
	}
	code, err := m.Accounts.NewFirstCode()
	if err != nil {
		return Founded{}, err
	}
	f, err := m.Fingerprint()
	return Founded{rec.ClusterName, n.cfg.Name, n.cfg.WebURL, f, code}, err
}

// makeOwner makes the owner key with its certificate, and the node's identity under it, as far as they
// are not there.
func (n *Node) makeOwner(ctx context.Context, admin *hsm.Token, rec *identityRecord, name string) error {
	pok, err := identity.EnsureKey(ctx, admin, identity.OwnerID, "P-521", hsm.UseSign)
	if err != nil {
		return err
	}
	now := n.cfg.Now()
	if rec.Owner == nil {
		rec.Cluster, rec.ClusterName, rec.HoldsOwner = model.NewID(), name, true
		if rec.Owner, err = identity.OwnerCertificate(name, pok, now); err != nil {
			return fmt.Errorf("owner certificate: %w", err)
		}
		if err := n.saveIdentity(rec); err != nil {
			return err
		}
	}
	if rec.Identity != nil {
		return nil
	}
	poc, err := x509.ParseCertificate(rec.Owner)
	if err != nil {
		return err
	}
	request, err := n.requestIdentity(ctx, admin, rec.identityID())
	if err != nil {
		return err
	}
	parsed, err := identity.ParseRequest(request)
	if err != nil {
		return err
	}
	if rec.Identity, err = identity.Certificate(parsed, poc, pok, now); err != nil {
		return fmt.Errorf("identity certificate: %w", err)
	}
	return n.saveIdentity(rec)
}

// requestIdentity makes the identity key, unless an earlier membership has left it, and asks for a certificate for it.
func (n *Node) requestIdentity(ctx context.Context, admin *hsm.Token, keyID string) ([]byte, error) {
	pik, err := identity.EnsureKey(ctx, admin, keyID, "P-521", hsm.UseSign)
	if err != nil {
		return nil, err
	}
	return identity.NodeRequest(n.cfg.Name, admin.Serial, pik, n.hosts())
}

// createCluster puts the first command into the log of a new cluster.
func (m *Member) createCluster(ctx context.Context, caller callers.Caller, rec identityRecord) error {
	if m.State().Cluster.ID == "" {
		cmd := &commands.CreateCluster{ID: rec.Cluster, Name: rec.ClusterName, Owner: rec.Owner,
			Node: m.node.self(rec, model.KeyHash(m.Identity.pic))}
		if _, err := m.Cluster.Apply(ctx, cmd, caller); err != nil {
			return err
		}
	}
	return m.Identity.complete()
}

// complete records that the node is a member for good.
func (id *Identity) complete() error {
	id.mu.Lock()
	defer id.mu.Unlock()
	id.rec.Complete = true
	return id.node.saveIdentity(&id.rec)
}
