package keycmd

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/node/keys/keywrap"
	"github.com/spf13/cobra"
)

func keysPrepareImport(a *base.App) *cobra.Command {
	var q api.CreateImportKeyRequest
	var file string
	var period time.Duration
	var end bool
	c := &cobra.Command{
		Use:   "prepare-import SLOT",
		Short: "Create the public key for which another system wraps keys, or end such an import",
		Long: `Create an import key in this node's HSM, and save its public key in PEM. Another system then wraps
keys for it, as in CKM_RSA_AES_KEY_WRAP. Import those files on this node with "keyferry keys import".

The import key's private key never leaves the HSM. It is destroyed when it expires, or, if the slot is closed
then, at the next activation. In a slot with a key domain, it is destroyed after one import.

  keyferry keys prepare-import SLOT --end

Destroy the import keys that "keyferry keys prepare-import" has created on this node. Files that were
wrapped for them no longer open. Keys that were imported stay.`,
		Args: func(c *cobra.Command, args []string) error {
			if !end && file == "" {
				return base.ErrNoFile
			}
			return cobra.ExactArgs(1)(c, args)
		},
		RunE: func(c *cobra.Command, args []string) error {
			if end {
				_, err := api.DestroyImportKeys.Call(c.Context(), a.Client(), base.SlotRef(args))
				return a.Say(err, "The slot "+args[0]+" now has no import keys on this node.")
			}

			if period < time.Second || period > keywrap.MaxPeriod {
				return base.UsageError("--for must be between 1s and 30d, as in --for 8h")
			}
			if _, err := keywrap.ParseHash(q.Hash); err != nil {
				return base.UsageError("%v", err)
			}

			q.Slot = args[0]
			q.Seconds = int(period / time.Second)
			return createImportKey(c.Context(), a, q, file)
		},
	}

	c.Flags().StringVar(&file, "file", "", base.FileUsage)
	base.PeriodFlag(c, &period, "for", keywrap.DefaultPeriod, "how much `time` the key is valid, such as 8h or 2d, up to 30d")
	c.Flags().StringVar(&q.Hash, "hash", "", "fail unless the HSM has this `hash` for RSA-OAEP: "+keywrap.HashNames)
	c.Flags().BoolVar(&end, "end", false, "destroy the import keys of a slot before they expire")
	for _, flag := range []string{"file", "for", "hash"} {
		c.MarkFlagsMutuallyExclusive("end", flag)
	}
	return c
}

// createImportKey saves the public key of a new import key. The file is opened first, so that a wrong path leaves no import key.
func createImportKey(ctx context.Context, a *base.App, q api.CreateImportKeyRequest, file string) error {
	var key keywrap.ImportKey
	out := a.Output(file)
	out.Mode = 0o644
	err := files.Save(out, func(f *os.File) (err error) {
		if key, err = api.CreateImportKey.Call(ctx, a.Client(), q); err == nil {
			_, err = f.WriteString(key.PublicKey)
		}
		return err
	})
	if err != nil {
		return err
	}

	a.Result = key
	printImportKey(a, key)
	return nil
}

func printImportKey(a *base.App, key keywrap.ImportKey) {
	fmt.Fprintf(a.Out, "The import key of slot %s was created on %s.\n", key.Slot, key.Node)
	fmt.Fprintf(a.Out, "  Fingerprint: %s\n", key.Fingerprint)
	fmt.Fprintf(a.Out, "  Valid until: %s\n", key.Expires.Local().Format("2006-01-02 15:04:05 MST"))
	fmt.Fprintf(a.Out, "  Hash:        %s\n", keywrap.Spell(key.Hashes...))
	fmt.Fprintf(a.Out, "Compare the fingerprint on the other system, and wrap the key there. Then run \"keyferry keys import\" on %s.\n", key.Node)
	if key.SingleUse {
		fmt.Fprintln(a.Out, "The slot has a key domain, so the import key is destroyed after one import.")
	}
}
