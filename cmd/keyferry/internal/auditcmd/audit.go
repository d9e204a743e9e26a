package auditcmd

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/cluster/fsm"
	"github.com/spf13/cobra"
)

// AuditCommand returns "keyferry audit".
func AuditCommand(a *base.App) *cobra.Command {
	var limit int
	var alerts bool
	var filter api.AuditFilter
	c := &cobra.Command{
		Use:   "audit",
		Short: "List the audit log, newest entries last; export and verify it",
		Args:  cobra.NoArgs,
		RunE: base.Call(a, api.ListAuditEntries, func(*cobra.Command, []string) (q api.ListAuditEntriesRequest, err error) {
			if limit < 1 {
				return q, base.UsageError("--limit must be a number from 1 to %d", api.MaxPage)
			}
			if alerts {
				filter.Alerts = "1"
			}
			return api.ListAuditEntriesRequest{Limit: uint64(limit), AuditFilter: filter}, nil
		}, func(entries []fsm.Entry, row func(...any)) {
			row("SEQ", "TIME", "NODE", "WHO", "ACTION", "OBJECT", "RESULT", "ALERT", "DETAIL")
			for _, e := range slices.Backward(entries) {
				row(e.Seq, e.Time.UTC().Format(time.RFC3339), e.Node, e.Actor.String()+e.Actor.Via(), e.Act, e.Object, e.Result, base.OrDash(e.Alert), e.Detail)
			}
		}),
	}
	c.PostRun = func(c *cobra.Command, _ []string) { noteUnlistedEntries(c.Context(), a, filter) }
	c.Flags().StringVar(&filter.Text, "text", "", "only entries with this `text`, and the ends of the actions that began with it")
	c.Flags().StringVar(&filter.Who, "who", "", "only entries by the person, node or API token with this `name` or ID")
	c.Flags().StringVar(&filter.Node, "node", "", "only entries of this `node`")
	c.Flags().StringVar(&filter.Act, "action", "", "only this `action`, as in the list")
	c.Flags().StringVar(&filter.Result, "result", "", "only with this `result`: started, done, refused or failed")
	c.Flags().StringVar(&filter.Since, "since", "", "only since this `day` or RFC 3339 time (UTC)")
	c.Flags().StringVar(&filter.Until, "until", "", "only until this `day` or RFC 3339 time (UTC)")
	base.SetChoices(c, "result", "started", "done", "refused", "failed")
	base.SetChoices(c, "action", fsm.TrailActs()...)
	c.Flags().BoolVar(&alerts, "alerts", false, "only security alerts")
	c.Flags().IntVar(&limit, "limit", 100, "maximum number of `entries`")
	c.AddCommand(auditStatus(a), auditExport(a), auditVerify(a), auditImport(a), auditDecrypt(a), auditAcceptGap(a))
	return c
}
