package keypages

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/console/keylist"
	"github.com/keyferry/keyferry/internal/console/listing"
	"github.com/keyferry/keyferry/internal/console/overview"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/paths"
)

// A coverageView is the matrix of keys and nodes.
type coverageView struct {
	KeyTable[coverageRow]
	Wide bool     // there are too many nodes for a column each
	Same []string // sentences about tokens that several nodes see

	Spread *overview.Spread // set while some nodes cannot confirm their keys
}

// A coverageRow is one key. It has a cell for each node in the order of the heads or, where these are too many,
// for some of those that lack it.
type coverageRow struct {
	keyRowStart
	Cells []coverageCell
	More  int // nodes that lack it and have no cell
}

type coverageCell struct {
	Node string
	Mark words.Mark
	Why  string // it is not present, and what to do
	Path string // of the page that settles it; empty where there is none
	For  string // how long it is so, and what becomes of it; empty where neither is known
}

func coveragePage(c *base.Call) error { return showKeyList(c, NewCoveragePage, "/coverage", nil) }

// NewCoveragePage returns the matrix of keys and nodes.
func NewCoveragePage(s *situation.Situation, r KeyRequest) base.Page {
	v, list := coverageView{Wide: len(s.State.Nodes) > MostColumns}, keylist.Select(s, r.Filter)
	v.KeyTable = newKeyTable(s, r, list, list.Columns()[:3], func(k keyRowStart) coverageRow {
		for _, nodes := range k.Same {
			if text := k.TokenWords(nodes); !slices.Contains(v.Same, text) {
				v.Same = append(v.Same, text)
			}
		}
		return newCoverageRow(s, k, v.Wide)
	})
	if spread, known := overview.SpreadOf(s); known {
		v.Spread = &spread
	}
	nodes := []string{"Not on"}
	if !v.Wide {
		nodes = s.Names()
	}
	for _, name := range nodes {
		v.Headings = append(v.Headings, listing.Heading{Title: name, Class: "node"})
	}
	return base.Page{Name: "coverage", Title: "Key coverage", Nav: "/coverage", Live: true, Form: r.form, Data: v}
}

// newCoverageRow has a cell for each node or, if short, for the first nodes that lack the key: a hundred columns are for programs.
func newCoverageRow(s *situation.Situation, k keyRowStart, short bool) coverageRow {
	r := coverageRow{keyRowStart: k}
	for _, n := range s.Names() {
		switch {
		case short && k.Nodes[n] == coverage.Present:
		case short && len(r.Cells) == mostLacks:
			r.More++
		default:
			r.Cells = append(r.Cells, newCoverageCell(s, k.KeyCoverage, n))
		}
	}
	return r
}

func newCoverageCell(s *situation.Situation, k *coverage.KeyCoverage, name string) coverageCell {
	why := k.Reasons[name]
	if !strings.HasPrefix(why, name) { // names stay as they are
		why = words.Sentence(why)
	}
	cell := coverageCell{Node: name, Mark: keylist.PresenceMark(s, k, name), Why: words.Stopped(why)}
	if other := k.Others[name]; other != "" {
		cell.Path = paths.Conflict(k.Slot, k.Key.Fingerprint, other)
	}
	if a := k.Accepted; a != nil && k.Nodes[name].Gap() {
		cell.Why = fmt.Sprintf("Accepted by %s that it stays on %s: %s", words.ByWord(a.By), words.And(k.Holders), words.Stopped(a.Reason))
	}
	if deleted := k.Deleted[name]; len(deleted) > 0 && k.Nodes[name] == coverage.Present {
		cell.For, cell.Why = words.Plural(len(deleted), "object")+" deleted here", words.Stopped(words.Sentence(k.DeletedWords(name)))
	}
	if d := k.Deletion; d != nil && !d.Undecided() && k.Nodes[name] == coverage.Present && slices.Contains(d.On, name) {
		cell.For, cell.Why = "deleted "+words.Relative(d.Due, s.Now), words.Stopped(words.Sentence(d.String()))
		if d.Certs {
			cell.For = "certificates " + cell.For
		}
	}
	if since := k.Lacking[name]; !since.IsZero() && k.Nodes[name] != coverage.Present {
		cell.For = "for " + words.Span(max(0, s.Now.Sub(since)))
	}
	if way := wayWords[k.Ways[name]]; way != "" {
		cell.For = strings.TrimPrefix(cell.For+", "+way, ", ")
	}
	return cell
}

// wayWords are what becomes of a missing key, in few words; what is not here is in the reason only.
var wayWords = map[coverage.WayState]string{coverage.WayDue: "copied automatically", coverage.WayGoing: "in progress", coverage.WayReleases: "awaiting release"}
