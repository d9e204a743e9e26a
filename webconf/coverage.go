package webconf

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/webconf/paths"
	"github.com/keyferry/keyferry/webconf/situation"
	"github.com/keyferry/keyferry/webconf/words"
)

type coverageView struct {
	Node    string
	Now     time.Time
	Heads   []columnHead          // of the matrix; none when there are too many nodes for one
	Nodes   []string              // to filter by
	Slots   []string              // to filter by
	Choices []situation.KeyChoice // to filter by
	Filter  situation.KeyFilter
	Rows    []coverageRow
	Matches int // rows of all pages
	Page    int // from 1
	Pages   int
	Summary coverage.Summary
	Alone   []situation.Problem
	Stuck   []coverage.KeyCoverage // that can be accepted as staying where they are; the first of them
	Sources []string               // slots of this node that a package can be made from
	Same    []sameToken
	Keyless keylessView
}

// sameToken is a token that several nodes see.
type sameToken struct {
	Words string
	Slots []string // in which it is so
}

// A columnHead is a node at the head of the matrix.
type columnHead struct {
	Name    string
	Here    bool
	Answers bool
	Last    time.Time // when it last answered
}

// A coverageRow is one key. It has a cell for each node in the order of the heads or, where these are too many,
// for some of those that lack it.
type coverageRow struct {
	coverage.KeyCoverage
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

func coveragePage(c *call) error { return showCoverage(c, newForm("accept", nil)) }

func showCoverage(c *call, form *form) error {
	number, err := optionalNumber(c.QueryParam("page"))
	if err != nil {
		return err
	}
	f, err := c.coverageFilter()
	if err != nil {
		return err
	}
	return c.show(page{Name: "coverage", Title: "Key coverage", Nav: "/coverage", Live: true, Form: form, Data: newCoverageView(c.look(), f, int(min(number, 1e6)))})
}

func newCoverageView(s *situation.Situation, f situation.KeyFilter, number int) coverageView {
	v := coverageView{Node: s.Node, Now: s.Now, Filter: f, Nodes: s.Names(), Slots: slices.Sorted(maps.Keys(s.State.Slots)), Choices: situation.KeyChoices, Summary: s.Summary, Alone: append(s.AloneProblems(), s.StuckProblems()...)}
	if len(v.Nodes) <= mostColumns {
		for _, n := range v.Nodes {
			v.Heads = append(v.Heads, columnHead{n, n == s.Node, s.Seen[n].Answers, s.Seen[n].Last})
		}
	}
	wanted := f.Of(s.Coverage)
	v.Matches = len(wanted)
	v.Pages = max(1, (len(wanted)+coverageRows-1)/coverageRows)
	v.Page = min(max(number, 1), v.Pages)
	first := (v.Page - 1) * coverageRows
	for _, k := range wanted[first:min(first+coverageRows, len(wanted))] {
		if v.Wide() {
			v.Rows = append(v.Rows, newWideRow(s, k))
		} else {
			v.Rows = append(v.Rows, newCoverageRow(s, k))
		}
	}
	v.Keyless = newKeylessView(s, f.Slot)
	v.Stuck = s.Stuck()
	v.Stuck = v.Stuck[:min(len(v.Stuck), stuckRows)]
	v.Sources, v.Same = sources(s), sameTokens(s.Coverage)
	return v
}

// sameTokens lists who sees the same token, where there are keys. Nodes that do so in one slot mostly do in all.
func sameTokens(list []coverage.KeyCoverage) (same []sameToken) {
	for _, k := range list {
		for _, nodes := range k.Same {
			i := slices.IndexFunc(same, func(t sameToken) bool { return t.Words == k.TokenWords(nodes) })
			if i < 0 {
				i = len(same)
				same = append(same, sameToken{Words: k.TokenWords(nodes)})
			}
			if !slices.Contains(same[i].Slots, k.Slot) {
				same[i].Slots = append(same[i].Slots, k.Slot)
			}
		}
	}
	return same
}

// sees begins a sentence about what nodes see.
func sees(nodes []string) string {
	if len(nodes) == 1 {
		return nodes[0] + " sees"
	}
	return words.And(nodes) + " see"
}

func newCoverageRow(s *situation.Situation, k coverage.KeyCoverage) coverageRow {
	r := coverageRow{KeyCoverage: k}
	for _, n := range s.Names() {
		r.Cells = append(r.Cells, newCoverageCell(s, k, n))
	}
	return r
}

// newWideRow has cells for the first nodes that lack the key only: a hundred columns are for programs.
func newWideRow(s *situation.Situation, k coverage.KeyCoverage) coverageRow {
	r := coverageRow{KeyCoverage: k}
	for _, n := range s.Names() {
		switch {
		case k.Nodes[n] == coverage.Present:
		case len(r.Cells) < mostLacks:
			r.Cells = append(r.Cells, newCoverageCell(s, k, n))
		default:
			r.More++
		}
	}
	return r
}

func newCoverageCell(s *situation.Situation, k coverage.KeyCoverage, name string) coverageCell {
	why := k.Reasons[name]
	if !strings.HasPrefix(why, name) { // names stay as they are
		why = words.Sentence(why)
	}
	cell := coverageCell{Node: name, Mark: words.PresenceMark(k.Nodes[name]), Why: words.Stopped(why)}
	if other := k.Others[name]; other != "" {
		cell.Path = paths.Conflict(k.Slot, k.Key.Fingerprint, other)
	}
	if a := k.Accepted; a != nil && k.Nodes[name].Gap() {
		cell.Mark, cell.Why = words.Mark{Tone: "mute", Icon: "none", Word: "Accepted"}, fmt.Sprintf("Accepted by %s that it stays on %s: %s", words.ByWord(a.By), words.And(k.Holders), words.Stopped(a.Reason))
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

// sources are the slots of this node whose keys are not everywhere and could be sent.
func sources(s *situation.Situation) []string {
	var labels []string
	for _, k := range s.Coverage {
		wanted := k.Incomplete() || !k.Stays && slices.Contains(slices.Collect(maps.Values(k.Nodes)), coverage.Missing)
		if wanted && slices.Contains(k.Holders, s.Node) && !slices.Contains(labels, k.Slot) {
			labels = append(labels, k.Slot)
		}
	}
	return labels
}

// Wide tells whether there are too many nodes for a column each.
func (v coverageView) Wide() bool { return len(v.Nodes) > mostColumns }

// Filtered tells whether only some keys are shown.
func (v coverageView) Filtered() bool { return v.Filter != situation.KeyFilter{} }

// AloneWords say where the only copy of the key is.
func (r coverageRow) AloneWords() string {
	if len(r.Unverified) > 0 {
		return "matches by name only"
	}
	if len(r.Holders) > 1 {
		return "one copy on " + words.And(r.Holders)
	}
	return "only on " + words.And(r.Holders)
}

// On counts the nodes that have the key.
func (r coverageRow) On() int {
	on := 0
	for _, p := range r.Nodes {
		if p == coverage.Present {
			on++
		}
	}
	return on
}

// PagePath is the address of another page of the same list.
func (v coverageView) PagePath(number int) string {
	q := v.Filter.Query()
	q.Set("page", strconv.Itoa(number))
	return "/coverage?" + q.Encode()
}

// CSVPath and JSONPath are the same list as files.
func (v coverageView) CSVPath() string  { return v.Filter.Path("/coverage.csv") }
func (v coverageView) JSONPath() string { return v.Filter.Path("/coverage.json") }

func (v coverageView) Previous() int { return v.Page - 1 }
func (v coverageView) Next() int     { return v.Page + 1 }

// First and Last number the rows that the page shows.
func (v coverageView) First() int { return (v.Page-1)*coverageRows + 1 }
func (v coverageView) Last() int  { return v.First() + len(v.Rows) - 1 }

func (c *call) coverageFilter() (situation.KeyFilter, error) {
	return situation.NewKeyFilter(c.QueryParam("slot"), c.QueryParam("show"), c.QueryParam("node"), c.QueryParam("text"))
}
