package auditcmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/status/minutes"
	"github.com/spf13/cobra"
)

// ceremonyFlags turn "keyferry audit" from the list of entries to a ceremony.
type ceremonyFlags struct {
	api.MinutesRequest
	minutes bool
	present []string
}

func (f *ceremonyFlags) addTo(c *cobra.Command) {
	c.Flags().BoolVar(&f.minutes, "minutes", false, "show the minutes of the latest ceremony instead, to print and sign")
	c.Flags().Uint64Var(&f.Entry, "entry", 0, "with --minutes: show the earlier ceremony with the entry of this `number`")
	c.Flags().StringArrayVar(&f.present, "present", nil, "record that the person with this `name` is present at the ceremony; repeat it for each")
	c.Flags().StringVar(&f.Slot, "slot", "", "the `slot` of the ceremony; on an offline machine, the default is the whole machine")
}

func (f *ceremonyFlags) given() bool {
	return f.minutes || len(f.present) > 0 || f.MinutesRequest != api.MinutesRequest{}
}

func (f *ceremonyFlags) run(ctx context.Context, a *base.App) error {
	switch recording := len(f.present) > 0; {
	case recording && (f.minutes || f.Entry != 0):
		return base.UsageError("--present cannot be combined with --minutes or --entry")
	case recording:
		done, err := api.RecordAttendance.Call(ctx, a.Client(), api.Attendance{Slot: f.Slot, Names: f.present})
		return a.Show(done, err, func(row func(...any)) { row("The audit log now names them as present.") })
	case !f.minutes:
		return base.UsageError("--slot and --entry need --minutes; to search the entries for a slot, use --text")
	}

	m, err := api.GetMinutes.Call(ctx, a.Client(), f.MinutesRequest)
	if err := a.Show(m, err, func(row func(...any)) { minutesLines(m, row) }); err != nil {
		return err
	}
	if len(m.Present) == 0 && m.Next == 0 {
		a.Note("Note: if the ceremony is still going on, record who is present with --present, and print the minutes again.")
	}
	return nil
}

func minutesLines(m minutes.Minutes, row func(...any)) {
	write := func(format string, args ...any) { base.Wrap(row, "", fmt.Sprintf(format, args...)) }

	write("Minutes of a ceremony in the Keyferry cluster %s", m.Cluster)
	if m.Slot != "" {
		write("Slot: %s", m.Slot)
	}
	write("From %s to %s UTC", m.Began.Format(time.DateTime), m.Ended.Format(time.DateTime))
	if len(m.Present) > 0 {
		write("Present: %s", strings.Join(m.Present, "; "))
	}
	for _, note := range m.Notes {
		write("%s", note)
	}

	actionLines("WHAT WAS DONE", m.Actions, row)
	actionLines("BACKUPS", m.Backups, row)

	row("")
	row("HEAD OF THE AUDIT CHAIN")
	write("The ceremony has the entries %d to %d. The hash of entry %[2]d is", m.First, m.Last)
	row(m.Hash)

	row("")
	row("SIGNATURES")
	row("We were present, and these minutes are correct.")
	for _, name := range m.Signers() {
		row("")
		row("")
		row(strings.Repeat("_", 60))
		write("%s", cmp.Or(name, "Name and signature"))
	}
}

func actionLines(title string, list []minutes.Action, row func(...any)) {
	if len(list) == 0 {
		return
	}

	row("")
	row(title)
	for _, action := range list {
		base.Wrap(row, "", fmt.Sprintf("%s %s, by %s, entry %d", action.Time.Format(time.TimeOnly), action.Title, action.By, action.Entry))
		for _, detail := range action.Details {
			base.Wrap(row, "  ", detail)
		}
	}
}
