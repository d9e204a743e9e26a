package daemonpages

import (
	"errors"
	"io/fs"
	"net/http"
	"strings"

	"github.com/keyferry/keyferry/node/status/query"
	"github.com/keyferry/keyferry/webconf/guides"
	"github.com/keyferry/keyferry/webconf/guides/fulltext"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/labstack/echo/v4"
)

// guideRoutes returns public routes, because users need the guides most when they cannot log in or have no cluster yet.
func guideRoutes() []base.Route {
	return []base.Route{
		base.Get(guides.Root, base.Public, guidesPage),
		base.Get(guides.Root+"/*", base.Public, guidePage),
	}
}

func guidesPage(c *base.Call) error {
	if strings.TrimSpace(c.QueryParam("q")) == "" {
		return c.Show(IndexOfGuides())
	}
	return showSearch(c, guides.Root, SearchOfGuides)
}

// SearchOfGuides returns the page with the sections that a query finds.
func SearchOfGuides(q query.Query) base.Page {
	var found fulltext.Result
	f := base.NewForm("search", map[string]string{"q": q.Text})
	if err := fulltext.CheckQuery(q.Text); err != nil {
		refuseSearch(f, err)
	} else {
		found = guides.SearchIndex().Search(q.Text)
	}
	return base.Page{Name: "guidesearch", Title: "Search the guides", Nav: guides.Root, Crumbs: guideCrumbs(), Form: f, Data: found}
}

func guideCrumbs() []base.Crumb { return []base.Crumb{{Text: "Guides", Path: guides.Root}} }

// IndexOfGuides returns the page that lists the guides.
func IndexOfGuides() base.Page {
	return base.Page{Name: "guides", Title: "Guides", Nav: guides.Root, Data: guides.Index()}
}

// guidePage shows a guide, or sends a file that belongs to one.
func guidePage(c *base.Call) error {
	name := c.Param("*")
	if name == "" || name == "index" {
		return c.SeeOther(guides.Root)
	}

	if f, ok := guides.Open(name); ok {
		defer f.Content.Close()
		c.Response().Header().Set("Cache-Control", "public, max-age=3600")
		return c.Stream(http.StatusOK, f.Type, f.Content)
	}

	g, err := guides.Read(name)
	if errors.Is(err, fs.ErrNotExist) {
		return echo.ErrNotFound
	} else if err != nil {
		return err
	}
	return c.Show(PageOfGuide(g))
}

// PageOfGuide returns a guide as a page.
func PageOfGuide(g guides.Guide) base.Page {
	return base.Page{Name: "guide", Title: g.Title, Nav: guides.Root, Crumbs: guideCrumbs(), Data: g}
}
