package failover

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/keyferry/keyferry/internal/p11client"
)

const (
	// floorTTL limits how long listings must have the highest index seen, because a restored cluster counts from the start.
	floorTTL = time.Minute
	// ownChangeTTL limits how long a change by this agent overrides incomplete listings.
	ownChangeTTL = 24 * time.Hour
)

// A view holds the permanent objects of the slot, built from the listings of nodes and the changes of this agent.
type view struct {
	objects atomic.Pointer[p11client.Objects] // sorted by identity; nil before the first listing

	refreshing chan struct{} // full during a refresh; guards the following three
	finished   uint64
	err        error
	last       map[*node]p11client.Listing
	started    atomic.Uint64

	mu      sync.Mutex
	own     map[identity]ownChange
	changes uint64 // made by this agent
	floor   uint64
	floorAt time.Time
	source  []p11client.Object // of the complete listing that objects is equal to, if there is one
}

type identity struct {
	class p11client.Class
	ref   string
}

func identify(o p11client.Object) identity { return identity{o.Class, o.Ref} }

type ownChange struct {
	object *p11client.Object // nil if it was destroyed
	number uint64
	at     time.Time
}

func equal(a, b p11client.Object) bool {
	return identify(a) == identify(b) && a.Label == b.Label && a.Usage == b.Usage && a.Details == b.Details && slices.Equal(a.Mechanisms, b.Mechanisms) &&
		bytes.Equal(a.ID, b.ID) && bytes.Equal(a.Subject, b.Subject) && bytes.Equal(a.Value, b.Value)
}

// A mark is the state of a view when listings were requested.
type mark struct{ changes, floor uint64 }

func (v *view) mark() mark {
	v.mu.Lock()
	defer v.mu.Unlock()
	if time.Since(v.floorAt) > floorTTL {
		v.floor = 0
	}
	return mark{v.changes, v.floor}
}

func (v *view) raiseFloor(index uint64) {
	if index >= v.floor {
		v.floor, v.floorAt = index, time.Now()
	}
}

// replace makes a listing the view, and reports whether it is complete and recent enough for that.
func (v *view) replace(l p11client.Listing, since mark) bool {
	if !l.Complete || !l.Gaps.IsZero() || l.Index < since.floor {
		return false
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.raiseFloor(l.Index)
	if len(v.source) > 0 && slices.EqualFunc(v.source, l.Objects, equal) {
		return true
	}
	all := index(l.Objects)
	for id, own := range v.own {
		o, listed := all[id]
		if own.number <= since.changes && (listed != (own.object != nil) || listed && !equal(o, *own.object)) {
			delete(v.own, id) // another change has overwritten it
		}
	}
	v.publish(all)
	if v.changes == since.changes {
		v.source = l.Objects
	}
	return true
}

// merge adds listings of which none is current. It removes nothing, and accepts new names only if all listings agree.
func (v *view) merge(listings []p11client.Listing) {
	v.mu.Lock()
	defer v.mu.Unlock()
	slices.SortStableFunc(listings, func(a, b p11client.Listing) int { return cmp.Compare(b.Index, a.Index) })
	all, known := v.current(), v.current()
	seen := map[identity]bool{}
	for _, l := range listings {
		for _, o := range l.Objects {
			id := identify(o)
			old, isKnown := known[id]
			switch {
			case o.Temporary || isKnown && l.Index < v.floor:
				continue
			case !seen[id]:
				all[id] = o
			case isKnown && !equal(all[id], o):
				all[id] = old
			}
			seen[id] = true
		}
	}
	v.publish(all)
}

// stored records the objects that this agent has created or renamed.
func (v *view) stored(c p11client.Changed) {
	v.mu.Lock()
	defer v.mu.Unlock()
	changes := map[identity]*p11client.Object{}
	for _, o := range c.Objects {
		if !o.Temporary {
			changes[identify(o)] = &o
		}
	}
	v.record(changes, c.Index)
}

// destroyed records that this agent has destroyed an object. A private key takes its public key and certificates with it; a
// public key cannot be removed separately.
func (v *view) destroyed(id identity, index uint64) {
	if id.class == p11client.PublicKey {
		return
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	changes, all := map[identity]*p11client.Object{id: nil}, v.current()
	if id.class == p11client.PrivateKey {
		changes[identity{p11client.PublicKey, id.ref}] = nil
		for other, o := range all {
			if o.Class == p11client.Certificate && len(all[id].Value) > 0 && bytes.Contains(o.Value, all[id].Value) {
				changes[other] = nil
			}
		}
	}
	v.record(changes, index)
}

// The following functions require v.mu to be held.

func (v *view) record(changes map[identity]*p11client.Object, index uint64) {
	if len(changes) == 0 {
		return
	}
	if v.own == nil {
		v.own = map[identity]ownChange{}
	}
	maps.DeleteFunc(v.own, func(_ identity, c ownChange) bool { return time.Since(c.at) > ownChangeTTL })
	v.changes++
	for id, o := range changes {
		v.own[id] = ownChange{o, v.changes, time.Now()}
	}
	v.raiseFloor(index)
	if v.objects.Load() != nil {
		v.publish(v.current())
	}
}

func (v *view) current() map[identity]p11client.Object {
	if known := v.objects.Load(); known != nil {
		return index(known.All)
	}
	return index(nil)
}

func index(objects []p11client.Object) map[identity]p11client.Object {
	all := make(map[identity]p11client.Object, len(objects))
	for _, o := range objects {
		if !o.Temporary {
			all[identify(o)] = o
		}
	}
	return all
}

// publish applies the changes of this agent to all, and stores the result as the view.
func (v *view) publish(all map[identity]p11client.Object) {
	for id, own := range v.own {
		if delete(all, id); own.object != nil {
			all[id] = *own.object
		}
	}
	sorted := slices.SortedFunc(maps.Values(all), func(a, b p11client.Object) int {
		return cmp.Or(cmp.Compare(a.Class, b.Class), cmp.Compare(a.Ref, b.Ref))
	})
	v.source = nil
	if known := v.objects.Load(); known == nil || !slices.EqualFunc(known.All, sorted, equal) {
		v.objects.Store(&p11client.Objects{All: sorted})
	}
}

// searchTimeout limits how long a search waits for nodes before it uses the last view.
const searchTimeout = 5 * time.Second

// Known implements p11client.Slot.
func (s *Slot) Known() *p11client.Objects { return s.view.objects.Load() }

// Objects implements p11client.Slot. Searches that arrive during a refresh share the next one.
func (s *Slot) Objects(ctx context.Context) (*p11client.Objects, error) {
	v := &s.view
	arrived := v.started.Load()
	select {
	case v.refreshing <- struct{}{}:
		defer func() { <-v.refreshing }()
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
		return nil, s.recordFailure(ctx, p11client.OpList.Name, v.err)
	}
	return s.Known(), nil
}

// firstListFrame is for a node that gets the slot during a refresh. It cannot be too large.
var firstListFrame, _ = p11client.OpList.Encode(nil, p11client.List{Secrets: true})

// refresh updates the view from the first listing without gaps, or else from all that arrive. The caller holds view.refreshing.
func (s *Slot) refresh(ctx context.Context) error {
	v := &s.view
	_, holders := s.members()
	q := query[p11client.List, p11client.Listing]{slot: s, op: p11client.OpList, nodes: holders, frames: map[*node][]byte{}, once: s.Known() != nil}
	q.frame = firstListFrame
	last := map[*node]p11client.Listing{}
	for _, n := range holders {
		frame, err := p11client.OpList.Encode(nil, p11client.List{Known: v.last[n].Version, Secrets: true})
		if err != nil {
			return err
		}
		q.frames[n], last[n] = frame, v.last[n]
	}
	v.last = last
	if q.once {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, searchTimeout)
		defer cancel()
	}

	since := v.mark()
	partial := map[string]p11client.Listing{}
	accept := func(n *node, l p11client.Listing) (complete bool) {
		if known := last[n]; l.Version != "" && l.Version == known.Version {
			l.Objects, l.Gaps = known.Objects, known.Gaps
		}
		last[n], partial[n.name] = l, l
		return v.replace(l, since)
	}
	first, by, err := q.send(ctx)
	if err != nil || accept(by.node, first) {
		return err
	}

	s.greet(ctx, []*node{by.node}) // the rest may be on a node that has just got the slot
	_, holders = s.members()
	ctx, cancel := context.WithTimeout(ctx, quickTimeout)
	defer cancel()
	others := s.responsive(q.kind(), holders, by.node)
	results := make(chan result[p11client.Listing], len(others))
	for _, n := range others {
		q := q
		q.nodes, q.once = []*node{n}, true
		go func() {
			l, by, err := q.send(ctx)
			results <- result[p11client.Listing]{l, by, err}
		}()
	}
	for range others {
		if r := <-results; r.err == nil && accept(r.by.node, r.reply) {
			return nil
		}
	}
	if !v.replace(combine(partial, s.Known(), since.floor), since) {
		v.merge(slices.Collect(maps.Values(partial)))
	}
	return nil
}

// responsive returns the nodes that are not silent, except one.
func (s *Slot) responsive(k requestKind, nodes []*node, except *node) (found []*node) {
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
