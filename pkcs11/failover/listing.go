// When a program searches for objects, this file fetches listings from the nodes, and refreshes the cache with them. Usually one
// node's listing is complete. Otherwise the other nodes are asked too, and their listings are combined.

package failover

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// searchTimeout limits how long a search waits for nodes before it uses the cache as it is.
const searchTimeout = 5 * time.Second

// fullListFrame is the encoded request for a whole listing. It serves for a node that gets the slot during a refresh. Encoding
// cannot fail, because the request cannot be too large.
var fullListFrame, _ = p11client.OpList.Encode(nil, p11client.List{Secrets: true})

// Known implements p11client.Slot.
func (s *Slot) Known() *p11client.Objects { return s.cache.objects.Load() }

// Objects implements p11client.Slot. Each call needs a refresh that starts after it, so calls that arrive during a refresh share the
// next one. If no node can answer, it returns the cached objects, if there are any.
func (s *Slot) Objects(ctx context.Context) (*p11client.Objects, error) {
	c := &s.cache
	startedBefore := c.refreshesStarted.Load()
	select {
	case c.refreshLock <- struct{}{}:
		defer func() { <-c.refreshLock }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}

	if c.lastRefresh <= startedBefore {
		number := c.refreshesStarted.Add(1)
		c.lastRefreshErr = s.refreshCache(ctx)
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		c.lastRefresh = number
	}

	if err := c.lastRefreshErr; err != nil && (isRefusal(err) || s.Known() == nil) {
		return nil, s.recordFailure(ctx, p11client.OpList.Name, err)
	}
	return s.Known(), nil
}

// refreshCache updates the cache from the first listing that can replace it, or else from all that arrive. The caller holds
// cache.refreshLock.
func (s *Slot) refreshCache(ctx context.Context) error {
	c := &s.cache
	q, err := s.newListQuery()
	if err != nil {
		return err
	}
	if s.Known() != nil { // the cache can serve instead, so do not wait long
		q.failFast = true
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, searchTimeout)
		defer cancel()
	}

	before := c.checkpoint()
	received := map[string]p11client.Listing{} // by node name
	tryReplace := func(n *node, l p11client.Listing) bool {
		if last := c.lastListings[n]; l.Version != "" && l.Version == last.Version { // the node has left out what is unchanged
			l.Objects = last.Objects
			l.Gaps = last.Gaps
		}
		c.lastListings[n] = l
		received[n.name] = l
		return c.replace(l, before)
	}

	// Usually the listing of the best node is enough.
	first, winner, err := q.send(ctx)
	if err != nil {
		return err
	}
	if tryReplace(winner.node, first) {
		return nil
	}

	// Ask all other nodes. Update their list first, because the missing objects may be on a node that has just got the slot.
	s.refreshWelcomes(ctx, []*node{winner.node})
	ctx, cancel := context.WithTimeout(ctx, quickTimeout)
	defer cancel()

	others := s.responsiveNodes(q.kind(), s.nodesWithSlot(), winner.node)
	results := make(chan result[p11client.Listing], len(others))
	for _, n := range others {
		single := q
		single.nodes = []*node{n}
		single.failFast = true
		go func() {
			l, x, err := single.send(ctx)
			results <- result[p11client.Listing]{l, x, err}
		}()
	}

	for range others {
		r := <-results
		if r.err == nil && tryReplace(r.exchange.node, r.reply) {
			return nil
		}
	}

	// No listing is enough alone.
	combined := combine(received, s.Known(), before.minIndex)
	if !c.replace(combined, before) {
		c.merge(slices.Collect(maps.Values(received)))
	}
	return nil
}

// newListQuery returns a query that tells each node which version of its listing the agent has. It forgets the listings of nodes
// that no longer have the slot. The caller holds cache.refreshLock.
func (s *Slot) newListQuery() (query[p11client.List, p11client.Listing], error) {
	nodes := s.nodesWithSlot()
	q := query[p11client.List, p11client.Listing]{slot: s, op: p11client.OpList, nodes: nodes, frame: fullListFrame, nodeFrames: map[*node][]byte{}}
	kept := map[*node]p11client.Listing{}
	for _, n := range nodes {
		last := s.cache.lastListings[n]
		frame, err := p11client.OpList.Encode(nil, p11client.List{Known: last.Version, Secrets: true})
		if err != nil {
			return q, err
		}
		q.nodeFrames[n] = frame
		kept[n] = last
	}

	s.cache.lastListings = kept
	return q, nil
}

// responsiveNodes returns those of nodes that are not silent, without except.
func (s *Slot) responsiveNodes(kind requestKind, nodes []*node, except *node) []*node {
	s.mu.Lock()
	defer s.mu.Unlock()
	lowest := lowestLatency(nodes, kind)
	now := time.Now()

	var responsive []*node
	for _, n := range nodes {
		if n != except && !n.isSilent(kind, lowest, now) {
			responsive = append(responsive, n)
		}
	}
	return responsive
}
