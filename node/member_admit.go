package node

import (
	"crypto"
	"crypto/x509"
	"fmt"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/members/peers"
)

// A node that was away may have missed that another got a new identity key, and learns of it only from a node that it admits. So while it
// sees no majority, it also admits a key for which the registered one has vouched, or whose certificate is later.

// admits returns an error unless a certificate belongs to a member. It must be for the registered identity key, under any owner, or be a
// later certificate for a key that may be new. That second case is for replaced machines, which have no lineage.
func (m *Member) admits(name string, pic *x509.Certificate) error {
	n, err := m.known(name)
	if err != nil || n.Admits(model.KeyHash(pic)) {
		return err
	}

	registered, err := x509.ParseCertificate(n.Identity)
	if err != nil || !pic.NotBefore.After(registered.NotBefore) || !m.mayBeNewKey(n, pic) {
		return fmt.Errorf("the identity key is not the one that node %q is known by", name)
	}
	return nil
}

// isVouchedFor reports whether the lineage in leaf proves that the key of pic has replaced the registered one. Dates play no part in that.
func (m *Member) isVouchedFor(name string, pic, leaf *x509.Certificate) bool {
	n, err := m.known(name)
	if err != nil || !m.mayBeNewKey(n, pic) {
		return false
	}

	registered, err := x509.ParseCertificate(n.Identity)
	return err == nil && peers.LineageLeads(leaf, registered, pic, m.lineagePosition(name))
}

// mayBeNewKey reports whether this node may have missed that n got the key of pic. The current owner must have certified it in that name.
func (m *Member) mayBeNewKey(n model.Node, pic *x509.Certificate) bool {
	key := model.KeyHash(pic)
	if m.Cluster.Status().Quorum || pic.Subject.CommonName != n.Name || n.Had(key) || m.State().KnowsIdentity(key) {
		return false
	}
	return identity.MadeBy(pic, identity.OwnerOf(pic, m.Identity.Owners())) == nil
}

// lineagePosition returns how far this node knows the history of the cluster, for the lineage of the member name.
func (m *Member) lineagePosition(name string) peers.Position {
	s := m.State()
	m.Identity.mu.Lock()
	defer m.Identity.mu.Unlock()
	at := peers.Position{Cluster: m.Identity.rec.Cluster, Node: name, Era: s.Era(), Index: s.Index}
	if m.behind.Load() { // it knows the members of a later state; see nodes
		at.Index = max(at.Index, m.Identity.rec.MembersAt)
	}
	return at
}

// vouch returns this node's lineage, in which old also names the key of next. The cluster must have registered next. A key that no longer
// signs must not prevent its own replacement, so the lineage then stays as it is.
func (rn *renewal) vouch(old crypto.Signer, next *x509.Certificate) []byte {
	rn.m.Identity.mu.Lock()
	earlier := rn.m.Identity.rec.Lineage
	rn.m.Identity.mu.Unlock()

	extended, err := peers.ExtendLineage(earlier, old, next, rn.m.lineagePosition(rn.m.Name()))
	if err != nil {
		rn.m.log.Warn("a node that is offline will accept the new identity key only if its certificate is later than the old one", "error", err)
		return earlier
	}
	return extended
}
