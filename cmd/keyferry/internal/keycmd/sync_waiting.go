package keycmd

import (
	"fmt"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/spf13/cobra"
)

func syncWaiting(a *base.App) *cobra.Command {
	var q api.ListWaitingKeysRequest
	request := base.FromArgs(func([]string) api.ListWaitingKeysRequest { return q })
	c := &cobra.Command{
		Use:   "waiting [SLOT]",
		Short: "List keys that wait for a decision by a person",
		Long: `List keys that wait for a decision by a person: keys to be released because their
slot requires it, and keys that were removed on one node while others still have them. In a slot
that follows deletions, keys that a program has deleted on one node are listed with the time when the
others delete them.`,
		Args: cobra.NoArgs,
		RunE: base.Call(a, api.ListWaitingKeys, request, func(list []keysync.Waiting, row func(...any)) {
			row("SLOT", "KEY", "TYPE", "FINGERPRINT", "NODES", "WAITING", "", base.IfEmpty("No keys wait for a decision."))
			for _, w := range list {
				for _, k := range w.Releases {
					row(w.Slot, base.KeyText(k.Key), k.Key.Type, fmt.Sprintf("%.16s", k.Key.Fingerprint), strings.Join(k.Nodes, ","), "to be released", k.Reason)
				}
				for _, k := range w.Removed {
					row(w.Slot, base.KeyText(k.Key), k.Key.Type, fmt.Sprintf("%.16s", k.Key.Fingerprint), strings.Join(k.Nodes, ","), "to be restored", k.Reason)
				}
				for _, k := range w.Deletions {
					state := "to be deleted " + k.Deletion.Due.UTC().Format(time.RFC3339)
					if k.Deletion.Undecided() {
						state = "to be kept or deleted"
					}
					row(w.Slot, base.KeyText(k.Key), k.Key.Type, fmt.Sprintf("%.16s", k.Key.Fingerprint), strings.Join(k.Deletion.On, ","), state, "")
				}
			}
			deletionNotes(list, row)
		}),
	}
	c.Flags().StringVar(&q.Slot, "slot", "", "only keys of the slot with this `label`")
	return c
}

// deletionNotes explains each deletion below the table, because the text is too long for a column.
func deletionNotes(list []keysync.Waiting, row func(...any)) {
	for _, w := range list {
		for _, k := range w.Deletions {
			note := fmt.Sprintf("Key %s in slot %s: %s", base.KeyText(k.Key), w.Slot, k.Reason)
			if k.BackedUp.Status != "" {
				note += "; once deleted, it " + k.BackedUp.Words()
			}

			row("")
			base.PrintParagraph("", note+".", row)
		}
	}
}

func syncRelease(a *base.App) *cobra.Command {
	return deciding(a, api.ReleaseKeys, "released for", &cobra.Command{
		Use:   "release SLOT (KEY... | --all)",
		Short: "Release keys, so that they are copied",
		Long: `Release keys that wait for a person: in slots with the synchronization mode "approval", and where a node lacks more
keys than may be copied at once. They are copied as soon as a node that has them can send them.
"keyferry sync waiting" lists them.`,
	})
}

func syncFollow(a *base.App) *cobra.Command {
	c := deciding(a, api.FollowDeletions, "deleted on all nodes, after", &cobra.Command{
		Use:   "follow SLOT (KEY... | --all)",
		Short: "Delete keys on all nodes that a program has deleted on one",
		Long: `Delete keys on all nodes that a program has deleted on one, without waiting for the time in the
synchronization settings of their slot. This works only in a slot that has such a time, from "keyferry slots
sync --deletions". In other slots, use "keyferry keys destroy".

If a token has lost most of its keys at once, or its node was offline or its slot closed when the delay ended,
the other nodes keep their copies until somebody runs this command.

"keyferry sync waiting" says for each key whether a backup or escrow can bring it back.`,
	})
	c.Flag("to").Usage = "only keys that a program has deleted on these `nodes`, separated by commas; all nodes still delete them"
	return c
}

// deciding is a command that decides about waiting keys.
func deciding(a *base.App, op api.Op[keysync.Choice, keysync.Decided], done string, c *cobra.Command) *cobra.Command {
	var choice keysync.Choice
	c.Args = cobra.NoArgs
	c.RunE = base.Call(a, op, func(*cobra.Command, []string) (keysync.Choice, error) {
		if choice.All == (len(choice.Keys) > 0) {
			return choice, base.UsageError("name the keys after the slot, or use --all")
		}
		return choice, nil
	}, func(d keysync.Decided, row func(...any)) {
		row(fmt.Sprintf("%s of slot %s %s %s", base.Count(d.Keys, "key"), d.Slot, done, strings.Join(d.Nodes, ", ")))
		for _, s := range catalog.Sentences(d.BackedUp) {
			row(s + ".")
		}
	})
	c.Flags().StringVar(&choice.Slot, "slot", "", "`label` of the slot")
	c.Flags().StringArrayVar(&choice.Keys, "key", nil, "`label, ID or fingerprint` of a key; can be repeated")
	c.Flags().BoolVar(&choice.All, "all", false, "all keys of the slot that are waiting now")
	c.Flags().StringSliceVar(&choice.Nodes, "to", nil, "`nodes` that get them, separated by commas (default: all that they wait for)")
	c.MarkFlagRequired("slot")
	return c
}
