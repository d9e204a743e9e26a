package keylist

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
)

// This file builds the column "Copies" of the key list: a figure such as "2 of 3", its color (the tone), and the reasons for that color.
// The holders of a key are the nodes whose last report lists it. A key is present on a node only if that node can confirm it now. A user
// can accept that a key stays where it is; the nodes that lack it are then no fault.

// Copies summarizes on how many nodes a key is present.
type Copies struct {
	Mark  words.Mark // such as "2 of 3"
	Lacks []string   // one line for each state other than present, with its nodes, such as "Offline: node2, node3"
	Notes []string   // other reasons why Mark is not green

	Present int // the nodes that confirm the key now

	// Updated repeats the line of Lacks that begins with "Being updated". It is empty if there is no such line.
	Updated string
}

// The tones of Copies, the worst first, and their icons.
var (
	tones = []string{words.Bad, words.Warn, words.Mute, words.OK}
	icons = []string{"missing", "warn", "unknown", "check"}
)

const beingUpdated = "Being updated"

// copiesTone returns OK only if every node that should have the key has reported it, and there are at least two. updating says that a
// change of the key's names or certificates is being copied, so that differences between the nodes are expected.
func copiesTone(k *coverage.KeyCoverage, updating bool) string {
	switch accepted := k.Accepted != nil; {
	// A node has outdated names or certificates, or lacks the key.
	case k.Incomplete() && !updating, k.Lacks() && !accepted:
		return words.Bad
	// The key would be lost with one token, its certificates differ, or a program has deleted it or its certificates on a node.
	case k.Single() && !accepted, k.Stuck(), k.Differ && !updating, k.Deletion != nil:
		return words.Warn
	// Nothing needs action, but green would claim too much: a node cannot confirm its copy or is being updated, a gap or a single copy
	// was accepted, or only one node holds the key.
	case !k.Complete(), k.Single(), len(k.Holders) == 1:
		return words.Mute
	}
	return words.OK
}

// PresenceMark returns the state of a key on a node.
func PresenceMark(s *situation.Situation, k *coverage.KeyCoverage, node string) words.Mark {
	_, seated := s.State.Slots[k.Slot].Seats[node]
	switch p := k.Nodes[node]; {
	case k.Accepted != nil && p.Gap():
		return words.Mark{Tone: words.Mute, Icon: "none", Word: "Accepted"}
	case p == coverage.SlotDown && !seated:
		return words.Mark{Tone: words.Mute, Icon: "none", Word: "No slot"}
	case p == coverage.Unknown && !s.Seen[node].Answers:
		return words.Mark{Tone: words.Mute, Icon: "unknown", Word: "Offline"}
	case p == coverage.Incomplete && s.Updating(k):
		return words.Mark{Tone: words.Mute, Icon: "wait", Word: beingUpdated}
	default:
		return words.PresenceMark(p)
	}
}

// CopiesOf counts the copies of a key on the nodes that have its slot.
func CopiesOf(s *situation.Situation, k *coverage.KeyCoverage) Copies {
	var present, wanted int
	var states []string            // the words in the map below, in the order of their first occurrence
	nodes := map[string][]string{} // by the word for their state
	seats := s.State.Slots[k.Slot].Seats
	var without []string // nodes that do not have the slot, and so are not counted in wanted
	updating := s.Updating(k)
	for _, node := range s.Names() {
		switch _, seated := seats[node]; {
		case k.Nodes[node] == coverage.LeftOut:
			continue
		case k.Nodes[node] == coverage.Present:
			present++
		case !seated && !slices.Contains(k.Holders, node):
			without = append(without, node)
			continue
		default:
			if updating && k.Nodes[node] == coverage.Incomplete { // the node has the key, and only its names or certificates are on their way
				present++
			}
			state := PresenceMark(s, k, node).Word
			if nodes[state] = append(nodes[state], node); len(nodes[state]) == 1 {
				states = append(states, state)
			}
		}

		wanted++
	}

	tone := copiesTone(k, updating)
	c := Copies{Mark: words.Mark{Tone: tone, Icon: icons[slices.Index(tones, tone)], Word: fmt.Sprintf("%d of %d", present, wanted)}}
	c.Present = present

	// No node can confirm the key now, for example a root key whose slot is closed everywhere. "0 of 3" would read as a loss, so the
	// figure comes from the last reports. An incomplete copy is not counted as present, but shows that a node sees the key now.
	if present == 0 && !k.Incomplete() {
		c.Mark.Word = fmt.Sprintf("Last seen on %d of %d", len(k.Holders), wanted)
	}
	if tone == words.Mute && present == wanted { // every copy is confirmed, so the icon "unknown" would be wrong
		c.Mark.Icon = "info"
	}
	if tone == words.Mute && updating {
		c.Mark.Icon = "wait"
	}

	for _, state := range states {
		c.Lacks = append(c.Lacks, state+": "+listNodes(nodes[state]))
		if state == beingUpdated {
			c.Updated = c.Lacks[len(c.Lacks)-1]
		}
	}

	if len(without) > 0 {
		c.Lacks = append(c.Lacks, "No slot: "+listNodes(without))
	}
	c.Notes = notes(k)
	if _, ordered := s.State.Destruction(k.Slot, k.Key.Fingerprint); ordered {
		c.Notes = append(c.Notes, "Being destroyed")
	}
	return c
}

// WithoutRepeats returns c without the notes that a line of Lacks begins with, for a page that shows both together.
func (c Copies) WithoutRepeats() Copies {
	c.Notes = slices.DeleteFunc(slices.Clone(c.Notes), func(note string) bool {
		return slices.ContainsFunc(c.Lacks, func(line string) bool { return strings.HasPrefix(line, note+":") })
	})
	return c
}

// notes returns Copies.Notes. The first says why the key counts as a single copy, if it does.
func notes(k *coverage.KeyCoverage) (list []string) {
	switch {
	case !k.Single():
	case len(k.Unverified) > 0: // other tokens have a key of this name, which may be another key
		list = append(list, "Matches by name only")
	case k.LookalikeWords() != "":
		list = append(list, words.And(k.Counted())+" count as one copy")
	case len(k.Counted()) > 1: // these nodes all see the same token
		list = append(list, "One copy on "+words.And(k.Counted()))
	default:
		list = append(list, "Only on "+words.And(k.Counted()))
	}

	if k.Confined {
		list = append(list, "Cannot be copied")
	}
	if k.Differ {
		list = append(list, "Certificates differ")
	}
	if d := k.Deletion; d != nil && d.Certs {
		list = append(list, "Certificates deleted on "+d.Node)
	}
	return list
}

func listNodes(nodes []string) string { return text.ListOrCount(nodes, 3, "node") }
