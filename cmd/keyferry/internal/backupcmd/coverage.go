package backupcmd

import (
	"fmt"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

func backupCoverage(a *base.App) *cobra.Command {
	var q api.ListBackupCoverageRequest
	request := base.FromArgs(func([]string) api.ListBackupCoverageRequest { return q })
	c := &cobra.Command{
		Use:   "coverage [SLOT]",
		Short: "Show for each key the newest stored backup that restores it",
		Long: `Show for each key the newest stored backup that restores it, or why there is none. A backup counts
if the node that created it has read it back from the destination and still finds it there, and if
the current recovery code and smart cards open it. A download counts only as a carried backup: see
"keyferry backup carried".`,
		Args: cobra.NoArgs,
		RunE: base.Call(a, api.ListBackupCoverage, request, func(keys []catalog.Key, row func(...any)) {
			row("SLOT", "KEY", "FINGERPRINT", "STATE", "NEWEST BACKUP", base.IfEmpty("No keys were found."))
			for _, k := range keys {
				stored := base.BackupLocation(k.Backup)
				if k.WrappingKey != "" {
					stored += ", under the wrapping key " + k.WrappingKey
				}
				row(k.Slot, base.OrDash(k.Label), fmt.Sprintf("%.16s", k.Fingerprint), strings.ToLower(words.BackedUpMark(k.Status).Word),
					base.OrDash(strings.TrimSpace(stored+" "+words.BackupAdvice(k.Cause))))
			}
		}),
	}

	c.Flags().StringVar(&q.Slot, "slot", "", "only keys of the slot with this `label`")
	return c
}

func coverageRows(c backups.Coverage, row func(...any)) {
	var counts []string
	for _, status := range catalog.Statuses {
		if n := c.Count[status]; n > 0 {
			counts = append(counts, fmt.Sprintf("%d %s", n, strings.ToLower(words.BackedUpMark(status).Word)))
		}
	}

	switch {
	case c.Restoring:
		row("Backups", `incomplete: keys are not restored yet, so keep all older backups; see "keyferry backup checklist"`)
	case !c.Complete:
		row("Backups", `incomplete: "keyferry status" says what is missing`)
	case !c.Elsewhere && !c.Remote && c.Carries():
		row("Backups", "complete on the nodes, but the carried backups are out of date: download a new one")
	case !c.Elsewhere:
		row("Backups", "complete, but they would be lost with the nodes: store them on another machine")
	case c.OnWordOf() != "":
		row("Backups", "good, on the word of "+c.OnWordOf())
	default:
		row("Backups", "good")
	}

	for _, newer := range c.Newer {
		row("Not in a carried backup", newer)
	}

	for _, b := range c.Carried {
		if !b.Counts {
			row("Carried backup", b.File+" does not count. "+b.Why())
		}
	}

	for _, l := range c.Incomplete {
		row("Not known", l.Gap())
	}

	for _, d := range c.Devices {
		row("Device needed", "for slot "+d.Slot+", "+d.Needs)
	}
	row("Keys", base.OrDash(strings.Join(counts, ", ")))
}

// planRows prints the restore plan, in its order.
func planRows(v backups.View, row func(...any)) {
	c := v.Coverage
	for _, f := range c.Files {
		what := base.Count(f.Keys, "key")
		if f.State {
			what = "the accounts and policies (restore it first), and " + what
		} else if f.Unchecked {
			what += " (not checked since " + f.Node + " was removed: keep this file)"
		}
		row("A restore needs", fmt.Sprintf("%s, created %s, for %s", base.BackupLocation(f.File), f.Created.UTC().Format(time.RFC3339), what))
	}

	if p := c.People; p != nil && len(p.Needed) > 0 && len(c.Files) > 0 {
		who := words.And(p.Needed)
		if len(p.Instead) > 0 {
			who += " (others with the same role: " + strings.Join(p.Instead, ", ") + ")"
		}
		row("Passwords needed", who)
	}

	if v.Cards.Need > 0 {
		row("Smart cards needed", fmt.Sprintf("%d, of %s", v.Cards.Need, words.And(v.Cards.Holders())))
	}
	for _, e := range v.Cards.Earlier {
		row("Smart cards for slot "+e.Slot, fmt.Sprintf("%d, of %s, until it has a new backup", e.Need, words.And(e.Holders)))
	}
	if c.Unproved {
		row("Not proved", `that anybody has the recovery code or smart cards: see "keyferry backup checklist"`)
	}

	for _, why := range c.Obstacles {
		row("Not possible today", why)
	}
}
