package node

import (
	"crypto"
	"crypto/x509"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/members/peers"
)

// A node that was away may have missed that another got a new identity key, and learns of it only from a node that it admits. So while it
// sees no majority, it also admits a key that provably belongs to this cluster. The owner's signature alone does not prove that, because
// an owner from "identity gen-owner" can certify a node of the same name in another cluster.

// admits returns an error unless a certificate belongs to a member. It must be for the registered identity key, under any owner, or for a
// key that this node has missed.
func (m *Member) admits(name string, pic *x509.Certificate) error {
	n, err := m.known(name)
	key := model.KeyHash(pic)
	if err != nil || n.Admits(key) {
		return err
	}

	proved := m.hasRecorded(name, key) || m.Peers.nameAsLeader(key) || m.isCertifiedLater(n, pic)
	if !proved || !m.mayBeNewKey(n, pic) {
		return fmt.Errorf("the identity key is not the one that node %q is known by", name)
	}
	return nil
}

// hasRecorded reports whether this node's own record has a key for a member. That record is ahead of the state while a new node replays
// the log.
func (m *Member) hasRecorded(name, key string) bool {
	return slices.ContainsFunc(m.otherMembers(), func(n model.Node) bool { return n.Name == name && n.Key == key })
}

// nameAsLeader reports whether a member that is ahead of this node follows a leader with that identity key.
func (p *Peers) nameAsLeader(key string) bool {
	index := p.m.State().Index
	p.mu.Lock()
	defer p.mu.Unlock()

	for _, s := range p.seen {
		if answering(s) && s.Health.Index > index && s.Health.LeaderKey == key {
			return true
		}
	}
	return false
}

// isCertifiedLater reports whether pic is later than the registered certificate of n, and from an owner that certifies only this cluster.
// That is all that a replaced machine can show if no other member answers.
func (m *Member) isCertifiedLater(n model.Node, pic *x509.Certificate) bool {
	registered, err := x509.ParseCertificate(n.Identity)
	if err != nil || !pic.NotBefore.After(registered.NotBefore) {
		return false
	}

	poc := identity.OwnerOf(pic, m.Identity.Owners())
	seen := m.Identity.sighting()
	onMember := seen.Node != "" && seen.Owner == model.CertificateHash(poc.Raw)
	return onMember || identity.HasOrigin(poc)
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
		rn.m.log.Warn("the old identity key has not vouched for the new one, so a node that is offline may need another member to learn of it", "error", err)
		return earlier
	}
	return extended
}
