package webconf

import (
	"strings"

	"github.com/keyferry/keyferry/webconf/situation"
	"github.com/keyferry/keyferry/webconf/words"
)

// A nodeLink is a node's marker in the header.
type nodeLink struct {
	Name string
	URL  string
	Mark words.Mark
	Here bool
}

func nodeLinks(v *situation.Situation, marks map[string]words.Mark, p page, here string) []nodeLink {
	there := p.Nav // jobs and packages differ from node to node; slots and keys do not
	if strings.HasPrefix(here, "/slots/") || strings.HasPrefix(here, "/coverage/") {
		there = here
	}
	var list []nodeLink
	for _, name := range v.Names() {
		list = append(list, nodeLink{name, v.State.Nodes[name].WebURL + there, marks[name], name == v.Node})
	}
	return list
}
