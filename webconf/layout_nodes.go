package webconf

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/webconf/paths"
)

// A nodeLink is a node's marker in the header.
type nodeLink struct {
	Name string
	URL  string
	Mark words.Mark
	Here bool // the page is that node's
}

// nodeLinks lead to the page at path on each node or, without one, to the pages about the nodes. on is as in frame.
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

// otherWebConfs returns the own addresses of some nodes besides one, for when that one is lost. Nodes that are online come first.
func otherWebConfs(v *situation.Situation, besides string) (list []crumb) {
	const most = 5
	names := v.Names()
	slices.SortStableFunc(names, func(a, b string) int { return falseFirst(!v.Seen[a].Answers, !v.Seen[b].Answers) })
	for _, name := range names {
		if address := v.State.Nodes[name].WebURL; name != besides && address != "" && len(list) < most {
			list = append(list, crumb{name, address + "/"})
		}
	}
	return list
}

// canShow reports whether a node has the subject of the page at path: a slot's token, which most pages need active, or a key on it.
func canShow(s *cluster.State, node, path string) bool {
	parts := strings.Split(path, "/")
	if len(parts) < 4 || parts[1] != "slots" && parts[1] != "coverage" {
		return true
	}
	label, _ := url.PathUnescape(parts[2])
	seat, seated := s.Slots[label].Seats[node]
	if parts[1] == "coverage" {
		_, held := s.Keys[label][node].Keys[parts[3]]
		return held && seat.State == cluster.Active
	}
	return seat.State == cluster.Active || seated && parts[3] == "token"
}

// counterpart returns the path at which each node has its own version of this page, or of its tab. It is empty if all show the same.
func (c *call) counterpart(p page) string {
	path := c.Request().URL.EscapedPath()
	if c.on != "" {
		path = strings.TrimPrefix(path, paths.On(c.on, ""))
	}
	r := c.srv.routeOf(http.MethodGet, path)
	switch {
	case !r.forwards():
		return ""
	case r.path == "/hsm/new-module": // its query names a library of one node
		return "/hsm/modules"
	case !strings.Contains(r.path, ":id") && !strings.Contains(r.path, ":digest") && !strings.Contains(r.path, ":module"): // these exist on one node
		return path
	case c.srv.routeOf(http.MethodGet, p.Nav).forwards():
		return p.Nav
	}
	return ""
}
