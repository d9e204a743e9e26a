package base

import (
	"net/http"
	"net/url"
	"path"
	"strings"
)

// pageOfForm returns the address of the page that has the form of this request. Many forms are sent to another address than their page
// has, so that is the referrer. Without one, it is the nearest page at or above the address of the form.
func (c *Call) pageOfForm() string {
	from, err := url.Parse(c.Request().Referer())
	if err == nil && from.Path != "" && c.Console.pageAtOrAbove(from.EscapedPath()) == from.EscapedPath() {
		return LocalPath(from.RequestURI())
	}
	return c.Console.pageAtOrAbove(c.Request().URL.EscapedPath())
}

// pageAtOrAbove returns the nearest page at or above an escaped path, on the node that the path names.
func (s *Console) pageAtOrAbove(page string) string {
	prefix := ""
	if rest, relayed := strings.CutPrefix(page, "/on/"); relayed {
		node, there, _ := strings.Cut(rest, "/")
		prefix = "/on/" + node
		page = "/" + there
	}

	page = path.Clean("/" + page)
	for page != "/" && s.RouteOf(http.MethodGet, page).Handle == nil {
		page = path.Dir(page)
	}
	return prefix + page
}
