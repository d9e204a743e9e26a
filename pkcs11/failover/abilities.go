// The HSMs of a slot can differ, but a program sees one list of mechanisms. This file computes it.

package failover

import (
	"context"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// Abilities implements p11client.Slot. It returns the union of the nodes' mechanisms. A node that is down counts with what it
// reported last, because programs read the list only once. It also brings the rights in Welcome up to date.
func (s *Slot) Abilities(ctx context.Context) *p11client.Abilities {
	s.refreshWelcomes(ctx, s.nodesWithSlot())
	nodes := s.nodesWithSlot() // the replies may have changed the list

	s.mu.Lock()
	defer s.mu.Unlock()
	union := p11client.Abilities{Mechanisms: map[uint64]p11client.Sizes{}}
	for _, n := range nodes {
		if n.abilities == nil {
			continue
		}
		union.Domain = union.Domain || n.abilities.Domain
		for mechanism, sizes := range n.abilities.Mechanisms {
			union.Mechanisms[mechanism] = union.Mechanisms[mechanism].Or(sizes)
		}
	}

	if len(union.Mechanisms) == 0 {
		return nil
	}
	return &union
}
