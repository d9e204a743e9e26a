// Package coverage computes which node has which key, why others lack it, and what is lost or stays closed when a node fails. It reads the
// replicated state and the health of the nodes, and changes nothing. A seat is the token that one node has in a slot, and its inventory lists
// the keys that the node has reported there. A holder is a node that has a key. An obstacle is a reason why a key cannot leave its token. A
// way is the state of copying a key to one node.
package coverage

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/entries"
)

// Presence is the state of a key on a node.
type Presence string

// The states of a key on a node.
const (
	Present        Presence = "present"
	Incomplete     Presence = "incomplete" // the key is there, without its current names, public key object or certificates
	Missing        Presence = "missing"
	Differs        Presence = "differs"         // another key there has its ID, or a label that they may not share
	NotExtractable Presence = "not extractable" // it is missing there, and cannot be copied
	SlotDown       Presence = "slot down"       // the slot is closed there, or not there at all
	Unknown        Presence = "unknown"         // the node does not answer, or has not listed its keys yet
	Removed        Presence = "removed"         // it was there, and was removed there
	LeftOut        Presence = "left out"        // the policy of the slot excludes the node
)

// Gap reports whether a node is known to lack a key that it should have.
func (p Presence) Gap() bool {
	return p == Missing || p == Differs || p == NotExtractable || p == Removed
}

// KeyCoverage is one key of a slot, and which nodes have it.
type KeyCoverage struct {
	Slot    string              `json:"slot"`
	Key     KeyName             `json:"key"`
	Nodes   map[string]Presence `json:"nodes"`             // the state of the key, by node
	Reasons map[string]string   `json:"reasons,omitempty"` // by node: why it is not present, and what to do

	Lacking map[string]time.Time `json:"lacking_since,omitempty"` // by node: since when it has not been present, if that is known
	Others  map[string]string    `json:"others,omitempty"`        // by node where it differs: fingerprint of the key that has its ID or label there
	Ways    map[string]WayState  `json:"ways,omitempty"`          // by node where it is missing: the state of copying it
	Same    [][]string           `json:"same_token,omitempty"`    // groups of nodes that see the same token, and so have only one copy

	Deleted  map[string][]string `json:"deleted_objects,omitempty"` // by node: objects of the key that were deleted there, and that other nodes have
	Failures map[string]string   `json:"failures,omitempty"`        // by node: why several packages in a row have not brought or updated the key

	Unverified []string `json:"unverified,omitempty"` // nodes whose key matches by name only: see LastCopies

	Deletion *Deletion `json:"deletion,omitempty"` // set if a program has deleted it or its certificates on a node, and others are about to follow

	Stays    bool              `json:"stays,omitempty"`    // it cannot be copied to other nodes, and that cannot be changed
	Confined bool              `json:"confined,omitempty"` // it stays, is on one token, and was not made non-extractable by Keyferry after its copies
	Accepted *model.Acceptance `json:"accepted,omitempty"` // set if a user has accepted that it stays where it is: other nodes are then no gap

	Since   time.Time   `json:"since"`                         // when the first node reported it
	Holders []string    `json:"holders"`                       // the nodes that have the key
	Alone   bool        `json:"alone,omitempty"`               // it is on only one token, which several nodes may see
	Device  bool        `json:"copied_by_device,omitempty"`    // the HSMs copy the keys of the slot themselves
	Hidden  bool        `json:"copies_unknown,omitempty"`      // all nodes see one token, which the HSMs copy, so only they know the number of copies
	Certs   int         `json:"certificates"`                  // the highest number of certificates that it has on a node
	Differ  bool        `json:"certificates_differ,omitempty"` // its certificates are not the same on all nodes that have it
	first   copyProfile // of the first holder's copy
	unlike  bool        // the copies differ in names or objects, or need a full comparison

	unusable   []string // nodes whose tokens do not count
	obstacle   string
	unhindered bool
	presences  presenceSet // of Nodes, if a Cache has made the key
}

// A copyProfile is equal for copies with the same names and objects.
type copyProfile struct {
	id, label, stored string
	certs             model.Certs
	extra             int
}

func profileOf(h model.Held) copyProfile {
	return copyProfile{h.ID, h.Label, h.Stored, h.Certs, h.Extra}
}

// WhyStays says why the key cannot be copied, and what to do.
func (k KeyCoverage) WhyStays() string { return ObstacleWords(k.obstacle) }

// Unhindered reports whether it is known that no copy of the key has an obstacle.
func (k KeyCoverage) Unhindered() bool { return k.unhindered }

// A KeyName identifies a key.
type KeyName struct {
	ID          string `json:"id"`          // CKA_ID, in hexadecimal
	Label       string `json:"label"`       // CKA_LABEL
	Type        string `json:"type"`        // such as "EC P-384", "RSA 2048" or "AES 256"
	Class       string `json:"class"`       // model.PrivateKey or model.SecretKey
	Fingerprint string `json:"fingerprint"` // the same on every node that has the key
}

// Leaves reports whether a program has deleted the key on a node, and the others follow automatically.
func (k KeyCoverage) Leaves() bool {
	return k.Deletion != nil && !k.Deletion.Undecided() && !k.Deletion.Certs
}

// Single reports whether the key would be lost with one token, as far as is known.
func (k KeyCoverage) Single() bool { return k.Alone && !k.Hidden }

// TokenWords explains what it means for the key that some nodes see the same token.
func (k KeyCoverage) TokenWords(nodes []string) string {
	if k.Device {
		return ListOf(nodes) + " see the same token, and its HSM copies the keys itself"
	}
	return SameTokenWords(nodes)
}

// Complete reports whether every node that should have the key has it, and the key is not confined to one token.
func (k KeyCoverage) Complete() bool { return !k.Confined && !k.has(^completeSet) }

// Of returns the coverage of all keys. It is a pure function of the state, the health of the nodes and the time, at which
// packages expire. Its cost is linear in keys times nodes; a Cache is faster for repeated calls.
func Of(s *state.State, seen func(string) acts.Seen, now time.Time) []KeyCoverage {
	answers := map[string]acts.Seen{}
	for name := range s.Nodes {
		answers[name] = seen(name)
	}
	list := []KeyCoverage{}
	for _, slot := range s.Slots {
		list = append(list, slotCoverage(s, slot, answers, now)...)
	}
	slices.SortFunc(list, func(a, b KeyCoverage) int {
		return cmp.Or(cmp.Compare(a.Slot, b.Slot), compareNames(&a.Key, &b.Key))
	})
	return list
}

// A comparison holds the inventories of one slot, indexed for queries about each key.
type comparison struct {
	state   *state.State
	slot    model.Slot
	held    map[string]model.Inventory
	names   map[name][]string // fingerprints of the keys that have it on some node
	answers map[string]acts.Seen
	found   map[conflictQuery]string // cached results of otherKey

	same   Tokens
	groups [][]string // same.Groups()

	unusable []string            // nodes whose tokens do not count
	alike    map[string][]string // model.Slot.Lookalikes

	reports *entries.Slot      // compares the names and certificates of the copies
	ways    map[model.Pair]Way // where keys are copied automatically
	now     time.Time
}

// compareSlot prepares the comparison of a slot's keys. The ways are added by findWays.
func compareSlot(s *state.State, slot model.Slot, answers map[string]acts.Seen, names map[name][]string, now time.Time) comparison {
	same := SameTokens(slot)
	return comparison{state: s, slot: slot, held: s.Keys[slot.Label], names: names, answers: answers,
		found: map[conflictQuery]string{}, same: same, groups: same.Groups(), unusable: s.Copies(slot.Label).Unusable(),
		alike: slot.Lookalikes(), reports: entries.In(s, slot, now), now: now}
}

// A conflictQuery is the key for a cached result of comparison.otherKey.
type conflictQuery struct {
	name
	node, holders string
	shareable     bool // the name is the label of a key that may share it
}

// slotCoverage returns the coverage of all keys of a slot, in no particular order.
func slotCoverage(s *state.State, slot model.Slot, answers map[string]acts.Seen, now time.Time) []KeyCoverage {
	held := s.Keys[slot.Label]
	keys := map[string]*KeyCoverage{}
	for _, node := range slices.Sorted(maps.Keys(held)) {
		for fp, h := range held[node].List().All() {
			c := keys[fp]
			if c == nil {
				c = &KeyCoverage{Slot: slot.Label, Since: h.Since}
				keys[fp] = c
			}
			c.add(node, h)
		}
	}

	c := NewCensus()
	c.update(slot, held)
	compare := compareSlot(s, slot, answers, c.names(), now)
	compare.findWays(c)
	list := make([]KeyCoverage, 0, len(keys))
	for _, c := range keys {
		compare.fill(c)
		list = append(list, *c)
	}
	return list
}

// OneKey returns the coverage of a single key that some node holds. Its cost is linear in the keys of the slot.
func OneKey(s *state.State, slot model.Slot, fp string, seen func(string) acts.Seen, now time.Time) KeyCoverage {
	held := s.Keys[slot.Label]
	answers := map[string]acts.Seen{}
	for name := range s.Nodes {
		answers[name] = seen(name)
	}

	c := KeyCoverage{Slot: slot.Label}
	for _, node := range slices.Sorted(maps.Keys(held)) {
		if h, ok := held[node].List().Lookup(fp); ok {
			c.add(node, h)
		}
	}

	compare := compareSlot(s, slot, answers, namedLike(held, c.Key), now)
	// A key that is alike on all nodes of the slot has no ways, so the census is not needed.
	if len(c.Holders) < len(slot.Seats) || c.unlike {
		compare.findWays(NewCensus())
	}
	compare.fill(&c)
	return c
}

// findWays computes the ways of missing keys, if the slot copies them automatically.
func (c *comparison) findWays(in *Census) {
	if !c.slot.Sync.ByItself() {
		return
	}
	c.ways = map[model.Pair]Way{}
	for _, w := range in.Ways(c.state, c.slot.Label, c.slot.Sync, c.now) {
		c.ways[model.Pair{Key: w.Key, Node: w.Node}] = w
	}
}

// add counts a node that holds the key.
func (k *KeyCoverage) add(node string, h model.Held) {
	if k.Key.Fingerprint == "" {
		k.Key = KeyName{ID: h.ID, Label: h.Label, Type: h.Type, Class: h.Class, Fingerprint: h.Fingerprint}
	}
	if k.Since.IsZero() || h.Since.Before(k.Since) {
		k.Since = h.Since
	}
	if len(h.Type) > len(k.Key.Type) { // a token may not report the size of an imported key
		k.Key.Type = h.Type
	}
	if len(k.Holders) == 0 {
		k.first = profileOf(h)
		k.unhindered = true
	}

	k.unhindered = k.unhindered && h.Obstacle == ""
	k.unlike = k.unlike || k.first != profileOf(h) || mayBeAside(h)
	k.Differ = k.Differ || k.first.certs != h.Certs
	k.Holders = append(k.Holders, node)
	k.Certs = max(k.Certs, h.Certificates)
}

// fill sets the presence of the key on each node, with the reason and the time for nodes that lack it.
func (c *comparison) fill(k *KeyCoverage) {
	c.countCopies(k)
	k.Hidden = c.hidden()
	k.Deletion = DeletionOf(c.state, c.slot.Label, k.Key.Fingerprint)
	k.obstacle = obstacleOf(k, c.held)
	c.describe(k)

	k.Nodes = make(map[string]Presence, len(c.state.Nodes))
	faulty := c.compareCopies(k)
	for node := range c.state.Nodes {
		p, why := c.presenceAndWay(k, node, faulty)
		k.Nodes[node] = p
		if p == Present {
			continue
		}
		if k.Reasons == nil {
			k.Reasons = map[string]string{}
			k.Lacking = map[string]time.Time{}
		}
		k.Reasons[node] = why
		if since := c.since(k, node, p); !since.IsZero() {
			k.Lacking[node] = since
		}
	}
}

// describe adds what follows from the slot and from the key's obstacle.
func (c *comparison) describe(k *KeyCoverage) {
	k.Device = c.slot.Sync.Mode == model.ByDevice
	k.Same = c.groups
	k.Stays = !k.Device && isPermanent(k.obstacle)
	k.Confined = c.confined(k)
	if a, accepted := c.state.Acceptance(c.slot.Label, k.Key.Fingerprint); accepted {
		k.Accepted = new(a)
	}
}

// presenceAndWay returns the presence of a key on a node with its reason, and notes its way there.
func (c *comparison) presenceAndWay(k *KeyCoverage, node string, faulty map[string]faults) (Presence, string) {
	p, why := c.presence(k, node)
	if f, found := faulty[node]; found && p == Present {
		p, why = c.incomplete(k, node, f)
	}
	if p != Missing && p != Incomplete {
		return p, why
	}

	if w, ok := c.ways[model.Pair{Key: k.Key.Fingerprint, Node: node}]; ok {
		k.note(w)
		if p == Missing {
			why = w.Words(c.now)
		}
	}
	return p, why
}

// failureThreshold is the number of failed packages from which a key is reported as a problem.
const failureThreshold = 2

// note records the state of copying the key to a node.
func (k *KeyCoverage) note(w Way) {
	if k.Ways == nil {
		k.Ways = map[string]WayState{}
	}
	k.Ways[w.Node] = w.State
	if w.Tries < failureThreshold || (w.State != WayDue && w.State != WayGoing) {
		return
	}
	if k.Failures == nil {
		k.Failures = map[string]string{}
	}
	k.Failures[w.Node] = cmp.Or(w.Failure, "no reason is known")
}

// outage returns since when a node is offline or its slot is closed, if that is the cause of p.
func (c *comparison) outage(node string, p Presence) (since time.Time, known bool) {
	switch p {
	case Unknown:
		if seen := c.answers[node]; !seen.Answers {
			return seen.Last, true
		}
	case SlotDown:
		seat, ok := c.slot.Seats[node]
		return seat.Since, ok
	}
	return time.Time{}, false
}

// since returns since when a node lacks a key, or its presence is unknown. It returns the zero time if that is not known.
func (c *comparison) since(k *KeyCoverage, node string, p Presence) time.Time {
	if since, known := c.outage(node, p); known {
		return since
	}

	seat, ok := c.slot.Seats[node]
	other := c.same.Holder(c.held, node, k.Key.Fingerprint)
	gone, removed := c.same.removed(c.held, node, k.Key.Fingerprint)
	switch {
	case p == Incomplete:
		var changed time.Time
		for _, holder := range k.Holders {
			changed = Latest(changed, c.held[holder].List().Get(k.Key.Fingerprint).StoredSince)
		}
		return Latest(changed, c.held[node].List().Get(k.Key.Fingerprint).Since)
	// A removed key is only Missing on a node that shares its token with the node on which users decide about the removal.
	case p == Removed || (p == Missing && removed):
		return gone.At
	// Another node lists the key on the same token, and this one does not: see unlisted.
	case other != "" && (p == Missing || (p == Unknown && seat.State == model.Active)):
		return c.held[other].List().Get(k.Key.Fingerprint).Since
	case ok && p == Unknown:
		return seat.Since
	case k.Since.Before(c.state.Nodes[node].Joined):
		return c.state.Nodes[node].Joined
	}

	return k.Since
}

// namedLike lists the keys that have the ID or the label of one key on some node.
func namedLike(held map[string]model.Inventory, key KeyName) map[name][]string {
	names := map[name][]string{}
	listed := map[[2]string]bool{}
	for _, inv := range held {
		for fp, h := range inv.List().All() {
			if h.ID != key.ID && h.Label != key.Label {
				continue
			}
			for _, n := range namesOf(h) {
				if once := [2]string{n.what, fp}; n.is != "" && (n.is == key.ID || n.is == key.Label) && !listed[once] {
					names[n] = append(names[n], fp)
					listed[once] = true
				}
			}
		}
	}

	return names
}

// A Summary counts keys by how completely the nodes have them.
type Summary struct {
	Keys       int      `json:"keys"`       // all keys
	Everywhere int      `json:"everywhere"` // keys that are present on every node, and are not counted in Gaps or Accepted
	Gaps       int      `json:"gaps"`       // keys that are missing or differ on a node, or are on one token and cannot be copied, unless that is accepted
	Stuck      int      `json:"stuck"`      // those of Gaps that cannot be copied
	Accepted   int      `json:"accepted"`   // keys that would be in Gaps, but that a person has accepted
	Incomplete int      `json:"incomplete"` // keys that a node has without their current names or objects; they may also be missing on others
	Unknown    int      `json:"unknown"`    // keys without a known gap, for which a node is offline or its slot is closed
	Alone      []string `json:"alone"`      // labels of the keys that only one node has
}

// Open returns the number of gaps that can be closed.
func (s Summary) Open() int { return s.Gaps - s.Stuck }

// Summarize counts a coverage.
func Summarize(list []KeyCoverage) Summary {
	s := Summary{Keys: len(list), Alone: []string{}}
	for _, k := range list {
		gap := k.Lacks() || k.Confined
		unknown := k.has(unknownSet)
		incomplete := k.Incomplete()
		if incomplete {
			s.Incomplete++
		}

		switch {
		case gap && k.Accepted != nil:
			s.Accepted++
		case gap:
			s.Gaps++
			if k.Stuck() {
				s.Stuck++
			}
		case unknown:
			s.Unknown++
		case !incomplete:
			s.Everywhere++
		}

		if !k.Leaves() {
			for range k.LastCopies() {
				s.Alone = append(s.Alone, cmp.Or(k.Key.Label, k.Key.ID))
			}
		}
	}

	return s
}

// Lacks reports whether a node that should have the key is known to lack it.
func (k KeyCoverage) Lacks() bool {
	if k.Leaves() {
		return false
	}
	if k.Stays && len(k.Unverified) > 0 { // that never resolves, so it needs a decision like a gap
		return true
	}
	return k.has(gapSet)
}
