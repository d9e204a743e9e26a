package figures

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
)

// A Node has the figures of one node.
type Node struct {
	Name          string
	Mark          words.Mark
	Online        bool
	Active, Slots int
}

// nodes returns the nodes, those in trouble first.
func (c *Cluster) nodes(alerts []situation.Alert) (list []Node) {
	marks := c.v.NodeMarks(alerts)
	for _, name := range c.v.Names() {
		n := Node{Name: name, Mark: marks[name], Online: c.v.Seen[name].Answers}
		n.Active, n.Slots = c.v.Seats(name)
		if n.Mark.Tone == ok && slices.Contains(c.Bare, name) { // it works, but cannot take over from the others
			n.Mark = Neutral("no slots")
		}
		list = append(list, n)
	}

	slices.SortStableFunc(list, func(a, b Node) int { return Severity(b.Mark.Tone) - Severity(a.Mark.Tone) })
	return list
}

// NodeFigure counts the nodes that are online, and names the worst state.
func (c *Cluster) NodeFigure() Figure {
	nodes := c.Nodes
	var online, like int // like counts the nodes with the same mark as the worst one
	for _, n := range nodes {
		if n.Online {
			online++
		}
		if n.Mark == nodes[0].Mark {
			like++
		}
	}

	m := Mark(ok, "All healthy")
	switch {
	case like == 0: // a removed node may know of none
	case nodes[0].Mark.Tone == ok && like == 1:
		m = Neutral("No second node")
	case nodes[0].Mark.Tone == ok && like == 2 && len(c.v.Status.Voters) == 2:
		m = Neutral("Healthy, but neither may fail")
	case nodes[0].Mark.Tone != ok:
		m = nodes[0].Mark
		m.Word = worstStates(nodes)
	}

	return fraction(online, len(nodes), "online", m)
}

// worstStates names each state that is as severe as that of the first node, such as "Faulty: node1. Offline: node3".
func worstStates(nodes []Node) string {
	var states []string
	names := map[string][]string{}
	for _, n := range nodes {
		state := n.Mark.Word
		if n.Mark.Tone == nodes[0].Mark.Tone {
			if names[state] = append(names[state], n.Name); len(names[state]) == 1 {
				states = append(states, state)
			}
		}
	}

	for i, state := range states {
		which := names[state][0]
		if n := len(names[state]); n > 1 {
			which = words.Plural(n, "node")
		}
		states[i] = capital(state) + ": " + which
	}
	return strings.Join(states, ". ")
}
