package coverage

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
	"unique"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/keycache"
)

// This file is the fast comparison that a Cache uses. Most keys are identical on all nodes that hold them (their holders), and most keys have
// the same holders. Such keys have the same result on the holders and on unavailable nodes, so a pattern computes that result once, and the
// keys share its maps.

// A keyRow holds the results that depend only on the copies of a key.
type keyRow struct {
	KeyCoverage                        // the fields that KeyCoverage.add sets, and the obstacle; Holders is nil
	holders      unique.Handle[string] // the names of the holders, with a zero byte between them
	unidentified bool                  // some holder's copy is not model.Held.Identified
}

// newKeyTable returns a table that merges the copies of each key into one row, and sorts the rows by name.
func newKeyTable() *keycache.Table[keyRow] {
	return &keycache.Table[keyRow]{
		Add: func(s *keyRow, node string, h model.Held) {
			// As in obstacleOf, the key has an obstacle only if every copy has one.
			if len(s.Holders) == 0 || s.obstacle != "" {
				s.obstacle = h.Obstacle
			}
			s.unidentified = s.unidentified || !h.Identified()
			s.add(node, h)
		},
		Finish: func(s *keyRow) {
			s.holders = unique.Make(strings.Join(s.Holders, "\x00"))
			s.Holders = nil
		},
		Compare: func(a, b *keyRow) int { return compareNames(&a.Key, &b.Key) },
	}
}

func compareNames(a, b *KeyName) int {
	if order := strings.Compare(a.Label, b.Label); order != 0 {
		return order
	}
	return cmp.Or(strings.Compare(a.ID, b.ID), strings.Compare(a.Fingerprint, b.Fingerprint))
}

// compare computes the coverage of the slot again. The result equals that of slotCoverage.
func (s *cachedSlot) compare(answers map[string]acts.Seen, now time.Time) {
	c := compareSlot(s.from.state, s.from.slot, answers, nil, now)
	rows := s.table.Rows(c.held)
	deleted := deletedKeys(c.held)
	hidden := c.hidden()
	if s.census != nil {
		s.census.update(c.slot, c.held) // or it would keep old inventories in memory
	}

	s.list = make([]KeyCoverage, len(rows))
	s.made = now
	s.until = time.Time{}

	patterns := map[unique.Handle[string]]*pattern{}
	renamed := false
	for i, row := range rows {
		p := patterns[row.holders]
		if p == nil {
			p = c.pattern(strings.Split(row.holders.Value(), "\x00"))
			patterns[row.holders] = p
		}

		k := &s.list[i]
		*k = row.KeyCoverage
		k.Slot = c.slot.Label
		k.Holders = p.holders
		// A pattern can describe a key whose copies are alike and identified, and that is not being deleted. Other keys get the full
		// comparison. The first key that needs it, or that an available node lacks, calls prepare, which sets s.until.
		usual := !k.unlike && !row.unidentified && !deleted[k.Key.Fingerprint]
		if s.until.IsZero() && (!usual || p.lacking) {
			s.prepare(&c)
		}

		if usual {
			k.Alone = p.alone
			k.Hidden = hidden
			k.unusable = c.unusable
			c.describe(k)
			p.fill(&c, k)
			continue
		}

		c.fill(k)
		k.presences, renamed = presencesOf(k.Nodes), renamed || k.Key != row.Key
	}

	// The full comparison gives a key its current names, which may differ from those by which the rows were sorted.
	if renamed {
		slices.SortFunc(s.list, func(a, b KeyCoverage) int { return compareNames(&a.Key, &b.Key) })
	}
	s.summary = Summarize(s.list)
}

// prepare computes the data that only missing or differing keys need: conflicts, ways, and the expiry of the result.
func (s *cachedSlot) prepare(c *comparison) {
	if s.census == nil {
		s.census = NewCensus()
		s.census.update(c.slot, c.held)
	}

	c.names = s.census.names()
	c.findWays(s.census)
	s.until = c.now.Add(CacheAge)
	for _, inv := range c.held {
		for _, due := range inv.CertificatesDeleted { // from then on, the certificates on the other nodes are outdated
			if due.After(c.now) && due.Before(s.until) {
				s.until = due
			}
		}
	}
}

// deletedKeys returns the fingerprints of the keys that may have a Deletion.
func deletedKeys(held map[string]model.Inventory) map[string]bool {
	deleted := map[string]bool{}
	for _, inv := range held {
		for fp, gone := range inv.Gone {
			if !gone.Due.IsZero() {
				deleted[fp] = true
			}
		}
		for fp := range inv.PendingCertificateDeletions {
			deleted[fp] = true
		}
		for fp := range inv.CertificatesDeleted {
			deleted[fp] = true
		}
	}

	return deleted
}

// A pattern fills in the nodes of keys that are identified and alike on the same holders.
type pattern struct {
	holders []string
	alone   bool // see KeyCoverage.Alone
	lacking bool // an available node lacks the keys

	cells []cell // the nodes where the keys are not present, with the previous key's values

	// The previous key's results. A map is replaced when the next key needs another, and never changed.
	nodes     map[string]Presence
	presences presenceSet
	reasons   map[string]string
	since     map[string]time.Time
}

// A cell is a key on a node where it is not present.
type cell struct {
	node     string
	presence Presence
	why      string
	since    time.Time

	available bool // the node can list its keys, so presence and why depend on the key
	dated     bool // no outage explains the absence, so since depends on the key
	noSlot    bool // the node does not have the slot, so why depends on whether the key is settled
	settled   bool // KeyCoverage.settled of the key for which why was written
}

// pattern returns the pattern for the keys that exactly these sorted nodes hold.
func (c *comparison) pattern(holders []string) *pattern {
	p := &pattern{holders: holders, alone: c.alone(working(holders, c.unusable)), nodes: make(map[string]Presence, len(c.state.Nodes))}
	for node := range c.state.Nodes {
		_, has := slices.BinarySearch(holders, node)
		presence, why := c.unavailable(node, has)
		if presence == "" && has {
			p.nodes[node] = Present
			continue
		}
		since, known := c.outage(node, presence)
		_, seated := c.slot.Seats[node]
		p.cells = append(p.cells, cell{node: node, presence: presence, why: why, since: since, available: presence == "", dated: !known, noSlot: !seated})
		p.nodes[node] = presence
		p.lacking = p.lacking || presence == ""
	}

	p.presences = presencesOf(p.nodes)
	return p
}

// fill is the loop of comparison.fill, for the nodes that can differ from key to key.
func (p *pattern) fill(c *comparison, k *KeyCoverage) {
	first := p.reasons == nil && len(p.cells) > 0
	newNodes := false
	newReasons := first
	newSince := first
	for i := range p.cells {
		cell := &p.cells[i]
		if cell.available {
			presence, why := c.presenceAndWay(k, cell.node, nil)
			newNodes = newNodes || presence != cell.presence
			newReasons = newReasons || why != cell.why
			cell.presence = presence
			cell.why = why
		}

		if cell.noSlot && cell.settled != k.settled() {
			cell.settled, cell.why, newReasons = k.settled(), c.noSlot(cell.node, k.settled()), true
		}

		if cell.dated {
			since := c.since(k, cell.node, cell.presence)
			newSince = newSince || since != cell.since
			cell.since = since
		}
	}

	if newNodes {
		p.nodes = maps.Clone(p.nodes)
		for _, cell := range p.cells {
			p.nodes[cell.node] = cell.presence
		}
		p.presences = presencesOf(p.nodes)
	}

	if newReasons {
		p.reasons = make(map[string]string, len(p.cells))
		for _, cell := range p.cells {
			p.reasons[cell.node] = cell.why
		}
	}

	if newSince {
		p.since = make(map[string]time.Time, len(p.cells))
		for _, cell := range p.cells {
			if !cell.since.IsZero() {
				p.since[cell.node] = cell.since
			}
		}
	}

	k.Nodes = p.nodes
	k.presences = p.presences
	k.Reasons = p.reasons
	k.Lacking = p.since
}
