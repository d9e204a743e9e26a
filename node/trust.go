package node

import (
	"context"
	"crypto/ecdsa"
	"crypto/hpke"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/syncpkg"
)

// Whom this node believes. Nothing of it comes from what is being verified: it is the node's own state, and
// the owner certificate that it had when it became a member.

// Trust is which nodes take packages from which: directed edges of the replicated state.
type Trust struct{ m *Member }

// Set makes or removes the edge by which node trusting takes packages from node trusted. An edge to a node
// whose certificate does not hold is not made: nothing could come by it.
func (t *Trust) Set(ctx context.Context, caller callers.Caller, trusting, trusted string, trust bool) error {
	if n, ok := t.m.State().Nodes[trusted]; ok && trust {
		if _, err := t.m.Trust.believe(n, t.m.node.cfg.Now()); err != nil {
			return acts.Refuse("%w; so nobody can trust it", err)
		}
	}
	return t.m.host.Apply(ctx, &commands.SetTrust{Trusting: trusting, Trusted: trusted, Trust: trust}, caller)
}

// believe returns the identity key that a member is registered with, if its certificate is good now: made by
// this cluster's owner key, and within its time.
func (t *Trust) believe(n model.Node, now time.Time) (*ecdsa.PublicKey, error) {
	proving <- struct{}{}
	defer func() { <-proving }()
	pic, err := x509.ParseCertificate(n.Identity)
	if err != nil {
		return nil, fmt.Errorf("the identity certificate of %s cannot be read: %w", n.Name, err)
	}
	poc := identity.OwnerOf(pic, t.m.Identity.Owners())
	if state, problem := judgeCertificate(pic, poc, now); problem != "" && state != CertExpiring {
		return nil, errors.New(problem)
	}
	return identity.CheckIdentity(pic, poc, now)
}

// keyNamed returns the key with the thumbprint kid, if the member has it now, or had it before. The latter is good
// for what it has signed then and this cluster has kept since.
func (t *Trust) keyNamed(n model.Node, kid string, now time.Time) (key *ecdsa.PublicKey, past bool, err error) {
	if key, err = t.believe(n, now); err != nil {
		return nil, false, err
	}
	if print, err := syncpkg.Thumbprint(key); err != nil || print == kid {
		return key, false, err
	}
	for _, p := range slices.Backward(n.Past) {
		pic, err := x509.ParseCertificate(p.Identity)
		if err != nil {
			continue
		}
		key, err := identity.CheckIdentity(pic, identity.OwnerOf(pic, t.m.Identity.OwnersEver(t.m.State())), pic.NotBefore)
		if err != nil {
			continue
		}
		if print, err := syncpkg.Thumbprint(key); err == nil && print == kid {
			return key, true, nil
		}
	}
	return nil, false, fmt.Errorf("it was signed with another key than the identity key of node %s", n.Name)
}

// IdentityKey is the identity key of a node: the present one, or the one with the RFC 7638 SHA-256 thumbprint kid,
// which may be one that was replaced.
func (m *Member) IdentityKey(name, kid string) (*ecdsa.PublicKey, error) {
	n, ok := m.State().Nodes[name]
	if !ok {
		return nil, acts.Refusing(&model.Error{Code: model.NotFound, Message: fmt.Sprintf("there is no node %q in this cluster", name)})
	}
	if kid == "" {
		pic, err := x509.ParseCertificate(n.Identity)
		if err != nil {
			return nil, fmt.Errorf("the identity certificate of %s cannot be read: %w", name, err)
		}
		key, ok := pic.PublicKey.(*ecdsa.PublicKey)
		if !ok {
			return nil, fmt.Errorf("the identity key of %s is not an EC key", name)
		}
		return key, nil
	}
	key, _, err := m.Trust.keyNamed(n, kid, m.node.cfg.Now())
	if err != nil {
		return nil, acts.Refusing(&model.Error{Code: model.NotFound, Message: fmt.Sprintf("node %q has and had no identity key with that fingerprint", name)})
	}
	return key, nil
}

// memberKeys believes what a member has signed, as long as it is a member: receipts, and the keys that it
// receives by. Taking keys from it is another question; see trustIn.
func (t *Trust) memberKeys(now time.Time) syncpkg.Trust {
	return func(clusterID, name, kid string) (*ecdsa.PublicKey, error) {
		s := t.m.State()
		if clusterID != s.Cluster.ID {
			return nil, fmt.Errorf("it was created in another cluster (%s); this is %q (%s)", clusterID, s.Cluster.Name, s.Cluster.ID)
		}
		n, ok := s.Nodes[name]
		if !ok {
			return nil, fmt.Errorf("node %q is not a member of this cluster", name)
		}
		key, _, err := t.keyNamed(n, kid, now)
		return key, err
	}
}

// sealingKeyOf is the key that secrets for a node are sealed to: from a statement that its identity key has
// signed. Every slot that was open there has one, and they all name the same key.
func (t *Trust) sealingKeyOf(name string) (hpke.PublicKey, error) {
	now, s := time.Now(), t.m.State()
	members := t.memberKeys(now)
	trust := func(clusterID, source, kid string) (*ecdsa.PublicKey, error) {
		if source != name {
			return nil, fmt.Errorf("it is not signed by node %s", name)
		}
		return members(clusterID, source, kid)
	}
	if _, ok := s.Nodes[name]; !ok {
		return nil, fmt.Errorf("node %q is not a member of this cluster", name)
	}
	err := acts.Refuse("node %s has not yet sent the key with which authentication codes for it are encrypted: activate one of its slots there", name)
	for _, label := range slices.Sorted(maps.Keys(s.Slots)) {
		seat := s.Slots[label].Seats[name]
		if seat.Receiver == "" {
			continue
		}
		stated, serr := syncpkg.VerifyReceiverKeys(seat.Receiver, trust, now)
		if serr != nil {
			err = fmt.Errorf("the package encryption key of node %s is not trusted: %w", name, serr)
			continue
		}
		return stated.Seal.PublicKey()
	}
	return nil, err
}

// Severed tells what would stop if node trusting did not trust node trusted any more.
func (t *Trust) Severed(trusting, trusted string) (coverage.Severed, error) {
	return coverage.Sever(t.m.State(), trusting, trusted, t.m.node.cfg.Now())
}
