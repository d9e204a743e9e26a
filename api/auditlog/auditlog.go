// Package auditlog filters the audit log and sends its export, for the console and the API.
package auditlog

import (
	"fmt"
	"io"
	"log/slog"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/labstack/echo/v4"
)

// A Filter selects entries. A field with its zero value does not filter.
type Filter struct {
	Result string
	Text   string // anywhere in the entry, in upper or lower case
	Who    string // see isBy
	By     ActorGroup
	Client string // name of a client that is the actor or the object
	Node   string
	Act    string
	Alerts bool // only security alerts
	Since  time.Time
	Until  time.Time

	keys *keySearch // see In
}

// NewFilter returns the filter of an API request. Its errors are for the caller.
func NewFilter(q api.AuditFilter) (f Filter, err error) {
	trim := strings.TrimSpace
	f = Filter{Result: trim(q.Result), Text: trim(q.Text), Who: trim(q.Who), Client: trim(q.Client), Node: trim(q.Node), Act: trim(q.Act),
		By: ActorGroup(trim(q.By)), Alerts: trim(q.Alerts) != ""}
	if f.By != "" && !slices.Contains(ActorGroups, f.By) {
		return f, httperr.Invalid("entries can be by people, programs or nodes, but not by %q; to select by name, use the filter \"who\"", f.By)
	}

	if f.Since, err = audit.ParseMoment(trim(q.Since), false); err == nil {
		f.Until, err = audit.ParseMoment(trim(q.Until), true)
	}
	if err != nil {
		return f, httperr.Invalid("%w", err)
	}
	return f, audit.CheckPeriod(f.Since, f.Until)
}

// ParseFilter is NewFilter for a form of the console.
func ParseFilter(q url.Values) (Filter, error) {
	return NewFilter(api.AuditFilter{
		Result: q.Get("result"), Text: q.Get("text"), Who: q.Get("who"), Client: q.Get("client"), Node: q.Get("node"), Act: q.Get("act"),
		By: q.Get("by"), Alerts: q.Get("alerts"), Since: q.Get("since"), Until: q.Get("until"),
	})
}

// Query returns the filter as ParseFilter reads it.
func (f Filter) Query() url.Values {
	q := url.Values{}
	for name, value := range map[string]string{
		"text": f.Text, "result": f.Result, "who": f.Who, "client": f.Client, "node": f.Node, "act": f.Act,
		"by": string(f.By), "since": FormatBound(f.Since), "until": FormatBound(f.Until),
	} {
		if value != "" {
			q.Set(name, value)
		}
	}
	if f.Alerts {
		q.Set("alerts", "1")
	}
	return q
}

// FormatBound formats Since or Until: as a day if it is the beginning or the end of one.
func FormatBound(t time.Time) string {
	switch {
	case t.IsZero():
		return ""
	case t.Equal(t.Truncate(24 * time.Hour)), t.Equal(t.Truncate(24*time.Hour).AddDate(0, 0, 1).Add(-1)):
		return t.UTC().Format(time.DateOnly)
	}
	return t.UTC().Format(time.RFC3339Nano)
}

// Matches reports whether the filter selects an entry. Text is also searched in extra, which the caller shows with the entry.
func (f Filter) Matches(e model.Entry, extra string) bool {
	switch {
	case f.Result != "" && e.Result != f.Result, f.Who != "" && !isBy(e, f.Who),
		f.Node != "" && e.Node != f.Node, f.Act != "" && e.Act != f.Act, f.Alerts && e.Alert == "", f.By != "" && GroupOf(e) != f.By,
		f.Client != "" && e.Object != "signing-client/"+f.Client && e.Actor != model.Actor{Kind: model.ByClient, Name: f.Client}, !f.covers(e):
		return false
	case f.Text == "", f.keys.finds(e, extra):
		return true
	}
	all := strings.Join([]string{e.Act, words.ActWord(e.Act), e.Object, e.Detail, words.Detail(e.Act, e.Detail), extra,
		e.Node, e.Actor.String(), e.Actor.Token, e.Related, strings.Join(e.Slots.Items(), "\n")}, "\n")
	return strings.Contains(strings.ToLower(all), strings.ToLower(f.Text))
}

// covers reports whether an entry is in the filter's period. The record of a use counts by the time of that use, and counts of uses if
// they may include one in the period.
func (f Filter) covers(e model.Entry) bool {
	if f.Since.IsZero() && f.Until.IsZero() {
		return true
	}

	from := model.UseTime(e)
	to := from
	if e.Act == model.ActUse { // its record has whole seconds
		to = from.Truncate(time.Second).Add(time.Second - 1)
	}
	if f.Client != "" && e.Act == model.ActCounts {
		first, err := time.Parse(time.RFC3339, e.Detail[strings.LastIndex(e.Detail, " ")+1:])
		if err == nil {
			from = first
		}
	}
	return !to.Before(f.Since) && (f.Until.IsZero() || !from.After(f.Until))
}

// Export responds with the signed entries between two times, as a file. A zero time is no bound.
func Export(c echo.Context, log *slog.Logger, m *node.Member, caller callers.Caller, since, until time.Time) error {
	name := fmt.Sprintf("audit_%s_%s.jsonl", m.Name(), time.Now().UTC().Format("20060102T150405Z"))
	return httpserve.Stream(c, log, name, api.ExportAudit.Produces, func(w io.Writer) error {
		return m.Trail.Export(c.Request().Context(), caller, w, since, until)
	})
}
