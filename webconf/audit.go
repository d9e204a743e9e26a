package webconf

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/auditlog"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/node/audit"
)

// An auditRow is one line of the audit page: an entry, or the two entries of an act as one.
type auditRow struct {
	cluster.Entry
	Began  time.Time // of an act that has ended
	Intent string    // what was known when it began
	Seal   seal      // on pages that show it
}

// Took is how long an act took; empty where there was no act.
func (r auditRow) Took() string {
	if r.Began.IsZero() || r.Time.Sub(r.Began) < time.Second {
		return ""
	}
	return words.Span(r.Time.Sub(r.Began))
}

// Noun and Name split the object: "slot/payments".
func (r auditRow) Noun() string { return objectNoun(r.Object) }
func (r auditRow) Name() string { return objectName(r.Object) }

func objectNoun(object string) string {
	noun, _, _ := strings.Cut(object, "/")
	return words.Noun(noun)
}

func objectName(object string) string {
	noun, name, found := strings.Cut(object, "/")
	if !found {
		return object
	}
	if noun == "package" || noun == "cluster" || noun == "drill" {
		return name[:min(len(name), 8)]
	}
	return name
}

// objectWords name an object in full, for people who have to know exactly which it is.
func objectWords(object string) string {
	noun, name, _ := strings.Cut(object, "/")
	return strings.TrimSpace(words.Noun(noun) + " " + name)
}

// auditRowsOf lists rows with sequence numbers below before (0: from the newest on), the newest first,
// and tells whether there are more. The beginning of an act shows up in the row of its end, and by itself
// only while the act is under way.
func auditRowsOf(s *cluster.State, f auditlog.Filter, before uint64, limit int) (rows []auditRow, more bool) {
	f = f.In(s)
	for i, e := range slices.Backward(s.Audit) {
		if before > 0 && e.Seq >= before {
			continue
		}
		if _, underWay := s.Acts[e.ActID]; e.Result == cluster.Started && !underWay {
			continue
		}
		row := auditRow{Entry: e}
		if e.Result != cluster.Started && e.ActID != "" {
			row.Began, row.Intent = auditlog.Beginning(s.Audit[:i], e.ActID)
		}
		if !f.Matches(e, row.Intent) {
			continue
		}
		if len(rows) == limit {
			return rows, true
		}
		rows = append(rows, row)
	}
	return rows, false
}

type auditView struct {
	Rows   []auditRow
	Filter auditlog.Filter
	Before uint64 // the page begins below this entry; 0: with the newest
	Next   uint64 // where the next page begins; 0: there is none
	Total  int
	Node   string
	Status audit.AuditStatus
	People []string // who is in the trail
	Nodes  []string
	Acts   []string
}

func auditPage(c *call) error {
	f, err := auditlog.ParseFilter(c.QueryParams())
	if err != nil {
		return err
	}
	before, err := optionalNumber(c.QueryParam("before"))
	if err != nil {
		return err
	}
	return c.show(page{Name: "audit", Title: "Audit log", Nav: "/audit", Live: before == 0, Data: newAuditView(c.glance(), f, before, c.covering())})
}

func exportAuditPage(c *call) error {
	return showAuditExport(c, newForm("export", map[string]string{"since": c.QueryParam("since"), "until": c.QueryParam("until")}))
}

func showAuditExport(c *call, f *form) error {
	text := []string{"The HSM of " + c.m.Name() + " signs the file, and “keyferry audit verify” checks it on any machine. The export is recorded in the audit log."}
	if lacks := c.m.Archive.Status().Lacks(); lacks != "" {
		text = append(text, "On "+c.m.Name()+", "+lacks+".")
	}
	return c.show(dialog{Title: "Export audit log", Nav: "/audit", Guide: "audit#verify-it", Action: "/audit/export", Button: "Export audit log",
		Text:   text,
		Fields: []input{{Name: "since", Label: "From (UTC)", Type: "date", Optional: true}, {Name: "until", Label: "Until (UTC)", Type: "date", Optional: true}},
	}.page(f))
}

func exportAudit(c *call) error {
	sent := c.readForm("export")
	f, err := auditlog.ParseFilter(sent.Values)
	if err != nil {
		sent.status = http.StatusBadRequest
		return c.again(sent, "", err, showAuditExport)
	}
	return auditlog.Export(c, c.srv.log, c.m, c.actor, f.Since, f.Until)
}

func newAuditView(s *situation.Situation, f auditlog.Filter, before uint64, cover covering) auditView {
	v := auditView{Filter: f, Before: before, Total: len(s.State.Audit), Node: s.Node, Status: s.Audit}
	var more bool
	v.Rows, more = auditRowsOf(s.State, f, before, auditRows)
	if more {
		v.Next = v.Rows[len(v.Rows)-1].Seq
	}
	for i := range v.Rows {
		v.Rows[i].Seal = newSeal(s.Audit, v.Rows[i].Seq, cover)
	}
	v.People, v.Nodes, v.Acts = auditChoices(s.State)
	return v
}

// auditChoices are the names in the trail, to choose from.
func auditChoices(s *cluster.State) (people, nodes, acts []string) {
	who, where, what := map[string]bool{}, map[string]bool{}, map[string]bool{}
	for _, e := range s.Audit {
		who[e.Actor.Name], where[e.Node], what[e.Act] = true, true, true
		if e.Actor.Token != "" {
			who[e.Actor.Token] = true
		}
	}
	acts = slices.SortedFunc(maps.Keys(what), func(a, b string) int {
		return cmp.Or(cmp.Compare(words.ActWord(a), words.ActWord(b)), cmp.Compare(a, b))
	})
	return slices.Sorted(maps.Keys(who)), slices.Sorted(maps.Keys(where)), acts
}

// Results are what can be filtered by.
func (auditView) Results() []string {
	return []string{cluster.Done, cluster.Refused, cluster.Failed, cluster.Started}
}

// Older says where the entries are that the page does not cover.
func (v auditView) Older() string {
	switch st := v.Status; {
	case st.First <= 1:
		return ""
	case st.Archive.First == 0 || st.Archive.First >= st.First:
		return fmt.Sprintf("The entries before %d are not on this node.", st.First)
	default:
		return fmt.Sprintf("The entries %d to %d are only in the export.", st.Archive.First, st.First-1)
	}
}

// Since and Until are the bounds as days.
func (v auditView) Since() string { return auditlog.FormatBound(v.Filter.Since) }
func (v auditView) Until() string { return auditlog.FormatBound(v.Filter.Until) }

// Narrow tells whether a filter is set that stands behind "more".
func (v auditView) Narrow() bool {
	f := v.Filter
	return f.Who != "" || f.Node != "" || f.Act != "" || !f.Since.IsZero() || !f.Until.IsZero()
}

// PagePath is the address of the page that begins below an entry.
func (v auditView) PagePath(before uint64) string {
	q := v.Filter.Query()
	if before > 0 {
		q.Set("before", strconv.FormatUint(before, 10))
	}
	return "/audit?" + q.Encode()
}

// optionalNumber reads a number from a query; 0 when there is none.
func optionalNumber(s string) (uint64, error) {
	if s == "" {
		return 0, nil
	}
	n, err := strconv.ParseUint(s, 10, 63)
	if err != nil {
		return 0, httperr.Invalid("%q is not a number", s)
	}
	return n, nil
}
