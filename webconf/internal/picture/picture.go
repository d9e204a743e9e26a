// Package picture lays out the picture of a cluster: its nodes with their HSMs and slots, the programs that use the slots, and the
// destinations of backups. It decides no state. It places what it is given, and a template turns the result into SVG.
//
// There are two drawings, and the style sheet shows the one that fits. In the wide one, nodes are columns and slots are rows across them,
// so that a program needs one line to a slot however many nodes there are. The narrow one has everything in one column, without lines.
package picture

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/node/status/words"
)

// A cluster with more nodes or slots has no picture. Programs and destinations above their limit share one box.
const (
	MaxNodes        = 5
	MaxSlots        = 12
	maxPrograms     = 10
	maxDestinations = 4
)

// A Cluster is what the picture shows.
type Cluster struct {
	Nodes        []Node
	Slots        []Thing // without a state: each node has its own
	Programs     []Program
	Destinations []Destination

	AllPrograms, AllDestinations string // the addresses of their lists
}

// A Thing is anything that has a box and a page.
type Thing struct {
	Name   string
	Detail string // a few words beside the name; may be empty
	Path   string
	Mark   words.Mark
}

// A Node is a member of the cluster.
type Node struct {
	Thing
	Here   bool    // it draws the picture
	Tokens []Token // at most one for each slot
}

// A Token is a node's part of a slot. Its name is that of the slot.
type Token struct {
	Thing
	HSM Thing
}

// A Program is a client or an application.
type Program struct {
	Thing
	Slots []string // names; those that the cluster lacks are ignored
}

// A Destination is where backups are stored.
type Destination struct {
	Thing
	From []string // the nodes that use it
}

// A NodeState is the state of something on one node.
type NodeState struct {
	Node string
	Mark words.Mark
}

// A Picture has the same cluster in two drawings.
type Picture struct {
	Wide, Narrow Drawing
}

// Fits reports whether a cluster of this size has a picture.
func Fits(nodes, slots int) bool { return nodes <= MaxNodes && slots <= MaxSlots }

// Draw returns the picture of a cluster that Fits.
func Draw(c Cluster) Picture {
	c.Slots = c.slotsByHSM()
	c.Programs = c.shownPrograms()
	c.Destinations = c.shownDestinations()
	return Picture{Wide: drawWide(c), Narrow: drawNarrow(c)}
}

// Worst returns the worst of some states, or none if there are none. It names the nodes unless all are in that state.
func Worst(states []NodeState, none words.Mark) words.Mark {
	if len(states) == 0 {
		return none
	}

	worst := slices.MaxFunc(states, func(a, b NodeState) int { return severity(a.Mark) - severity(b.Mark) }).Mark
	var nodes []string
	for _, s := range states {
		if s.Mark == worst {
			nodes = append(nodes, s.Node)
		}
	}

	switch len(nodes) {
	case len(states):
	case 1:
		worst.Word += " on " + nodes[0]
	default:
		worst.Word += " on " + words.Plural(len(nodes), "node")
	}
	return worst
}

// severity orders marks: what is down is the highest, and what is not known is above what is fine.
func severity(m words.Mark) int {
	if m.Tone == words.Mute && m.Icon == "check" { // done, but not verified, as a stored backup is
		return 0
	}
	return slices.Index([]string{words.OK, words.Info, words.Mute, words.Warn, words.Bad}, m.Tone)
}

func troubled(m words.Mark) bool { return m.Tone == words.Warn || m.Tone == words.Bad }

func (n Node) token(slot string) (Token, bool) {
	i := slices.IndexFunc(n.Tokens, func(t Token) bool { return t.Name == slot })
	if i < 0 {
		return Token{}, false
	}
	return n.Tokens[i], true
}

// slotsByHSM returns the slots with those of one HSM together, so that a node needs few frames for its HSMs.
func (c Cluster) slotsByHSM() []Thing {
	hsm := func(slot Thing) string {
		for _, n := range c.Nodes {
			if t, has := n.token(slot.Name); has {
				return t.HSM.Name
			}
		}
		return ""
	}

	return slices.SortedStableFunc(slices.Values(c.Slots), func(a, b Thing) int { return cmp.Compare(hsm(a), hsm(b)) })
}

// A run holds the tokens of a node that are in one HSM, and have no token of another HSM between them.
type run []Token

// runs returns the tokens of a node in the order of the slots. Each run gets the frame of its HSM.
func (c Cluster) runs(n Node) (list []run) {
	for _, slot := range c.Slots {
		t, has := n.token(slot.Name)
		if !has {
			continue
		}

		if len(list) == 0 || list[len(list)-1][0].HSM.Name != t.HSM.Name {
			list = append(list, nil)
		}
		list[len(list)-1] = append(list[len(list)-1], t)
	}
	return list
}

// slotsOf returns the slots of the picture that a program uses.
func (c Cluster) slotsOf(p Program) (names []string) {
	for _, slot := range c.Slots {
		if slices.Contains(p.Slots, slot.Name) {
			names = append(names, slot.Name)
		}
	}
	return names
}

// shownPrograms returns at most maxPrograms. If there are more, those in the best state share the last box.
func (c Cluster) shownPrograms() []Program {
	if len(c.Programs) <= maxPrograms {
		return c.Programs
	}

	all := slices.SortedStableFunc(slices.Values(c.Programs), func(a, b Program) int { return severity(b.Mark) - severity(a.Mark) })
	rest := all[maxPrograms-1:]
	more := Program{Thing: others(len(rest), "more program", c.AllPrograms, rest[0].Mark)}
	for _, p := range rest {
		more.Slots = append(more.Slots, p.Slots...)
	}
	return append(all[:maxPrograms-1], more)
}

// shownDestinations does the same for destinations.
func (c Cluster) shownDestinations() []Destination {
	if len(c.Destinations) <= maxDestinations {
		return c.Destinations
	}

	all := slices.SortedStableFunc(slices.Values(c.Destinations), func(a, b Destination) int { return severity(b.Mark) - severity(a.Mark) })
	rest := all[maxDestinations-1:]
	more := Destination{Thing: others(len(rest), "more destination", c.AllDestinations, rest[0].Mark)}
	for _, d := range rest {
		more.From = append(more.From, d.From...)
	}
	more.From = slices.Compact(slices.Sorted(slices.Values(more.From)))
	return append(all[:maxDestinations-1], more)
}

// others stands for several things, so that the worst of them is not hidden.
func others(count int, noun, path string, worst words.Mark) Thing {
	t := Thing{Name: words.Plural(count, noun), Path: path}
	if troubled(worst) {
		t.Mark = words.Mark{Tone: worst.Tone, Icon: worst.Icon, Word: "Some need attention"}
	}
	return t
}
