package webconf

import (
	"cmp"
	"strings"

	"github.com/keyferry/keyferry/webconf/paths"
	"github.com/keyferry/keyferry/webconf/situation"
	"github.com/keyferry/keyferry/webconf/words"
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
		if path != "" {
			link.URL = v.PageOn(name, path)
		}
		list = append(list, link)
	}
	return list
}

// counterpart returns the path at which each node has its own version of this page, or of its tab. It is empty if all show the same.
func (c *call) counterpart(p page) string {
	path := c.Request().URL.EscapedPath()
	if c.on != "" {
		path = strings.TrimPrefix(path, paths.On(c.on, ""))
	}
	r := c.srv.routeOf(get, path)
	switch {
	case !r.forwards():
		return ""
	case !strings.Contains(r.path, ":id") && !strings.Contains(r.path, ":digest") && !strings.Contains(r.path, ":module"): // these exist on one node
		return path
	case c.srv.routeOf(get, p.Nav).forwards():
		return p.Nav
	}
	return ""
}
