package failover

import (
	"context"
	"time"

	"github.com/keyferry/keyferry/internal/p11client"
)

// searchPatience limits how long a search waits for nodes before it uses the last view.
const searchPatience = 5 * time.Second

// Known implements p11client.Slot.
func (s *Slot) Known() *p11client.Objects { return s.view.objects.Load() }

// Objects implements p11client.Slot. Searches that arrive during a refresh share the next one.
func (s *Slot) Objects(ctx context.Context) (*p11client.Objects, error) {
	v := &s.view
	arrived := v.started.Load()
	select {
	case v.turn <- struct{}{}:
		defer func() { <-v.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if v.finished <= arrived {
		number := v.started.Add(1)
		v.err = s.refresh(ctx)
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		v.finished = number
	}
	if v.err != nil && (refused(v.err) || s.Known() == nil) {
		return nil, s.note(ctx, p11client.OpList.Name, v.err)
	}
	return s.Known(), nil
}

// refresh updates the view from the first complete listing, or else from all that arrive. The caller holds view.turn.
func (s *Slot) refresh(ctx context.Context) error {
	v := &s.view
	_, holders := s.members()
	q := question[p11client.List, p11client.Listing]{slot: s, op: p11client.OpList, nodes: holders, frames: map[*node][]byte{}, once: s.Known() != nil}
	last := map[*node]p11client.Listing{}
	for _, n := range holders {
		frame, err := p11client.OpList.Encode(nil, p11client.List{Known: v.last[n].Version})
		if err != nil {
			return err
		}
		q.frames[n], last[n] = frame, v.last[n]
	}
	v.last = last
	if q.once {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, searchPatience)
		defer cancel()
	}

	since := v.mark()
	var partial []p11client.Listing
	accept := func(n *node, l p11client.Listing) (complete bool) {
		if known := last[n]; l.Version != "" && l.Version == known.Version {
			l.Objects = known.Objects
		}
		last[n], partial = l, append(partial, l)
		return v.replace(l, since)
	}
	first, by, err := q.ask(ctx)
	if err != nil || accept(by.node, first) {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, quickTimeout)
	defer cancel()
	others := s.responsive(q.kind(), holders, by.node)
	results := make(chan result[p11client.Listing], len(others))
	for _, n := range others {
		q := q
		q.nodes, q.once = []*node{n}, true
		go func() {
			l, by, err := q.ask(ctx)
			results <- result[p11client.Listing]{l, by, err}
		}()
	}
	for range others {
		if r := <-results; r.err == nil && accept(r.by.node, r.reply) {
			return nil
		}
	}
	v.merge(partial)
	return nil
}

// responsive returns the nodes that are not silent, except one.
func (s *Slot) responsive(k kind, nodes []*node, except *node) (found []*node) {
	s.mu.Lock()
	defer s.mu.Unlock()
	least, now := fastest(nodes, k), time.Now()
	for _, n := range nodes {
		if n != except && !n.silent(k, least, now) {
			found = append(found, n)
		}
	}
	return found
}
