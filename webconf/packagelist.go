package webconf

import (
	"encoding/csv"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/internal/httpserve"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/webconf/situation"
)

// packagesView is the list of all packages.
type packagesView struct {
	Filter coverage.PackageFilter
	Slots  []string
	States []coverage.PackageState
	Rows   []coverage.PackageView
	pager
}

// A pager is which part of a long list a page shows.
type pager struct {
	Page, Pages, Matches int
	path                 string
	query                url.Values
}

// newPager finds the page with a number, and which of so many lines are on it.
func newPager(path string, query url.Values, number, lines, perPage int) (p pager, first, end int) {
	p = pager{Pages: max(1, (lines+perPage-1)/perPage), Matches: lines, path: path, query: query}
	p.Page = min(max(number, 1), p.Pages)
	first = (p.Page - 1) * perPage
	return p, first, min(first+perPage, lines)
}

// PagePath is the address of another page of the same list.
func (p pager) PagePath(number int) string {
	q := maps.Clone(p.query)
	q.Set("page", strconv.Itoa(number))
	return p.path + "?" + q.Encode()
}

func (p pager) Previous() int { return p.Page - 1 }
func (p pager) Next() int     { return p.Page + 1 }

// FilePath is the same list as a file.
func (v packagesView) FilePath() string {
	path := "/sync/packages.csv"
	if q := v.query.Encode(); q != "" {
		path += "?" + q
	}
	return path
}

func (c *call) packageFilter() coverage.PackageFilter {
	return coverage.PackageFilter{Slot: c.QueryParam("slot"), State: coverage.PackageState(c.QueryParam("state"))}
}

func packagesPage(c *call) error {
	number, err := optionalNumber(c.QueryParam("page"))
	if err != nil {
		return err
	}
	f := c.packageFilter()
	rows, err := c.m.Sync.Packages(f)
	if err != nil {
		return err
	}
	v := newPackagesView(c.look(), rows, f, int(min(number, 1e6)))
	return c.show(page{Name: "packages", Title: "Packages", Nav: "/sync", Data: v})
}

func newPackagesView(s *situation.Situation, rows []coverage.PackageView, f coverage.PackageFilter, number int) packagesView {
	v := packagesView{Filter: f, States: coverage.PackageStates(), Slots: slices.Sorted(maps.Keys(s.State.Slots))}
	query := url.Values{}
	if f.Slot != "" {
		query.Set("slot", f.Slot)
	}
	if f.State != "" {
		query.Set("state", string(f.State))
	}
	var first, end int
	v.pager, first, end = newPager("/sync/packages", query, number, len(rows), packageRows)
	v.Rows = rows[first:end]
	return v
}

// packagesCSV is the list for spreadsheets.
func packagesCSV(c *call) error {
	rows, err := c.m.Sync.Packages(c.packageFilter())
	if err != nil {
		return err
	}
	c.Response().Header().Set("Content-Type", "text/csv; charset=utf-8")
	httpserve.Attach(c, fmt.Sprintf("packages-%s-%s.csv", c.m.Name(), c.look().Now.UTC().Format("20060102-150405")))
	c.Response().WriteHeader(http.StatusOK)
	return writePackages(csv.NewWriter(c.Response()), rows)
}

func writePackages(w *csv.Writer, rows []coverage.PackageView) error {
	w.Write([]string{"package", "slot", "from", "for", "keys", "size", "sha256", "created", "expires", "by_itself", "state", "detail", "imported_on", "file_here"})
	for _, v := range rows {
		var imported []string
		for _, o := range v.On {
			if o.State == coverage.PackageImported {
				imported = append(imported, o.Node)
			}
		}
		w.Write([]string{v.ID, inert(v.Slot), v.Source, strings.Join(v.Receivers, " "), strconv.Itoa(v.Keys), strconv.FormatInt(v.Size, 10), v.SHA256, v.Created.UTC().Format(time.RFC3339),
			v.Expires.UTC().Format(time.RFC3339), strconv.FormatBool(v.Auto), string(v.State), inert(v.Detail), strings.Join(imported, " "), strconv.FormatBool(v.Here)})
	}
	w.Flush()
	return w.Error()
}
