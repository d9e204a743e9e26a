package backupcmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/drills"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

// BackupCommand returns "keyferry backup".
func BackupCommand(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "backup",
		Short: "Show the state of backups; list, create, verify and restore them",
		Long: `Show what the stored backups restore, and how each destination works. A backup contains the state of
the cluster, the extractable keys in its node's active slots, and the authentication codes that this
node has generated. Opening a backup needs the recovery code, and also smart cards if you have
chosen some for its keys.

Once the cluster has a recovery code, nodes create backups by schedule and after changes, and store
them in their destinations. Until you add a destination, backups are only in each node's data
directory. "keyferry backup destinations" lists the destinations, and adds them. More in
docs/guides/backups.md.`,
		Args: cobra.NoArgs,
		RunE: base.Call(a, api.GetBackupStatus, nil, backupsTable),
	}
	c.AddCommand(backupCode(a), backupChange(a), backupCreate(a), backupList(a), backupCoverage(a), backupTest(a), backupVerify(a),
		backupPlan(a), backupRestore(a), backupChecklist(a), backupSheet(a), backupDrill(a), backupCarried(a), backupCards(a), backupDestinations(a))
	base.AddVerb(c, "show", "Show what the stored backups restore, and how each destination works")
	return c
}

// failureRow names the destinations that have failed, because the verdict below it can be good all the same.
func failureRow(nodes []backups.NodeView, row func(...any)) {
	var failed []string
	for _, n := range nodes {
		for _, r := range n.Runs {
			if r.Error != "" && !slices.Contains(failed, r.Target) {
				failed = append(failed, r.Target)
			}
		}
	}

	if len(failed) > 0 {
		row("Failed", "storing a backup in "+words.And(failed)+"; the next line rates only the backups that are stored")
	}
}

func backupsTable(v backups.View, row func(...any)) {
	if v.IsRehearsal() {
		row("Backups", `none, because this is a rehearsal: "keyferry cluster rehearsal" shows its result`)
		return
	}

	row("NODE", "DESTINATION", "LAST GOOD BACKUP", "SIZE", "LAST ERROR")
	for _, n := range v.Nodes {
		if len(n.Runs) == 0 {
			row(n.Node, "-", "-", "-", "-")
		}
		for _, r := range n.Runs {
			row(n.Node, r.Target, base.Ago(r.Good), formatSize(r.Size), base.OrDash(cmp.Or(r.Error, r.Unlisted)))
		}
	}

	row("")
	failureRow(v.Nodes, row)
	coverageRows(v.Coverage, row)
	planRows(v, row)
	switch {
	case v.Code == nil:
		row("Recovery code", "none, so no backups are created: run \"keyferry backup code\"")
	case !v.Code.Confirmed:
		row("Recovery code", "must be entered again, because the cluster has a new owner: run \"keyferry backup code --again\"")
	default:
		row("Recovery code", "created "+v.Code.Set.UTC().Format("2006-01-02")+", check value "+v.Code.Check)
	}

	row("Recovery sheet", `print "keyferry backup sheet", and keep it away from the nodes`)
	row("Schedule", fmt.Sprintf("every %s, counted from %02d:00 UTC", base.Count(v.Every, "hour"), v.At))
	switch verdict, d := words.DrillVerdict(v); {
	case d == nil && v.Code != nil:
		row("Last drill", "none with this recovery code: run \"keyferry backup drill\"")
	case d == nil:
	case verdict.Tone == words.OK:
		row("Last drill", base.Ago(d.Time)+", "+base.Count(cmp.Or(v.Coverage.Drilled.Verified, d.Proved), "key")+" verified")
	case d.Passed():
		row("Last drill", base.Ago(d.Time)+": "+strings.ToLower(verdict.Word))
	default:
		row("Last drill", base.Ago(d.Time)+", not passed: "+drills.Counts(*d))
	}

	if len(v.Still) > 0 {
		row("Disabled by the restore", strings.Join(v.Still, ", "))
	}
}

func formatSize(n int64) string {
	switch {
	case n == 0:
		return "-"
	case n < 1<<20:
		return fmt.Sprintf("%d KiB", (n+1023)>>10)
	}
	return fmt.Sprintf("%d MiB", (n+1<<20-1)>>20)
}
