package situation

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/coverage"
)

// This file is the one place that counts keys by their state for people. Alerts, the overview, the lists and "keyferry status" take their
// numbers from it. coverage.Summary and coverage.Tally are the released counts for programs, which do not tell a closed slot from an offline node.

// KeyCounts counts the keys of a slot or of the cluster. Nodes that do not have a key's slot are left out.
type KeyCounts struct {
	All      int
	Vanished int // keys that are on no node any more; not counted in All

	// The state of the copies. Each key is counted in the first of these that applies, so they add up to All.
	Missing      Share // a node that should have the key lacks it
	Incomplete   Share // a node has the key without its current names or certificates
	Closed       int   // no node can use it, and it was last seen in a slot that is closed
	Unconfirmed  Share // a node is offline, its slot does not work, or it has not listed its keys
	Updating     int   // it, or a change of it, is being copied
	PartlyClosed Share // it is usable, but its slot is closed on other nodes
	Accepted     int   // it is missing on some nodes, and people have accepted that
	Confined     int   // it is on one token, and can never be copied
	Excused      int   // like Confined, but people have accepted that
	Complete     int   // each node that should have it shows it now

	// Whether the keys can be used. These also add up to All.
	Usable   int
	Resting  int // only in a slot that is closed on purpose
	Waiting  int // only in a slot that waits to be activated
	Unusable int // for any other reason

	Impaired int // those of Usable that cannot be used on all their nodes, and nobody has intended that
	Stuck    int // those of Missing that cannot be copied
	AtRisk   int // keys that would be lost with one token, unless that is accepted or they are being copied
	Hidden   int // keys whose number of copies only the HSM knows
	Fewest   int // the lowest number of copies that any key has
}

// A Share counts the keys or slots that are in one state on some of their nodes.
type Share struct {
	Count int
	Nodes SomeNodes // empty unless they are the same for all
}

// Add counts n more that are in the state on nodes, which are sorted.
func (s *Share) Add(n int, nodes SomeNodes) {
	if s.Count == 0 {
		s.Nodes = nodes
	} else if !slices.Equal(s.Nodes, nodes) {
		s.Nodes = nil
	}
	s.Count += n
}

// Part returns the share with the words for its state, such as "missing on node2".
func (s Share) Part(state string) Part {
	if len(s.Nodes) == 0 {
		return Part{s.Count, state + " on some nodes"}
	}
	return Part{s.Count, state + " on " + s.Nodes.String()}
}

// A Part is the number of keys or slots in one state.
type Part struct {
	Count int
	State string
}

func (p Part) String() string { return fmt.Sprintf("%d %s", p.Count, p.State) }

// NonEmpty returns the parts that count something.
func NonEmpty(parts ...Part) []Part {
	return slices.DeleteFunc(parts, func(p Part) bool { return p.Count == 0 })
}

// InClosedSlot says where a key is that no node can use until its slot is activated.
const InClosedSlot = "in a closed slot"

// Faults returns the states of keys that some nodes cannot use.
func (c KeyCounts) Faults() []Part {
	return NonEmpty(c.Missing.Part("missing"), c.Incomplete.Part("incomplete"), c.Unconfirmed.Part("not confirmed"), c.PartlyClosed.Part("in a slot closed"))
}

// Exceptions returns the states of all keys that are not complete.
func (c KeyCounts) Exceptions() []Part {
	others := NonEmpty(Part{c.Closed, InClosedSlot}, Part{c.Updating, "being updated"}, Part{c.Accepted, "accepted with gaps"},
		Part{c.Confined, "cannot be copied"}, Part{c.Excused, "accepted with one copy"})
	return append(c.Faults(), others...)
}

// CountKeys counts the keys of the cluster, and those of each slot.
func (v *Situation) CountKeys() (all KeyCounts, bySlot map[string]KeyCounts) {
	bySlot = map[string]KeyCounts{}
	tokens := map[string]Tokens{}
	open := map[string]bool{} // on all its nodes
	for _, label := range v.SlotLabels() {
		tokens[label] = v.Tokens(label)
		open[label] = len(tokens[label]) > 0 && len(tokens[label].Where(Token.Active)) == len(tokens[label])
	}

	for _, k := range coverage.Groups(v.Coverage) {
		s := keyStatus{use: usable}
		if !open[k.Slot] || !k.Complete() {
			s = v.statusOfKey(k.KeyCoverage, tokens[k.Slot])
		}

		inSlot := bySlot[k.Slot]
		inSlot.add(k, s)
		bySlot[k.Slot] = inSlot
		all.add(k, s)
	}

	for _, k := range v.State.VanishedKeys() {
		inSlot := bySlot[k.Slot]
		inSlot.Vanished++
		bySlot[k.Slot] = inSlot
		all.Vanished++
	}

	return all, bySlot
}

// IsInClosedSlot reports whether no node can use a key, and it was last seen in a slot that is closed.
func (v *Situation) IsInClosedSlot(k *coverage.KeyCoverage) bool {
	return v.statusOfKey(k, v.Tokens(k.Slot)).inClosedSlot()
}

// A keyStatus says what the nodes of its slot know of one key.
type keyStatus struct {
	lacking, incomplete, closed, unknown SomeNodes

	use      keyUse
	missing  bool // the gap is neither accepted nor about to close
	copying  bool // it is on its way to the nodes that lack it
	updating bool // a change of it is on its way
	shut     bool // a closed token had it
	hindered bool // a closed token is not known to have it, or is not meant to be closed
}

func (s keyStatus) inClosedSlot() bool { return s.use != usable && s.shut }

func (v *Situation) statusOfKey(k *coverage.KeyCoverage, tokens Tokens) keyStatus {
	s := keyStatus{missing: v.openGap(k), copying: v.Copying(k), updating: v.Updating(k)}
	s.use = v.useOf(k.Slot, tokens, k.Holders)
	for _, t := range tokens {
		switch p := k.Nodes[t.Node]; {
		case p == coverage.LeftOut:
		case p.Gap():
			s.lacking = append(s.lacking, t.Node)
		case t.Online && t.State == model.Down:
			held := slices.Contains(k.Holders, t.Node)
			s.closed = append(s.closed, t.Node)
			s.shut = s.shut || held
			s.hindered = s.hindered || !held || !t.Resting
		case t.Active() && (p == coverage.Present || p == coverage.Incomplete):
			if p == coverage.Incomplete && !s.updating {
				s.incomplete = append(s.incomplete, t.Node)
			}
		default:
			s.unknown = append(s.unknown, t.Node)
		}
	}

	return s
}

// add counts a group of keys, all of which have the status s.
func (c *KeyCounts) add(k coverage.Group, s keyStatus) {
	c.addState(k, s)

	switch s.use {
	case usable:
		c.Usable += k.Keys
	case resting:
		c.Resting += k.Keys
	case waiting:
		c.Waiting += k.Keys
	default:
		c.Unusable += k.Keys
	}

	if s.use == usable && (s.missing || s.hindered || len(s.incomplete)+len(s.unknown) > 0) {
		c.Impaired += k.Keys
	}
	if s.missing && k.Stays {
		c.Stuck += k.Keys
	}
	if k.Hidden {
		c.Hidden += k.Keys
	}
	if k.Accepted == nil && !s.copying && len(k.LastCopies()) > 0 {
		c.AtRisk += k.Keys
	}
	if n := countCopies(k.KeyCoverage); c.All == 0 || n < c.Fewest {
		c.Fewest = n
	}
	c.All += k.Keys
}

func (c *KeyCounts) addState(k coverage.Group, s keyStatus) {
	changing := s.copying || s.updating || (len(s.lacking) > 0 && k.Leaves())
	switch {
	case s.missing:
		c.Missing.Add(k.Keys, s.lacking)
	case len(s.incomplete) > 0:
		c.Incomplete.Add(k.Keys, s.incomplete)
	case s.inClosedSlot():
		c.Closed += k.Keys
	case s.use != usable || len(s.unknown) > 0:
		c.Unconfirmed.Add(k.Keys, s.unknown)
	case changing && !s.hindered:
		c.Updating += k.Keys
	case len(s.closed) > 0:
		c.PartlyClosed.Add(k.Keys, s.closed)
	case len(s.lacking) > 0:
		c.Accepted += k.Keys
	case k.Confined && k.Accepted == nil:
		c.Confined += k.Keys
	case k.Confined:
		c.Excused += k.Keys
	default:
		c.Complete += k.Keys
	}
}

// countCopies counts the tokens that have a key. Several nodes may see one.
func countCopies(k *coverage.KeyCoverage) int {
	n := len(k.Holders)
	for _, nodes := range k.Same {
		holders := slices.DeleteFunc(slices.Clone(nodes), func(name string) bool { return !slices.Contains(k.Holders, name) })
		n -= max(0, len(holders)-1)
	}
	return n
}
