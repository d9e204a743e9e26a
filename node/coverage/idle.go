package coverage

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// Idle reports whether a node has nothing to send, because each of its keys is alike on all other nodes or in transit to them.
// That holds for most nodes while a slot is copied, and is much cheaper to find out than all ways. If it reports false, Ways decides.
// answered reports whether such a transit ends soon without a change of the state: the receiver has answered, but not listed the key.
// A transit is a package that has been created for a node, and whose keys that node does not list yet.
func (c *Census) Idle(s *state.State, label, sender string, now time.Time) (idle, answered bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	slot := s.Slots[label]
	c.update(slot, s.Keys[label])
	nodes := c.takers(s, slot, slot.Sync)
	check := c.idle[sender]
	if check == nil || !slices.Equal(check.nodes, nodes) {
		check = &idleCheck{nodes: nodes, pending: map[string]struct{}{}, transits: map[string]transit{}}
		for fp := range c.gaps(nodes) {
			check.pending[fp] = struct{}{}
		}
		c.idle[sender] = check
	}

	check.reopen(s, now)
	var prints []string
	for fp := range check.pending {
		h := c.keys[fp]
		switch _, has := slices.BinarySearch(h.nodes, sender); {
		case has && h.differ:
			return false, false
		case has && !holdAll(h.nodes, nodes):
			prints = append(prints, fp)
		default:
			delete(check.pending, fp)
		}
	}

	trips := s.Trips(label, prints, now)
	for _, fp := range prints {
		going, ending := check.inTransit(s, trips, fp, c.keys[fp].nodes)
		if !going {
			return false, false
		}
		answered = answered || ending
		if !ending {
			delete(check.pending, fp)
		}
	}

	if len(check.pending) == 0 {
		check.pending = map[string]struct{}{} // an emptied map keeps its size
	}
	return true, answered
}

// An idleCheck is what Idle remembers for a sender. A key that needs no package is checked again only if a copy goes or differs,
// one of its transits ends, or other nodes take part.
type idleCheck struct {
	nodes    []string            // that get keys, in order
	pending  map[string]struct{} // fingerprints of the keys to check
	transits map[string]transit  // by package ID
}

// A transit is a package that an idleCheck relies on.
type transit struct {
	created time.Time // the ID of a forgotten package can be used again
	keys    []string
	to      map[string]bool // receivers that had not answered
}

// recheck makes a changed key pending for its holders. If it has only gained equal copies, that concerns only the new holders.
func (c *Census) recheck(fp string, was, is keyHolders) {
	if len(c.idle) == 0 {
		return
	}
	gained := !is.differ && holdAll(is.nodes, was.nodes)
	for _, node := range is.nodes {
		if gained && len(was.nodes) > 0 && was.nodes[0] == node { // both lists are sorted
			was.nodes = was.nodes[1:]
		} else if check := c.idle[node]; check != nil {
			check.pending[fp] = struct{}{}
		}
	}
}

// reopen makes the keys of a package pending if it has been answered, has expired or is forgotten.
func (c *idleCheck) reopen(s *state.State, now time.Time) {
	for id, t := range c.transits {
		p, valid := s.Packages[id]
		valid = valid && p.Created.Equal(t.created)
		for node := range t.to {
			valid = valid && s.Unanswered(&p, node, now)
		}
		if !valid {
			delete(c.transits, id)
			for _, fp := range t.keys {
				c.pending[fp] = struct{}{}
			}
		}
	}
}

// inTransit reports whether a key is in transit to all nodes but its holders, and whether one of those has answered.
// It remembers the unanswered packages.
func (c *idleCheck) inTransit(s *state.State, trips model.Trips, fp string, holders []string) (going, answered bool) {
	for _, node := range c.nodes {
		for len(holders) > 0 && holders[0] < node { // both lists are sorted
			holders = holders[1:]
		}

		if len(holders) > 0 && holders[0] == node {
			continue
		}

		id := trips.To(node, fp, time.Time{}).Package
		if id == "" {
			return false, false
		}

		t, known := c.transits[id]
		if t.to[node] {
			continue
		}

		p := s.Packages[id]
		if _, has := p.Receipts[node]; has {
			answered = true
			continue
		}
		if !known {
			t = transit{created: p.Created, keys: p.Keys, to: map[string]bool{}}
			c.transits[id] = t
		}
		t.to[node] = true
	}

	return true, answered
}
