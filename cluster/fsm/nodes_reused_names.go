package fsm

import (
	"maps"
	"slices"
	"time"
)

// Another machine can get the name of a node that is gone. The new machine inherits the name's place in applications and in the
// synchronization settings of slots, but these take effect only once it has a new token. It inherits no consent that was given for the
// old node: no invitation, no request for approval, and no place among the nodes of custodians.

// revokeNodeConsent revokes the consent that was given for a node that is no longer a member.
func (s *State) revokeNodeConsent(n Node, m Meta) {
	if s.replays(consentOutlivesNodes) {
		return
	}

	s.meet(incident{Meta: m, event: NodeRemoved, protocol: s.Protocol(), node: n})
	// Remove the node from all splits, not only from the newest: an earlier split stays while some token has its code.
	for _, label := range sorted(s.Slots) {
		slot := s.Slots[label]
		if !slices.ContainsFunc(slot.Custody, func(p Split) bool { return slices.Contains(p.Nodes, n.Name) }) {
			continue
		}
		slot.Custody = slices.Clone(slot.Custody)
		for i, p := range slot.Custody {
			slot.Custody[i].Nodes = slices.DeleteFunc(slices.Clone(p.Nodes), func(name string) bool { return name == n.Name })
		}
		s.Slots = with(s.Slots, label, slot)
	}
}

func (s *State) dropInvites(drop func(Invite) bool) {
	s.Invites = maps.Clone(s.Invites)
	maps.DeleteFunc(s.Invites, func(_ string, i Invite) bool { return drop(i) })
}

// HasNamesake reports whether, in s, a name still belongs to an earlier node than the one that joined at the given time. A new node
// passes through such states while it catches up with the log, and must not take the earlier node's place.
func (s *State) HasNamesake(name string, joined time.Time) bool {
	n, there := s.Nodes[name]
	return there && n.Joined.Before(joined)
}
