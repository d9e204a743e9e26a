package clientcmd

import (
	"cmp"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

func signingChange(a *base.App) *cobra.Command {
	var q api.ChangeSigningClientRequest
	var keys []string
	var record bool
	var newKeys, owner string
	c := &cobra.Command{
		Use:   "change CLIENT [--slot SLOT] [--key KEY | --all-keys | --own-keys] [--purpose other|ocsp|ca] [--rights RIGHTS] [--days DAYS]",
		Short: "Change the slot, keys, rights or limits of a client",
		Long: `Change what a client may do. Its client secret or certificate stays, and so does each setting that
you leave out. --key, --purpose and --rights replace the whole list, so also name what the client
should keep. A change that allows more needs the same approvals as creating a client.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			q.Name = args[0]
			if len(keys) > 0 {
				q.Keys = &keys
			}
			if c.Flags().Changed("record") {
				q.Record = &record
			}
			if c.Flags().Changed("owner") {
				q.Owner = &owner
			}
			if c.Flags().Changed("new-keys") {
				q.NewKeys = new(newKeysValue(newKeys))
			}

			now, err := api.ChangeSigningClient.Call(c.Context(), a.Client(), q)
			err = a.Show(now, err, func(row func(...any)) { changedRows(now, row) })
			if err != nil {
				return err
			}

			a.Note(words.RecordNote(false, q.Record)) // the answer does not say whether it was on before
			if len(now.Unconfirmed) == 0 {
				return checkKeys(c, a, now.Name, now.Unusable)
			}
			return a.Found(c, "the change is not confirmed by %s. A node that is cut off serves the client as before until it reaches the others",
				words.And(now.Unconfirmed))
		},
	}

	f := c.Flags()
	f.StringVar(&q.Slot, "slot", "", "`label` of the slot")
	f.StringArrayVar(&keys, "key", nil, "label, ID or fingerprint of a `key`; repeat it for all that the client may use")
	f.BoolVar(&q.AllKeys, "all-keys", false, allKeysUsage)
	f.BoolVar(&q.OwnKeys, "own-keys", false, "limit it to the keys that it creates from now on")
	f.StringSliceVar(&q.Uses, "purpose", nil, "`purposes` of keys that it may use: ca, ocsp or other")
	f.StringSliceVar(&q.Rights, "rights", nil, "all "+rightsUsage)
	f.IntVar(&q.Days, "days", 0, "how many `days` it is valid from now")
	f.IntVar(&q.PerMinute, "per-minute", 0, "`requests` per minute that each node accepts")
	f.BoolVar(&record, "record", false, recordUsage+"; --record=false switches this off")
	f.StringVar(&newKeys, "new-keys", "", newKeysUsage)
	f.StringVar(&owner, "owner", "", ownerUsage)
	c.MarkFlagsMutuallyExclusive("key", "all-keys", "own-keys")
	usesOfKeysFlag(c, &q.UsesOfKeys)
	c.MarkFlagsOneRequired("slot", "key", "all-keys", "own-keys", "purpose", "purposes-of-keys", "rights", "days", "per-minute", "new-keys", "record", "owner")
	return base.AddCheckFlag(c, "the client cannot use a key that it names, or a node has not confirmed --record or a change that takes something away")
}

func changedRows(now api.ChangeSigningClientResponse, row func(...any)) {
	row("Client", now.Name)
	row("Slot", now.Slot)
	row("Keys", words.ClientKeys(now.Client))
	row("Purposes", strings.Join(now.Uses, ","))
	row("Rights", strings.Join(now.Granted(), ","))
	if now.May(model.RightCreate) {
		row("New keys", cmp.Or(now.NewKeys, strictest))
	}
	row("Valid until", now.Until.Local().Format(time.DateTime))
	if now.OnNodes {
		row("PIN file for", model.PINReaders(now.Owner))
	}
	row("Per minute", now.PerMinute)
	row("Record", recordWords(now.Client))
	for _, w := range now.Warnings {
		row("Warning", w)
	}
}
