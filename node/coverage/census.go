package coverage

import (
	"iter"
	"maps"
	"slices"
	"sync"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/keycache"
)

// A Census records which nodes hold which keys of a slot. Building one is linear in the keys of all nodes, so the sync engine
// keeps it, and counts again only the keys that have changed since then. Its exported methods
// are safe for concurrent use.
type Census struct {
	mu      sync.Mutex
	counted map[string]model.KeyList // by node: the keys that it was counted with
	nodes   []string                 // that have a token in the slot, in order
	keys    map[string]keyHolders    // by fingerprint
	byName  map[name][]string        // see names; nil if it must be rebuilt
	same    KnownTokens
	idle    map[string]*idleCheck // by sender
}

// A keyHolders lists the holders of one key.
type keyHolders struct {
	nodes  []string // in order
	names  []name   // the IDs and labels that the key has on any of these nodes
	differ bool     // not all have the same names and certificates stored with it

	unhindered []string // the nodes whose copy has no obstacle, the earliest first; nil until it is needed
}

// A name is a CKA_ID or a CKA_LABEL. The field what holds "ID" or "label", and the field is holds the value.
type name struct{ what, is string }

func namesOf(h model.Held) [2]name { return [2]name{{"ID", h.ID}, {"label", h.Label}} }

func NewCensus() *Census {
	return &Census{counted: map[string]model.KeyList{}, keys: map[string]keyHolders{}, idle: map[string]*idleCheck{}}
}

// update updates the census from the inventories of the nodes with a token in a slot.
func (c *Census) update(slot model.Slot, held map[string]model.Inventory) {
	changed := map[string]struct{}{}
	gained := map[string][]string{}
	for _, node := range c.nodes {
		if _, seated := slot.Seats[node]; !seated {
			c.count(node, model.KeyList{}, changed, gained)
		}
	}

	for node := range slot.Seats {
		c.count(node, held[node].List(), changed, gained)
	}

	c.nodes = slices.Sorted(maps.Keys(slot.Seats)) // including those that have reported no keys yet
	for fp, nodes := range gained {
		if _, also := changed[fp]; also || !c.addHolders(fp, nodes) {
			changed[fp] = struct{}{}
		}
	}

	if len(changed) > 0 {
		c.recount(changed)
	}
}

// addHolders adds new copies of a key without reading those of all other nodes. It fails unless they are like the first copy.
func (c *Census) addHolders(fp string, nodes []string) bool {
	was := c.keys[fp]
	first := profileOf(c.counted[was.nodes[0]].Get(fp))
	if slices.ContainsFunc(nodes, func(node string) bool { return profileOf(c.counted[node].Get(fp)) != first }) {
		return false
	}

	is := keyHolders{nodes: c.nodes, names: was.names, differ: was.differ}
	if len(was.nodes)+len(nodes) < len(c.nodes) {
		is.nodes = append(make([]string, 0, len(was.nodes)+len(nodes)), was.nodes...)
		for _, node := range nodes {
			at, _ := slices.BinarySearch(is.nodes, node)
			is.nodes = slices.Insert(is.nodes, at, node)
		}
	}

	is.nodes = slices.Clip(is.nodes)
	c.recheck(fp, was, is)
	c.keys[fp] = is
	return true
}

// recount reads the copies of some keys on all nodes.
func (c *Census) recount(changed map[string]struct{}) {
	c.byName = nil
	fresh := make(map[string]*holdersBuilder, len(changed))
	for _, node := range c.nodes {
		for fp, h := range keycache.Among(c.counted[node], changed) {
			n := fresh[fp]
			if n == nil {
				n = &holdersBuilder{first: profileOf(h)}
				fresh[fp] = n
			}
			n.add(node, h)
		}
	}

	for fp := range changed {
		n := fresh[fp]
		if n == nil {
			delete(c.keys, fp)
			continue
		}
		if len(n.nodes) == len(c.nodes) { // most keys are on all nodes in the end, and those share one list
			n.nodes = c.nodes
		}
		n.nodes = slices.Clip(n.nodes)
		c.recheck(fp, c.keys[fp], n.keyHolders)
		c.keys[fp] = n.keyHolders
	}
}

// count stores the keys of one node. It adds the node to gained for its new copies of known keys, and other differences to changed.
func (c *Census) count(node string, now model.KeyList, changed map[string]struct{}, gained map[string][]string) {
	before := c.counted[node]
	if len(c.keys) == 0 {
		before.AddChanges(changed, now)
	} else if !before.Same(now) {
		differing := map[string]struct{}{}
		before.AddChanges(differing, now)
		for fp := range differing {
			if _, known := c.keys[fp]; known && !before.Has(fp) {
				gained[fp] = append(gained[fp], node)
			} else {
				changed[fp] = struct{}{}
			}
		}
	}

	c.counted[node] = now
	if now.Len() == 0 {
		delete(c.counted, node)
	}
}

// A holdersBuilder collects the keyHolders of one key. It compares each copy with the first.
type holdersBuilder struct {
	keyHolders
	first copyProfile
}

func (c *holdersBuilder) add(node string, h model.Held) {
	c.nodes = append(c.nodes, node)
	c.differ = c.differ || h.Certs != c.first.certs || h.Stored != c.first.stored
	if len(c.names) > 0 && h.ID == c.first.id && h.Label == c.first.label {
		return
	}
	for _, n := range namesOf(h) {
		if n.is != "" && !slices.Contains(c.names, n) {
			c.names = append(c.names, n)
		}
	}
}

// takers returns the sorted nodes that get keys under a policy.
func (c *Census) takers(s *state.State, slot model.Slot, policy model.SyncPolicy) []string {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(node string) bool {
		_, member := s.Nodes[node]
		return !member || !policy.Takes(node) || slot.Seats[node].Waits
	})
}

// gaps returns the keys that some of nodes lack, or whose names or certificates differ.
func (c *Census) gaps(nodes []string) iter.Seq2[string, keyHolders] {
	return func(yield func(string, keyHolders) bool) {
		all := slices.Equal(nodes, c.nodes)
		for fp, h := range c.keys {
			// If nodes are all nodes of the slot, counting the holders is enough. Otherwise a holder may be outside of nodes.
			if (h.differ || len(h.nodes) < len(nodes) || (!all && !holdAll(h.nodes, nodes))) && !yield(fp, h) {
				return
			}
		}
	}
}

// holdAll reports whether all nodes are among the holders. Both lists must be sorted.
func holdAll(holders, nodes []string) bool {
	i := 0
	for _, holder := range holders {
		if i < len(nodes) && nodes[i] == holder {
			i++
		}
	}
	return i == len(nodes)
}

// names lists the fingerprints of the keys that have a name on some node.
func (c *Census) names() map[name][]string {
	if c.byName == nil {
		c.byName = make(map[name][]string, 2*len(c.keys))
		for fp, h := range c.keys {
			for _, n := range h.names {
				c.byName[n] = append(c.byName[n], fp)
			}
		}
	}
	return c.byName
}
