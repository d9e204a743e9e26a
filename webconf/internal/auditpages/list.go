package auditpages

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api/auditlog"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// auditRows is the number of entries on one page.
const auditRows = 50

// An AuditRow is one line of the audit page: an entry, or the two entries of an act as one.
type AuditRow struct {
	model.Entry
	Began  time.Time // of an act that has ended
	Intent string    // what was known when it began
	Seal   seal      // on pages that show it

	AccountRemoved uint64 // the entry that records the removal of the actor's account; 0 if there is none
}

// Took is how long an act took; empty where there was no act.
func (r AuditRow) Took() string {
	if r.Began.IsZero() || r.Time.Sub(r.Began) < time.Second {
		return ""
	}
	return words.Span(r.Time.Sub(r.Began))
}

// Noun and Name split the object: "slot/payments".
func (r AuditRow) Noun() string { return objectNoun(r.Object) }
func (r AuditRow) Name() string { return base.ObjectName(r.Object) }

func objectNoun(object string) string {
	noun, _, _ := strings.Cut(object, "/")
	return words.Noun(noun)
}

// objectWords name an object in full, for people who have to know exactly which it is.
func objectWords(object string) string {
	if plain, isPolicy := words.PolicyObject(object); isPolicy {
		return plain
	}
	noun, name, _ := strings.Cut(object, "/")
	return strings.TrimSpace(words.Noun(noun) + " " + name)
}

// AuditRowsOf lists rows with sequence numbers below before (0: from the newest on), the newest first,
// and tells whether there are more. The beginning of an act shows up in the row of its end, and by itself
// only while the act is under way.
func AuditRowsOf(s *state.State, f auditlog.Filter, before uint64, limit int) (rows []AuditRow, more bool) {
	f = f.In(s)
	for i, e := range slices.Backward(s.Audit) {
		if before > 0 && e.Seq >= before {
			continue
		}
		if _, underWay := s.Acts[e.ActID]; e.Result == model.Started && !underWay {
			continue
		}
		row := AuditRow{Entry: e}
		if e.Result != model.Started && e.ActID != "" {
			row.Began, row.Intent = auditlog.Beginning(s.Audit[:i], e.ActID)
		}
		if !f.Matches(e, row.Intent) {
			continue
		}
		if len(rows) == limit {
			more = true
			break
		}
		rows = append(rows, row)
	}

	if len(rows) > 0 {
		removals := auditlog.RemovalsAfter(s, rows[len(rows)-1].Seq)
		for i, row := range rows {
			rows[i].AccountRemoved = removals.Of(row.Entry)
		}
	}
	return rows, more
}

type auditView struct {
	Rows   []AuditRow
	Filter auditlog.Filter
	Before uint64 // the page begins below this entry; 0: with the newest
	Next   uint64 // where the next page begins; 0: there is none
	Total  int
	Node   string
	Status audit.AuditStatus
	People []string // who is in the trail
	Nodes  []string
	Acts   []string

	Outcome string   // of a search for a signature, which replaces the filter
	Missing bool     // it has not found all
	Gaps    []string // what the search or the list of a client's uses does not cover
}

func auditPage(c *base.Call) error {
	f, err := auditlog.ParseFilter(c.QueryParams())
	if err != nil {
		return showRefusedFilter(c, f, err)
	}
	before, err := optionalNumber(c.QueryParam("before"))
	if err != nil {
		return err
	}

	v := NewAuditView(c.Glance(), f, before, coveringOf(c))
	if f.Client != "" || f.Act == model.ActUse {
		v.Gaps = auditlog.Undelivered(c.Member)
	}
	return c.Show(base.Page{Name: "audit", Title: "Audit log", Nav: "/audit", Live: before == 0, Data: v})
}

// showRefusedFilter shows the form again with what is wrong, and without entries.
func showRefusedFilter(c *base.Call, f auditlog.Filter, cause error) error {
	form := base.NewForm("filter", nil)
	form.Fail("", "%s", words.Sentence(httperr.Classify(cause).Message))
	form.Status = http.StatusBadRequest

	v := NewAuditView(c.Glance(), f, 0, coveringOf(c))
	v.Rows = nil
	v.Next = 0
	return c.Show(base.Page{Name: "audit", Title: "Audit log", Nav: "/audit", Form: form, Data: v})
}

func exportAuditPage(c *base.Call) error {
	return showAuditExport(c, base.NewForm("export", map[string]string{"since": c.QueryParam("since"), "until": c.QueryParam("until")}))
}

func showAuditExport(c *base.Call, f *base.Form) error {
	text := []string{"The HSM of " + c.Member.Name() +
		" signs the file, and “keyferry audit verify” checks it on any machine. The export is recorded in the audit log."}
	if lacks := c.Member.Archive.Status().Lacks(); lacks != "" {
		text = append(text, "On "+c.Member.Name()+", "+lacks+".")
	}
	return c.Show(base.Dialog{Title: "Export audit log", Nav: "/audit", Guide: "audit#verify-it", Action: "/audit/export", Button: "Export audit log",
		Text:   text,
		Fields: []base.Input{{Name: "since", Label: "From (UTC)", Type: "date", Optional: true}, {Name: "until", Label: "Until (UTC)", Type: "date", Optional: true}},
	}.Page(f))
}

func exportAudit(c *base.Call) error {
	sent := c.ReadForm("export")
	f, err := auditlog.ParseFilter(sent.Values)
	if err != nil {
		sent.Status = http.StatusBadRequest
		return c.ShowAgain(sent, "", err, showAuditExport)
	}
	return auditlog.Export(c, c.Console.Log, c.Member, c.Caller(), f.Since, f.Until)
}

// NewAuditView returns the entries that match a filter and have sequence numbers below before (0: from the newest).
func NewAuditView(s *situation.Situation, f auditlog.Filter, before uint64, cover Covering) auditView {
	v := auditView{Filter: f, Before: before, Total: len(s.State.Audit), Node: s.Node, Status: s.Audit}
	var more bool
	v.Rows, more = AuditRowsOf(s.State, f, before, auditRows)
	if more {
		v.Next = v.Rows[len(v.Rows)-1].Seq
	}
	for i := range v.Rows {
		v.Rows[i].Seal = NewSeal(s.Audit, v.Rows[i].Seq, cover)
	}
	v.People, v.Nodes, v.Acts = auditChoices(s.State)
	if f.Who != "" && !slices.Contains(v.People, f.Who) { // or the form would drop it
		v.People = append(v.People, f.Who)
	}
	return v
}

// auditChoices are the names in the trail, to choose from.
func auditChoices(s *state.State) (people, nodes, acts []string) {
	who, where, what := map[string]bool{}, map[string]bool{}, map[string]bool{}
	for _, e := range s.Audit {
		who[e.Actor.String()], where[e.Node], what[e.Act] = true, true, true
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
	return []string{model.Done, model.Refused, model.Failed, model.Started}
}

// Groups are the kinds of actors that can be filtered by.
func (auditView) Groups() []auditlog.ActorGroup { return auditlog.ActorGroups }

// CSVPath is the address of the file with all entries that the filter selects.
func (v auditView) CSVPath() string {
	return strings.TrimSuffix(csvPath+"?"+v.Filter.Query().Encode(), "?")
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
	return f.Who != "" || f.Client != "" || f.Node != "" || f.Act != "" || !f.Since.IsZero() || !f.Until.IsZero()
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
