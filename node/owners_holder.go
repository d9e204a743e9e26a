// This file remembers which node has the owner key. The cluster's state does not say, and once that node is removed, nothing else tells a
// lost key from one that is kept offline. It also proves that the owner certifies no other cluster; see isCertifiedLater.

package node

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// An ownerSighting names the node that has last reported the key of an owner.
type ownerSighting struct {
	Node  string
	Owner string // model.CertificateHash of the owner certificate
}

// after returns the sighting once the members have answered a health check.
func (o ownerSighting) after(s *state.State, seen func(node string) acts.Seen) ownerSighting {
	if s.Cluster.Next != nil { // the answers are about the key of the next owner
		return o
	}

	for name := range s.Nodes {
		switch answer := seen(name); {
		case !answer.Answers:
		case answer.Health.HoldsOwner:
			return ownerSighting{Node: name, Owner: model.CertificateHash(s.Cluster.Owner)}
		case name == o.Node:
			o = ownerSighting{}
		}
	}
	return o
}

// holder returns the node with the key of the cluster's present owner, or "".
func (o ownerSighting) holder(s *state.State) string {
	if o.Owner != model.CertificateHash(s.Cluster.Owner) {
		return ""
	}
	return o.Node
}

// noteOwnerHolder stores which node has the owner key, if that has changed.
func (m *Member) noteOwnerHolder() {
	id := m.Identity
	was := id.sighting()
	is := was.after(m.State(), m.Peers.Seen)
	if is == was {
		return
	}

	id.mu.Lock()
	defer id.mu.Unlock()

	rec := id.rec
	rec.OwnerSeen = is
	if err := m.node.saveIdentity(&rec); err != nil {
		m.log.Warn("storing which node has the owner key", "error", err)
		return
	}
	id.rec.OwnerSeen = is
}

func (id *Identity) sighting() ownerSighting {
	id.mu.Lock()
	defer id.mu.Unlock()
	return id.rec.OwnerSeen
}

// OwnerKeyNode returns the node on which the owner key was last seen. It may be offline, or removed. The result is "" if this node has
// never seen the key on a node.
func (m *Member) OwnerKeyNode() string { return m.Identity.sighting().holder(m.State()) }

// OwnerKeyGone reports whether the owner key has left the cluster with holder, and its replacement has not begun.
func OwnerKeyGone(s *state.State, holder string) bool {
	_, member := s.Nodes[holder]
	return holder != "" && !member && s.Cluster.Next == nil
}

// ownerRemedy says what to do when no node with the owner key answers. ifOffline is the advice for a key that is kept offline.
func ownerRemedy(s *state.State, holder, ifOffline string) string {
	switch {
	case s.Cluster.Next != nil:
		return "the owner is being replaced, so finish that first"
	case OwnerKeyGone(s, holder):
		return "it was on " + holder + ", which has been removed. Run \"keyferry identity replace-owner\" on a node of the cluster"
	case holder != "":
		return "start " + holder + ", which has it. If that node is lost, remove it, and run \"keyferry identity replace-owner\""
	}
	return "if the owner key is offline, " + ifOffline + ". If a node has it, start that node. If it is lost, run \"keyferry identity replace-owner\""
}
