package fsm

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// Another machine can get the name of a node that is gone. The new machine inherits the name's place in applications and in the
// synchronization settings of slots, but these take effect only once it has a new token. It inherits no consent that was given for the
// old node: no invitation, no request for approval, and no place among the nodes of custodians.

// revokeNodeConsent revokes the consent that was given for a node that is no longer a member.
func revokeNodeConsent(s *state.State, n model.Node, m model.Meta) {
	if s.Replays(earlier.ConsentOutlivesNodes) {
		return
	}

	handleIncident(s, state.Incident{Meta: m, Event: model.NodeRemoved, Protocol: s.Protocol(), Node: n})
	// Remove the node from all splits, not only from the newest: an earlier split stays while some token has its code.
	for _, label := range cow.SortedKeys(s.Slots) {
		slot := s.Slots[label]
		if !slices.ContainsFunc(slot.Custody, func(p model.Split) bool { return slices.Contains(p.Nodes, n.Name) }) {
			continue
		}
		slot.Custody = slices.Clone(slot.Custody)
		for i, p := range slot.Custody {
			slot.Custody[i].Nodes = slices.DeleteFunc(slices.Clone(p.Nodes), func(name string) bool { return name == n.Name })
		}
		s.Slots = cow.With(s.Slots, label, slot)
	}
}
