package base

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
)

// A nodeLink is a node's marker in the header.
type nodeLink struct {
	Name string
	URL  string
	Mark words.Mark
	Here bool // the page is that node's
}

// nodeLinks returns a link for each node: to its version of the page at path or, if path is empty or the node cannot show it, to the page
// about that node. on is Frame.On.
func nodeLinks(v *situation.Situation, marks map[string]words.Mark, on, path string) []nodeLink {
	var list []nodeLink
	for _, name := range v.Names() {
		link := nodeLink{name, paths.Node(name), marks[name], name == cmp.Or(on, v.Node)}
		if path != "" && canShow(v.State, name, path) {
			link.URL = v.PageOn(name, path)
		}
		list = append(list, link)
	}
	return list
}

// otherWebConfs returns links to the consoles of a few nodes other than besides, so that the user can continue there if that node fails. Nodes
// that are online come first.
func otherWebConfs(v *situation.Situation, besides string) (list []Crumb) {
	const most = 5
	names := v.Names()
	slices.SortStableFunc(names, func(a, b string) int { return FalseFirst(!v.Seen[a].Answers, !v.Seen[b].Answers) })
	for _, name := range names {
		if address := v.State.Nodes[name].WebURL; name != besides && address != "" && len(list) < most {
			list = append(list, Crumb{name, address + "/"})
		}
	}
	return list
}

// canShow reports whether a node can show the page at path. Pages below /slots/LABEL/ need the slot to be active on that node, except the page
// of the token, which only needs a token. Pages below /coverage/LABEL/FINGERPRINT also need the key. Any node can show other pages.
func canShow(s *state.State, node, path string) bool {
	parts := strings.Split(path, "/")
	if len(parts) < 4 || (parts[1] != "slots" && parts[1] != "coverage") {
		return true
	}
	label, _ := url.PathUnescape(parts[2])
	seat, seated := s.Slots[label].Seats[node]
	if parts[1] == "coverage" {
		held := s.Keys[label][node].List().Has(parts[3])
		return held && seat.State == model.Active
	}
	return seat.State == model.Active || (seated && parts[3] == "token")
}

// counterpart returns the path at which each node has its own version of this page, or of its tab. It is empty if all show the same.
func (c *Call) counterpart(p Page) string {
	path := c.Request().URL.EscapedPath()
	if c.OnNode != "" {
		path = strings.TrimPrefix(path, paths.On(c.OnNode, ""))
	}

	r := c.Console.RouteOf(http.MethodGet, path)
	switch {
	case !r.Forwards():
		return ""
	case r.Path == "/hsm/new-module": // its query names a library of one node
		return "/hsm/modules"
	// The same path works on each node, unless it has one of these parameters, which name things that exist on one node only.
	case !strings.Contains(r.Path, ":id") && !strings.Contains(r.Path, ":digest") && !strings.Contains(r.Path, ":module"):
		return path
	case c.Console.RouteOf(http.MethodGet, p.Nav).Forwards():
		return p.Nav
	}

	return ""
}

// At is the address of a page or form of a node, for a page that this node draws.
func (f Frame) At(node, path string) string {
	if node == f.Node {
		return path
	}
	return paths.On(node, path)
}

// FalseFirst compares two booleans for sorting.
func FalseFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}
