package nodepages

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/picture"
)

// pictured returns what the picture of the cluster shows. It asks no node and no HSM, so a device that hangs cannot delay the page.
func pictured(s *situation.Situation, nodes []nodeRow, programs []picture.Program) picture.Cluster {
	c := picture.Cluster{Programs: programs, Destinations: picturedDestinations(s), AllPrograms: base.ProgramsPath, AllDestinations: paths.Destinations}
	tokens := map[string][]picture.Token{} // by node
	for _, label := range s.SlotLabels() {
		c.Slots = append(c.Slots, picture.Thing{Name: label, Path: paths.Slot(label)})
		for _, t := range s.Tokens(label) {
			tokens[t.Node] = append(tokens[t.Node], picturedToken(s, t))
		}
	}

	for _, r := range nodes {
		n := picture.Thing{Name: r.Name, Path: paths.Node(r.Name), Mark: r.Mark}
		if r.Role != "Voter" {
			n.Detail = strings.ToLower(r.Role)
		}
		if r.Troubled() && r.Mark.Tone == words.OK {
			n.Mark = r.Health
			n.Mark.Word = strings.ToUpper(r.Health.Word[:1]) + r.Health.Word[1:]
		}
		c.Nodes = append(c.Nodes, picture.Node{Thing: n, Here: r.Here, Tokens: tokens[r.Name]})
	}
	return c
}

// hsmState returns the state of the HSM that has a token.
func hsmState(s *situation.Situation, t situation.Token) words.Mark {
	if t.Node == s.Node {
		return words.ModuleMark(true, s.Modules[t.Module].Up)
	}
	if !t.Online || slices.Contains(s.Seen[t.Node].Health.Modules, t.Module) {
		return words.ModuleMark(t.Online, false)
	}

	// A node does not report a module that is disabled, so only a token that works proves that its module does.
	for _, slot := range s.State.Slots {
		if seat := slot.Seats[t.Node]; seat.Module == t.Module && seat.State != model.Broken {
			return words.ModuleMark(true, true)
		}
	}
	return words.Mark{Tone: words.Mute, Icon: "unknown", Word: "Unknown"}
}

func picturedToken(s *situation.Situation, t situation.Token) picture.Token {
	hsm := picture.Thing{Name: t.Module, Path: "/hsm", Mark: hsmState(s, t)}
	if t.Online {
		hsm.Path = s.PageOn(t.Node, "/hsm#module-"+url.PathEscape(t.Module))
	}

	mark := t.Mark()
	if t.Active() && hsm.Mark.Tone == words.Bad { // the node has not reported the state of the slot yet
		mark = hsm.Mark
	}
	return picture.Token{Thing: picture.Thing{Name: t.Label, Path: paths.Slot(t.Label), Mark: mark}, HSM: hsm}
}

func picturedDestinations(s *situation.Situation) (list []picture.Destination) {
	states := map[string][]picture.NodeState{}
	remote := map[string]bool{}
	for name := range s.State.Destinations {
		states[name] = nil
	}
	for _, r := range situation.NewBackups(s).Rows {
		if r.Target != "" {
			states[r.Target] = append(states[r.Target], picture.NodeState{Node: r.Node, Mark: r.Mark})
			remote[r.Target] = remote[r.Target] || !r.Local
		}
	}

	for _, name := range slices.Sorted(maps.Keys(states)) {
		d := picture.Destination{Thing: picture.Thing{Name: name, Path: paths.Destinations + "#destination-" + url.PathEscape(name)}}
		d.Mark = picture.Worst(states[name], words.Mark{Tone: words.Mute, Icon: "wait", Word: "None yet"})
		for _, state := range states[name] {
			d.From = append(d.From, state.Node)
		}

		switch {
		case len(d.From) == 0:
		case !remote[name]:
			d.Detail = "on the nodes"
		case len(d.From) < len(s.State.Nodes):
			d.Detail = fmt.Sprintf("%d of %d nodes", len(d.From), len(s.State.Nodes))
		}
		list = append(list, d)
	}
	return list
}
