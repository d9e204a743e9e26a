package node

import "github.com/keyferry/keyferry/cluster"

// For returns the member as it answers an actor: its State lacks the isolated slots that the actor does not see. Its parts are those
// of m, and know all slots; access.Filter removes them from their results.
func (m *Member) For(actor cluster.Actor) *Member {
	if actor.Kind != cluster.ByAccount {
		return m
	}
	view := *m
	view.viewer = actor
	return &view
}
