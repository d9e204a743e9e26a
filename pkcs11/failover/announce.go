// Several agents, called replicas, can share one credential. Each announces itself, so that the console can list them.

package failover

import (
	"context"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// Announce tells any one node that this replica runs, or has stopped. It gives up when each node has failed once.
func (s *Slot) Announce(ctx context.Context, a p11client.Announce) (p11client.Welcome, error) {
	frame, err := p11client.OpAnnounce.Encode(nil, a)
	if err != nil {
		return p11client.Welcome{}, err
	}

	q := query[p11client.Announce, p11client.Welcome]{slot: s, op: p11client.OpAnnounce, frame: frame, nodes: s.allNodes(), failFast: true}
	welcome, _, err := q.send(ctx)
	return welcome, err
}
