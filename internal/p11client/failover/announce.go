package failover

import (
	"context"

	"github.com/keyferry/keyferry/internal/p11client"
)

// Announce tells one node of this copy of a client for replicas. It gives up when each node has failed once.
func (s *Slot) Announce(ctx context.Context, a p11client.Announce) (p11client.Welcome, error) {
	frame, err := p11client.OpAnnounce.Encode(nil, a)
	if err != nil {
		return p11client.Welcome{}, err
	}
	all, _ := s.members()
	w, _, err := query[p11client.Announce, p11client.Welcome]{slot: s, op: p11client.OpAnnounce, frame: frame, nodes: all, once: true}.send(ctx)
	return w, err
}
