package failover

import (
	"context"
	"sync"

	"github.com/keyferry/keyferry/internal/p11client"
)

// Abilities implements p11client.Slot. A node that is down counts with what it told last, because programs read the list only once.
func (s *Slot) Abilities(ctx context.Context) *p11client.Abilities {
	_, holders := s.members()
	var asked sync.WaitGroup
	s.mu.Lock()
	for _, n := range holders {
		if !n.greeted && n.down.IsZero() {
			asked.Go(func() { n.hello(ctx, helloTimeout) })
		}
	}
	s.mu.Unlock()
	asked.Wait()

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
