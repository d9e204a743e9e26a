package backupcmd

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func backupPlan(a *base.App) *cobra.Command {
	var q api.SetBackupPlanRequest
	c := &cobra.Command{
		Use:   "plan",
		Short: "Change when nodes create backups",
		Long: `Change when nodes create backups: every so many hours, counted from an hour of the day in UTC. Each
node adds some minutes of its own, so that not all write at the same time. A flag that you leave out
gets its default, and not its earlier value.`,
		Args: cobra.NoArgs,
		RunE: base.Call(a, api.SetBackupPlan, base.FromArgs(func([]string) api.SetBackupPlanRequest { return q }), backupsTable),
	}
	c.Flags().IntVar(&q.Every, "every", 24, "`hours` between two backups, up to 168")
	c.Flags().IntVar(&q.At, "at", 0, "`hour` of the day, UTC, from 0 to 23 (default: 0)")
	return c
}
