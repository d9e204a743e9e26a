package backupcmd

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/coverage/checklist"
	"github.com/spf13/cobra"
)

func backupChecklist(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "checklist",
		Short: "Show what is left to do after a restore, a forced recovery or a rollback",
		Long: `Show the checklist of the last restore: it has an item for each difference from the lost cluster,
and one for creating a new backup. After a forced recovery, a rollback or a rejoin, its items are
to repeat lost changes, to enter the recovery code, and to check the smart cards and the accounts.

Until each item is done or dismissed, "keyferry status" reports a problem, and nodes put off
automatic steps that cannot be undone, such as deleting old backups. More in
docs/guides/restore-from-a-backup.md.`,
		Args: cobra.NoArgs,
		RunE: base.Call(a, api.GetChecklist, nil, checklistTable),
	}
	c.AddCommand(dismissItem(a))
	return base.Overview(c)
}

func checklistTable(l checklist.List, row func(...any)) {
	row("ITEM", "STATE", "")
	for _, item := range l.Items {
		row(item.Name, item.State, item.Summary)
		for _, t := range item.Left {
			name := t.Name
			if t.Fingerprint != "" {
				name += fmt.Sprintf(" (slot %s, %s)", t.Slot, t.Fingerprint)
			} else if t.Slot != "" && t.Slot != t.Name {
				name += fmt.Sprintf(" (slot %s)", t.Slot)
			}
			row("", "", "- "+name+": "+t.Text)
			if t.Command != "" {
				row("", "", "  On "+cmp.Or(t.Node, "any node")+": "+t.Command)
			}
		}

		for _, d := range item.Dismissals {
			what := "dismissed"
			if d.Keys > 0 {
				what = fmt.Sprintf("%s of slot %s dismissed", base.Count(d.Keys, "key"), d.Slot)
			}
			row("", "", fmt.Sprintf("- %s by %s at %s: %s", what, d.By, d.Time.UTC().Format(time.RFC3339), d.Reason))
		}
	}

	row("")
	for _, gap := range l.Gaps {
		row(gap)
	}
	if len(l.Held) > 0 {
		row("What cannot be undone waits until each item is done or dismissed: " + strings.Join(l.Held, "; ") + ".")
	}

	switch {
	case l.Item("code").State == checklist.Open:
		row(`To enter the recovery code, run "keyferry backup code --again". Confirm other items with "keyferry backup checklist dismiss".`)
	case l.Open == 0 && l.Rehearsal:
		row(`Nothing is left to rehearse. "keyferry cluster rehearsal" shows the result, and how to erase it.`)
	case l.Open == 0 && !l.Recovered.IsZero():
		row("The checklist is finished.")
	case l.Open == 0:
		row("The restore is finished.")
	case l.Item("keys").Needs(checklist.RestoreKey) || l.Item("slots").Needs(checklist.CreateSlot) || l.Item("nodes").Needs(checklist.CreateSlot):
		row(`To give a node its slots and keys, run "keyferry cluster restore" on it.`)
	default:
		row(`To end an item without doing it, run "keyferry backup checklist dismiss".`)
	}
}

func dismissItem(a *base.App) *cobra.Command {
	var keys []string
	var slot, reason string
	c := &cobra.Command{
		Use:   "dismiss ITEM --reason TEXT",
		Short: "End an item of the checklist without doing it",
		Long: `End an item of the checklist without doing it. The audit log records who did that, and why. ITEM is
a name in the first column of the checklist, such as nodes. Dismiss the item owner when everybody
has the new owner certificate. After a forced recovery or a rollback, dismiss the items changes,
cards and people when you have dealt with them. The item code cannot be dismissed: run "keyferry
backup code --again". Dismissing the item access accepts only the access that it lists now.

For the item keys, name the keys that you give up with --key, or give only --slot for all missing
keys of that slot. The item stays open while other keys are missing.`,
		Args: cobra.ExactArgs(1),
		RunE: base.Call(a, api.DismissChecklistItem, func(_ *cobra.Command, args []string) (checklist.Dismissal, error) {
			d := checklist.Dismissal{Item: args[0], Reason: reason}
			for _, name := range keys {
				if name == "" { // an empty variable in a script must not select the whole slot
					return d, base.UsageError("--key is empty: give the label or fingerprint of a key")
				}
				d.Keys = append(d.Keys, checklist.Key{Slot: slot, Name: name})
			}
			if len(keys) == 0 && slot != "" {
				d.Keys = []checklist.Key{{Slot: slot}}
			}
			return d, nil
		}, checklistTable),
	}

	c.Flags().StringVar(&reason, "reason", "", "`text` that says why, for the audit log")
	c.Flags().StringArrayVar(&keys, "key", nil, "`label` or fingerprint of a missing key; can be repeated")
	c.Flags().StringVar(&slot, "slot", "", "`label` of the slot of the keys")
	return c
}
