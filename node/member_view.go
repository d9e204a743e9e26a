package node

import "github.com/keyferry/keyferry/cluster/model"

// For returns a copy of the member for answering an actor: its State lacks the isolated slots that the actor may not see. The copy shares its
// components, such as Slots and Keys, with m. They know all slots, so access.Filter must remove the hidden ones from their results.
func (m *Member) For(actor model.Actor) *Member {
	if actor.Kind != model.ByAccount {
		return m
	}
	view := *m
	view.viewer = actor
	return &view
}
