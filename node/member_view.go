package node

import "github.com/keyferry/keyferry/internal/cluster/fsm"

// For returns the member as it answers an actor: its State lacks the isolated slots that the actor does not see. Its parts are those
// of m, and know all slots; access.Filter removes them from their results.
func (m *Member) For(actor fsm.Actor) *Member {
	if actor.Kind != fsm.ByAccount {
		return m
	}
	view := *m
	view.viewer = actor
	return &view
}
