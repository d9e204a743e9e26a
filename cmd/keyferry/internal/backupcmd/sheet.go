package backupcmd

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/recovery/sheet"
	"github.com/spf13/cobra"
)

func backupSheet(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "sheet",
		Short: "Show the recovery sheet, to print and keep away from the nodes",
		Long: `Show what you need if all nodes are lost: where the backups are, who has to take part, check values,
what new machines need, and the first command. The sheet has no secrets. Print it again when its
edition has changed. More in docs/guides/backups.md.`,
		Args: cobra.NoArgs,
		RunE: base.Call(a, api.GetRecoverySheet, nil, sheetLines),
	}
}

func sheetLines(s sheet.Sheet, row func(...any)) {
	row("Recovery sheet for the Keyferry cluster " + s.Cluster)
	row(fmt.Sprintf("Edition %s, as of %s", s.Edition, s.Created.Format(time.DateOnly)))
	row(`It is out of date if "keyferry backup sheet" shows another edition.`)
	for _, section := range s.Sections {
		row("")
		row(strings.ToUpper(section.Title))
		for _, r := range section.Rows {
			base.Wrap(row, "", r.Name+": "+cmp.Or(r.Text, r.Detail))
			if r.Text != "" && r.Detail != "" {
				base.Wrap(row, "    ", r.Detail)
			}
		}
	}
}
