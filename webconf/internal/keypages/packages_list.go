package keypages

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/listing"
)

// packagesView is the list of all packages.
type packagesView struct {
	Filter   coverage.PackageFilter
	Slots    []string
	States   []coverage.PackageState
	Packages listing.List[coverage.PackageView]
}

func packageFilter(c *base.Call) coverage.PackageFilter {
	return coverage.PackageFilter{Slot: c.QueryParam("slot"), State: coverage.PackageState(c.QueryParam("state"))}
}

func packagesPage(c *base.Call, r listing.Request) error {
	f := packageFilter(c)
	rows, err := listPackages(c, f)
	if err != nil {
		return err
	}
	return c.Show(PackagesPageOf(c.Glance(), f, PackageList(r, rows)))
}

// PackagesPageOf returns the list of all packages.
func PackagesPageOf(s *situation.Situation, f coverage.PackageFilter, list listing.List[coverage.PackageView]) base.Page {
	v := packagesView{f, slices.Sorted(maps.Keys(s.State.Slots)), coverage.PackageStates(), list}
	return base.Page{Name: "packages", Title: "Packages", Nav: "/sync", Live: true, Data: v}
}

// PackageList returns a page of packages.
func PackageList(r listing.Request, rows []coverage.PackageView) listing.List[coverage.PackageView] {
	type row = coverage.PackageView
	type column = listing.Column[row]
	return listing.New(r, rows, packageRows,
		column{Title: "Package", Key: "created", Compare: func(a, b row) int { return a.Created.Compare(b.Created) }},
		column{Title: "State", Key: "state", Compare: func(a, b row) int { return cmp.Compare(a.State, b.State) }},
		column{Title: "Slot", Class: "extra", Key: "slot", Compare: func(a, b row) int { return listing.CompareNames(a.Slot, b.Slot) }},
		column{Title: "From", Class: "extra", Key: "from", Compare: func(a, b row) int { return cmp.Compare(a.Source, b.Source) }},
		column{Title: "For", Class: "extra"},
		column{Title: "Keys", Class: "num extra", Key: "keys", Compare: func(a, b row) int { return a.Keys - b.Keys }},
		column{Title: "File", Class: "acts"})
}

// packagesCSV is the list for spreadsheets.
func packagesCSV(c *base.Call) error {
	rows, err := listPackages(c, packageFilter(c))
	if err != nil {
		return err
	}
	return c.SendCSV(fmt.Sprintf("packages-%s-%s.csv", c.Member.Name(), c.Glance().Now.UTC().Format("20060102-150405")), packagesTable(rows))
}

func packagesTable(rows []coverage.PackageView) [][]string {
	table := [][]string{{"package", "slot", "from", "for", "keys", "size", "sha256", "created", "expires", "by_itself", "state", "detail",
		"imported_on", "file_here"}}
	for _, v := range rows {
		var imported []string
		for _, o := range v.On {
			if o.State == coverage.PackageImported {
				imported = append(imported, o.Node)
			}
		}
		table = append(table, []string{v.ID, v.Slot, v.Source, strings.Join(v.Receivers, " "), strconv.Itoa(v.Keys), strconv.FormatInt(v.Size, 10), v.SHA256,
			v.Created.UTC().Format(time.RFC3339), v.Expires.UTC().Format(time.RFC3339), strconv.FormatBool(v.Auto),
			string(v.State), v.Detail, strings.Join(imported, " "), strconv.FormatBool(v.Here)})
	}
	return table
}

// listPackages returns the packages that the user sees.
func listPackages(c *base.Call, f coverage.PackageFilter) ([]coverage.PackageView, error) {
	list, err := c.Member.Sync.Packages(f)
	return base.Shown(c, list), err
}
