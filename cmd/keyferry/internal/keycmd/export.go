package keycmd

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/keys/export"
	"github.com/keyferry/keyferry/node/keys/keywrap"
	"github.com/spf13/cobra"
)

func keysOpenExport(a *base.App) *cobra.Command {
	var q api.OpenExportRequest
	var file string
	var period time.Duration
	c := &cobra.Command{
		Use:   "open-export SLOT KEY... --recipient NAME --public-key FILE",
		Short: "Allow keys to be exported to one other system, for a limited time",
		Long: `Allow the crypto officers of a slot to export RSA, EC or AES keys, wrapped for the RSA public key of one
other system. A security officer does this. Opening an export needs the approvals of each policy on access
to keys. The time of --for begins with the last approval.

The public key can be PEM, DER, base64, a certificate, a JWK, or the JSON of AWS KMS, Google Cloud KMS,
Azure Key Vault or OpenBao.`,
		Args: cobra.MinimumNArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			if period < time.Second || period > model.MaxExportPeriod {
				return base.UsageError("--for must be between 1s and 7d, as in --for 8h")
			}
			if err := readPublicKey(file, &q); err != nil {
				return err
			}

			q.Slot = args[0]
			q.Keys = args[1:]
			q.Seconds = int(period / time.Second)
			e, err := api.OpenExport.Call(c.Context(), a.Client(), q)
			return a.Show(e, err, func(row func(...any)) {
				row("Recipient", e.Recipient)
				row("SHA-256", e.Fingerprint)
				row("Keys", len(e.Keys))
				row("Open until", e.Until.Local().Format(time.DateTime))
			})
		},
	}

	c.Flags().StringVar(&q.Recipient, "recipient", "", "a `name` for the other system, which stays in the record of each exported key")
	c.Flags().StringVar(&file, "public-key", "", "`file` with the RSA public key of the other system")
	base.PeriodFlag(c, &period, "for", 24*time.Hour, "how much `time` the export is open, such as 8h or 2d, up to 7d")
	c.Flags().StringVar(&q.Reason, "reason", "", "`text` for the approvers and the audit log")
	c.MarkFlagRequired("recipient")
	c.MarkFlagRequired("public-key")
	return a.IfNotExists(c, func(c *cobra.Command, args []string) (*base.Existing, error) {
		if err := readPublicKey(file, &q); err != nil {
			return nil, err
		}
		return existingExport(a, c, args, q)
	})
}

// readPublicKey puts the recipient's key into a request. It is parsed here, so that a private key never reaches the daemon. The file is
// read only once, because it may be a pipe.
func readPublicKey(path string, q *api.OpenExportRequest) error {
	if q.PublicKey != nil {
		return nil
	}

	content, err := files.Read(path, keywrap.MaxFile, "a public key")
	if err != nil {
		return err
	}
	recipient, err := keywrap.ParseRecipient(content)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	q.PublicKey = recipient.DER
	return nil
}

func existingExport(a *base.App, c *cobra.Command, args []string, q api.OpenExportRequest) (*base.Existing, error) {
	list, err := api.ListExports.Call(c.Context(), a.Client(), api.None{})
	i := slices.IndexFunc(list.Open, func(e model.Export) bool { return e.Slot == args[0] && e.Recipient == q.Recipient })
	if err != nil || i < 0 {
		return nil, err
	}

	var keys []string
	for _, name := range args[1:] {
		k, err := api.GetKey.Call(c.Context(), a.Client(), api.KeyRef{Slot: args[0], Key: name})
		if err != nil {
			return nil, err
		}
		keys = append(keys, k.Key.Fingerprint)
	}

	open := list.Open[i]
	found := &base.Existing{What: fmt.Sprintf("the export to %q", open.Recipient), Value: open, Note: "Its period was not compared."}
	base.Compare(found, "the recipient's fingerprint", open.Fingerprint, model.RecipientFingerprint(q.PublicKey))
	base.CompareSets(found, "the list of keys", open.Keys, keys)
	return found, nil
}

func keysExport(a *base.App) *cobra.Command {
	var q api.ExportKeyRequest
	var file, azureKey string
	var inBase64 bool
	c := &cobra.Command{
		Use:   "export SLOT KEY --file FILE",
		Short: "Write a key to a file, wrapped for the recipient of an open export",
		Long: `Write a key to a file that only the recipient can open: a fresh AES key under RSA-OAEP, followed by the key
under RFC 5649, as in CKM_RSA_AES_KEY_WRAP. A security officer must first run "keyferry keys open-export".
The slot must be active on this node.`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			q.KeyRef = base.KeyRef(args)
			if azureKey != "" {
				if err := keywrap.CheckAzureKeyID(azureKey); err != nil {
					return base.UsageError("--azure-key-id: %w", err)
				}

				q.Hash = cmp.Or(q.Hash, export.AzureHash)
				if !export.SuitsAzure(q.Hash) {
					return base.UsageError("Azure Key Vault takes only the hash sha1: leave out --hash")
				}
			}

			// The file is created first, so that a wrong path does not put a recipient on record.
			var w export.Wrapped
			err := a.WriteWhole(file, func(to io.Writer) (err error) {
				if w, err = api.ExportKey.Call(c.Context(), a.Client(), q); err != nil {
					return err
				}
				_, err = to.Write(encodeWrapped(w.Data, inBase64, azureKey))
				return err
			}, nil)
			return a.Show(w, err, func(row func(...any)) { wrappedTable(w, file, row) })
		},
	}

	base.FileFlag(c, &file)
	c.Flags().StringVar(&q.Recipient, "recipient", "", "the `name` of the recipient, if several exports of the key are open")
	c.Flags().StringVar(&q.Hash, "hash", "", "the `hash` of RSA-OAEP that the recipient expects: "+keywrap.HashNames+" (default sha256, for Azure sha1)")
	c.Flags().BoolVar(&inBase64, "base64", false, "write base64 instead of raw bytes")
	c.Flags().StringVar(&azureKey, "azure-key-id", "", "write the .byok file of Azure Key Vault, for the key exchange key with this `address`")
	c.MarkFlagsMutuallyExclusive("base64", "azure-key-id")
	return c
}

func encodeWrapped(data []byte, inBase64 bool, azureKey string) []byte {
	switch {
	case azureKey != "":
		return keywrap.BYOK(data, azureKey)
	case inBase64:
		return []byte(base64.StdEncoding.EncodeToString(data) + "\n")
	}
	return data
}

func wrappedTable(w export.Wrapped, file string, row func(...any)) {
	row("Key", cmp.Or(w.Label, w.Key)+" ("+w.Type+")")
	row("Recipient", w.Recipient)
	row("SHA-256", w.Fingerprint)
	row("Hash", w.Hash)
	if w.CheckValue != "" {
		row("Check value", w.CheckValue)
	}
	row("File", file)
}

func keysExports(a *base.App) *cobra.Command {
	var closing bool
	var q api.CloseExportRequest
	c := &cobra.Command{
		Use:   "exports [SLOT]",
		Short: "List the open exports and the keys that were exported, or close exports",
		Long: `List the open exports, and the keys that were exported.

  keyferry keys exports SLOT [--recipient NAME] --close

Close the exports of a slot, and withdraw the requests to open one. A security officer or a crypto officer
does this, without approval. Keys that were exported stay with their recipients.`,
		Args: func(c *cobra.Command, args []string) error {
			if closing {
				return cobra.ExactArgs(1)(c, args)
			}
			if len(args) > 0 {
				return base.UsageError("name a slot only with --close: the list has all slots")
			}
			return base.OnlyWith(c, "close", "recipient")
		},
		RunE: func(c *cobra.Command, args []string) error {
			if closing {
				q.Slot = args[0]
				return closeExports(c.Context(), a, q)
			}

			list, err := api.ListExports.Call(c.Context(), a.Client(), api.None{})
			return a.Show(list, err, func(row func(...any)) { exportsTable(list, row) })
		},
	}

	c.Flags().BoolVar(&closing, "close", false, "close the exports of a slot before their time ends")
	c.Flags().StringVar(&q.Recipient, "recipient", "", "with --close: the `name` of the recipient (default: all)")
	return c
}

func closeExports(ctx context.Context, a *base.App, q api.CloseExportRequest) error {
	_, err := api.CloseExport.Call(ctx, a.Client(), q)
	if q.Recipient != "" {
		return a.Say(err, fmt.Sprintf("The export to %q is closed.", q.Recipient))
	}
	return a.Say(err, "All exports from slot "+q.Slot+" are closed.")
}

// exportStates has the words for the results of exports.
var exportStates = map[string]string{model.Done: "exported", model.Started: "possibly exported", model.ExportUnknown: "possibly exported"}

func exportsTable(list export.Overview, row func(...any)) {
	switch {
	case len(list.Open)+len(list.Exported) > 0:
		exportRows(list, row)
	case len(list.Gaps) > 0:
		row("No export is open, and the cluster has no record of one.")
	default:
		row("No export is open, and no key was exported.")
	}

	if len(list.Gaps) > 0 {
		row("")
	}
	for _, gap := range list.Gaps {
		row(gap)
	}
}

func exportRows(list export.Overview, row func(...any)) {
	row("SLOT", "KEY", "RECIPIENT", "STATE", "TIME", "SHA-256 OF THE RECIPIENT", base.IfEmpty("No exports were found."))
	for _, e := range list.Open {
		row(e.Slot, text.Plural(len(e.Keys), "key"), e.Recipient, "open until", e.Until.Local().Format(time.DateTime), e.Fingerprint)
	}
	for _, e := range list.Exported {
		row(base.OrDash(e.Slot), cmp.Or(e.Label, e.Key), e.Recipient, exportStates[e.Result], e.Time.Local().Format(time.DateTime), e.Fingerprint)
	}
}
