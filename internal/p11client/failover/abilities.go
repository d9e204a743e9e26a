package failover

import (
	"context"

	"github.com/keyferry/keyferry/internal/p11client"
)

// Abilities implements p11client.Slot. A node that is down counts with what it told last, because programs read the list only once.
// It also brings the rights in Welcome up to date.
func (s *Slot) Abilities(ctx context.Context) *p11client.Abilities {
	_, holders := s.members()
	s.greet(ctx, holders)
	_, holders = s.members()

	s.mu.Lock()
	defer s.mu.Unlock()
	all := p11client.Abilities{Mechanisms: map[uint64]p11client.Sizes{}}
	for _, n := range holders {
		if n.abilities == nil {
			continue
		}
		all.Domain = all.Domain || n.abilities.Domain
		for number, sizes := range n.abilities.Mechanisms {
			all.Mechanisms[number] = all.Mechanisms[number].Or(sizes)
		}
	}
	if len(all.Mechanisms) == 0 {
		return nil
	}
	return &all
}
