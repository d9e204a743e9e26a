package keylist

import (
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/sys/text"
	"github.com/keyferry/keyferry/node/coverage"
)

// Copies summarizes on how many nodes a key is present.
type Copies struct {
	Mark  words.Mark // such as "2 of 3"
	Lacks []string   // the nodes that have not reported it, by their state
	Notes []string   // other reasons why it is not green

	Updated string // the one of Lacks that names the nodes that are being updated
}

// The tones of Copies, the worst first, and their icons.
var (
	tones = []string{words.Bad, words.Warn, words.Mute, words.OK}
	icons = []string{"missing", "warn", "unknown", "check"}
)

const beingUpdated = "Being updated"

// copiesTone returns OK only if every node that should have the key has reported it, and there are at least two.
func copiesTone(k *coverage.KeyCoverage, updating bool) string {
	switch accepted := k.Accepted != nil; {
	case k.Incomplete() && !updating, k.Lacks() && !accepted:
		return words.Bad
	case k.Single() && !accepted, k.Differ && !updating, k.Deletion != nil:
		return words.Warn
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
	var states []string
	nodes := map[string][]string{}
	seats := s.State.Slots[k.Slot].Seats

	var without []string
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
			if updating && k.Nodes[node] == coverage.Incomplete { // it has the key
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
	if present == 0 && !k.Incomplete() { // such as a root key whose slot is closed everywhere
		c.Mark.Word = fmt.Sprintf("Last seen on %d of %d", len(k.Holders), wanted)
	}
	if tone == words.Mute && present == wanted { // no copy is unconfirmed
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
	return c
}

func notes(k *coverage.KeyCoverage) (list []string) {
	switch {
	case !k.Single():
	case len(k.Unverified) > 0:
		list = append(list, "Matches by name only")
	case len(k.Counted()) > 1:
		list = append(list, "One copy on "+words.And(k.Counted()))
	default:
		list = append(list, "Only on "+words.And(k.Counted()))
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
