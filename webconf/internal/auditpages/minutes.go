package auditpages

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/keyferry/keyferry/node/status/minutes"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

const minutesGuide = "two-tier-pki#print-the-minutes"

func minutesPage(c *base.Call) error {
	entry, err := strconv.ParseUint(cmp.Or(c.QueryParam("entry"), "0"), 10, 63)
	if err != nil {
		return httperr.Invalid("%q is not an entry number", c.QueryParam("entry"))
	}

	m, err := minutes.Of(c.Member.State(), c.QueryParam("slot"), entry)
	if err != nil {
		return err
	}
	return c.Show(MinutesPageOf(m))
}

// MinutesPageOf returns the minutes of a ceremony as a page.
func MinutesPageOf(m minutes.Minutes) base.Page {
	return base.Page{Name: "minutes", Title: "Minutes of a ceremony", Nav: "/audit", Guide: minutesGuide, Data: m}
}

func attendancePage(c *base.Call) error {
	slot := c.QueryParam("slot")
	if err := audit.CheckCeremony(c.Member.State(), slot); err != nil {
		return err
	}
	return showAttendance(c, slot, base.NewForm("attendance", nil))
}

func showAttendance(c *base.Call, slot string, f *base.Form) error {
	return c.Show(base.Dialog{Title: "Who is present?", Nav: "/audit", Guide: minutesGuide, Action: paths.Attendance, Button: "Record names",
		Text:   []string{"The audit log records these names on your word. The minutes of the ceremony get a line for each person to sign."},
		Hidden: []base.Given{{Name: "slot", Value: slot}},
		Fields: []base.Input{{Name: "names", Label: "Names", Hint: "One person on each line, such as “Anna Adler, witness”.", Rows: 5}},
	}.Page(f))
}

func recordAttendance(c *base.Call) error {
	f := c.ReadForm("attendance")
	slot := f.Value("slot")
	if err := c.Member.Trail.RecordAttendance(c.Request().Context(), c.Caller(), slot, strings.Split(f.Text("names"), "\n")); err != nil {
		if err := f.Blame("names", err); err != nil {
			return err
		}
		return showAttendance(c, slot, f)
	}

	if slot == "" { // the overview has the steps of an offline machine's ceremony
		return c.Done("/", "The names are recorded. Print the minutes when the ceremony is over.")
	}
	return c.Done(paths.Slot(slot), "The names are recorded. When the ceremony is over, select “Print the minutes” on this page.")
}
