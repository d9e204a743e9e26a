package node

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/members/peers"
)

// Twins returns the nodes of another cluster with the same ID that have answered this node lately.
func (p *Peers) Twins() []peers.Twin {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.twins
}

// watchTwins looks for such nodes until ctx ends.
func (p *Peers) watchTwins(ctx context.Context) {
	var sought time.Time // when the lost nodes were last asked
	for retry.Sleep(ctx, pollInterval) == nil {
		s := p.m.State()
		before := p.Twins()
		apart := slices.DeleteFunc(slices.Collect(maps.Keys(s.Nodes)), func(name string) bool { return name == p.m.Name() || !p.Seen(name).Apart })
		if (len(apart) == 0 || len(before) > 0) && time.Since(sought) < peers.TwinPause(s, before, p.m.node.cfg.Now()) {
			continue
		}

		sought = time.Now()
		found := peers.FindTwins(ctx, s, apart, p.m.Identity.lostAddresses(), p.m.link.Twin)
		for _, t := range found {
			if !slices.Contains(before, t) {
				p.m.log.Warn("a node of another cluster with the same ID is running", "node", t.Node, "address", t.Address)
			}
		}

		p.mu.Lock()
		p.twins = found
		p.mu.Unlock()
	}
}

// displaced reports whether another cluster answers at the address of a member.
func (p *Peers) displaced(name string) bool {
	return slices.ContainsFunc(p.Twins(), func(t peers.Twin) bool { return t.Member == name })
}

// lostAddresses returns where the nodes of the lost cluster were, if this node has restored it.
func (id *Identity) lostAddresses() []string {
	id.mu.Lock()
	defer id.mu.Unlock()
	return id.rec.Lost
}
