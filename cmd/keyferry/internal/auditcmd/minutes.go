package auditcmd

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/status/minutes"
	"github.com/spf13/cobra"
)

func auditMinutes(a *base.App) *cobra.Command {
	var q api.MinutesRequest
	var present []string
	c := &cobra.Command{
		Use:   "minutes",
		Short: "Show the minutes of a ceremony to print and sign, or record who is present",
		Long: `Show what was done in the latest ceremony, and by whom, with the fingerprints, the backups, the head
of the audit chain and lines for signatures. At the start of a ceremony, record its people with
--present.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if len(present) == 0 {
				return showMinutes(c.Context(), a, q)
			}

			done, err := api.RecordAttendance.Call(c.Context(), a.Client(), api.Attendance{Slot: q.Slot, Names: present})
			return a.Show(done, err, func(row func(...any)) { row("The audit log now names them as present.") })
		},
	}

	c.Flags().StringVar(&q.Slot, "slot", "", "the `slot` of the ceremony; on an offline machine, the default is the whole machine")
	c.Flags().Uint64Var(&q.Entry, "entry", 0, "show the earlier ceremony with the entry of this `number`")
	c.Flags().StringArrayVar(&present, "present", nil, "only record that the person with this `name` is present; repeat it for each")
	c.MarkFlagsMutuallyExclusive("present", "entry")
	return c
}

func showMinutes(ctx context.Context, a *base.App, q api.MinutesRequest) error {
	m, err := api.GetMinutes.Call(ctx, a.Client(), q)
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
	for _, name := range slices.Concat(m.Signers, []string{"Name and signature"}) {
		row("")
		row("")
		row(strings.Repeat("_", 60))
		write("%s", name)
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
