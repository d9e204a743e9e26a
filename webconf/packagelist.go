package webconf

import (
	"cmp"
	"encoding/csv"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/console/listing"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/web/httpserve"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/webconf/paths"
)

// packagesView is the list of all packages.
type packagesView struct {
	Filter   coverage.PackageFilter
	Slots    []string
	States   []coverage.PackageState
	Packages listing.List[coverage.PackageView]
}

func (c *call) packageFilter() coverage.PackageFilter {
	return coverage.PackageFilter{Slot: c.QueryParam("slot"), State: coverage.PackageState(c.QueryParam("state"))}
}

func packagesPage(c *call, r listing.Request) error {
	f := c.packageFilter()
	rows, err := c.packages(f)
	if err != nil {
		return err
	}
	return c.show(packagesPageOf(c.glance(), f, packageList(r, rows)))
}

func packagesPageOf(s *situation.Situation, f coverage.PackageFilter, list listing.List[coverage.PackageView]) page {
	v := packagesView{f, slices.Sorted(maps.Keys(s.State.Slots)), coverage.PackageStates(), list}
	return page{Name: "packages", Title: "Packages", Nav: "/sync", Live: true, Data: v}
}

func packageList(r listing.Request, rows []coverage.PackageView) listing.List[coverage.PackageView] {
	type row = coverage.PackageView
	type column = listing.Column[row]
	return listing.New(r, rows, packageRows,
		column{Title: "Package", Key: "created", Compare: func(a, b row) int { return a.Created.Compare(b.Created) }},
		column{Title: "State", Key: "state", Compare: func(a, b row) int { return cmp.Compare(a.State, b.State) }},
		column{Title: "Slot", Class: "extra", Key: "slot", Compare: func(a, b row) int { return cmp.Compare(a.Slot, b.Slot) }},
		column{Title: "From", Class: "extra", Key: "from", Compare: func(a, b row) int { return cmp.Compare(a.Source, b.Source) }},
		column{Title: "For", Class: "extra"},
		column{Title: "Keys", Class: "num extra", Key: "keys", Compare: func(a, b row) int { return a.Keys - b.Keys }},
		column{Title: "File", Class: "acts"})
}

// PackageFile is the address of a package's file: here, or on the node that created it while a receiver waits for it. It is empty if
// there is none, or if the person may not download it.
func (f frame) PackageFile(p coverage.PackageView) string {
	path := paths.Package(p.SHA256) + "/file"
	switch {
	case f.may == nil || !f.may(cluster.MaySynchronize, p.Slot):
		return ""
	case p.Here:
		return path
	case !p.Mine && !p.Auto && slices.ContainsFunc(p.On, func(o coverage.PackageOn) bool { return o.State == coverage.PackageWaiting }):
		return paths.On(p.Source, path)
	}
	return ""
}

// packagesCSV is the list for spreadsheets.
func packagesCSV(c *call) error {
	rows, err := c.packages(c.packageFilter())
	if err != nil {
		return err
	}
	c.Response().Header().Set("Content-Type", "text/csv; charset=utf-8")
	httpserve.Attach(c, fmt.Sprintf("packages-%s-%s.csv", c.m.Name(), c.glance().Now.UTC().Format("20060102-150405")))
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

// packages returns the packages that the user sees.
func (c *call) packages(f coverage.PackageFilter) ([]coverage.PackageView, error) {
	list, err := c.m.Sync.Packages(f)
	return shown(c, list), err
}
