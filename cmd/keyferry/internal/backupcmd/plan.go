package backupcmd

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func backupPlan(a *base.App) *cobra.Command {
	var every, at int
	c := &cobra.Command{
		Use:   "plan",
		Short: "Change when nodes create backups",
		Long: `Change when nodes create backups: every so many hours, counted from an hour of the day in UTC. Each
node adds some minutes of its own, so that not all write at the same time. A flag that you leave out
keeps its value. A new cluster creates backups every 24 hours, counted from hour 0.`,
		Args: cobra.NoArgs,
		RunE: base.Call(a, api.SetBackupPlan, func(c *cobra.Command, _ []string) (api.SetBackupPlanRequest, error) {
			q := api.SetBackupPlanRequest{Every: base.IfChanged(c, "every", every), At: base.IfChanged(c, "at", at)}
			if q.Every == nil && q.At == nil {
				return q, base.UsageError(`give --every or --at. "keyferry backup" shows the schedule`)
			}
			return q, nil
		}, backupsTable),
	}
	c.Flags().IntVar(&every, "every", 0, "`hours` between two backups, up to 168")
	c.Flags().IntVar(&at, "at", 0, "`hour` of the day, UTC, from 0 to 23")
	return c
}
