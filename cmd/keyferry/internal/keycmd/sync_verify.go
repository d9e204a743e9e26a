package keycmd

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/node/backups/drills"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/spf13/cobra"
)

func syncVerify(a *base.App) *cobra.Command {
	var owner, pic string
	c := &cobra.Command{
		Use:   "verify FILE",
		Short: "Verify a package, a receipt or the result of a drill",
		Long: `Verify who signed a package or receipt, and that it was not changed. By default this node checks
it against what the cluster knows.

With --owner and --identity no daemon is needed: give the cluster's owner certificate and the
identity certificate of the node that signed, in PEM. Download both under "Cluster", "Settings", "Trust"
in WebConf. Get them from someone you trust, not from where the file came. The output lists what
cannot be checked without the cluster. The signed result of a drill is verified only in this way.

--identity also takes an export of the audit log, which has the earlier certificates of all nodes.

The exit status is 1 if the file is not genuine. A genuine file can still report that keys were not
imported, or that a drill has not proved their restore. The exit status is then 3.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if (owner == "") != (pic == "") {
				return base.UsageError("give both --owner and --identity: without the owner certificate, anyone could have created the identity certificate")
			}
			v, err := verifyFile(c.Context(), a, args[0], owner, pic)
			if err != nil {
				return fmt.Errorf("%s: %w", args[0], err)
			}
			if err := a.Print(v, func(row func(...any)) { verdictTable(v, row) }); err != nil {
				return err
			}
			if !v.Good() {
				return fmt.Errorf("do not trust %s: %s", args[0], strings.Join(v.Findings, "; "))
			}
			return reportedFailures(a, c, v)
		},
	}
	c.Flags().StringVar(&owner, "owner", "", "`file` with the cluster's owner certificate")
	c.Flags().StringVar(&pic, "identity", "", "`file` with the identity certificate of the node that signed, or an export of the audit log")
	return base.AddCheckFlag(c, "a receipt or result reports a key that was not imported or not verified")
}

// reportedFailures returns a finding for the keys that a genuine receipt or result of a drill does not confirm.
func reportedFailures(a *base.App, c *cobra.Command, v *keysync.FileVerdict) error {
	if v.Receipt != nil {
		return failedImports(a, c, *v.Receipt)
	}
	if v.Drill == nil {
		return nil
	}

	if d := drills.Summary("", model.Actor{}, *v.Drill); d.Failed+d.Absent+d.OpenedOnly > 0 {
		return a.Found(c, "the result is genuine, but does not prove the restore of all keys: %s", drills.Counts(d))
	}
	return nil
}

func verifyFile(ctx context.Context, a *base.App, path, owner, pic string) (*keysync.FileVerdict, error) {
	f, err := files.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if owner == "" {
		return verifyByNode(ctx, a, f)
	}
	poc, err := base.ReadOwner(owner)
	if err != nil {
		return nil, err
	}
	identities, err := readIdentities(pic)
	if err != nil {
		return nil, err
	}
	return verifyWithAny(f, poc, identities)
}

// verifyByNode asks the daemon.
func verifyByNode(ctx context.Context, a *base.App, f io.Reader) (*keysync.FileVerdict, error) {
	in := bufio.NewReader(f)
	v := &keysync.FileVerdict{Kind: "package", Findings: []string{}}
	if keysync.IsDrill(in) {
		return nil, base.UsageError("this is the result of a drill: give --owner, and --identity with the certificate of the node that ran it")
	}
	if keysync.IsReceipt(in) {
		r, err := api.VerifyReceipt.Call(ctx, a.Client(), api.ReceiptFile{File: in})
		v.Kind, v.Receipt, v.Node = "receipt", &r, r.Node
		return v, err
	}
	i, err := api.InspectPackage.Call(ctx, a.Client(), api.PackageFile{File: in})
	if err != nil {
		return nil, err
	}
	v.Header, v.Node, v.KeyID = &i.Header, i.Header.Source, i.KeyID
	if !i.Verified {
		v.Findings = append(v.Findings, i.Problem)
	}
	return v, nil
}

func verdictTable(v *keysync.FileVerdict, row func(...any)) {
	if h := v.Header; h != nil {
		row("Package", h.ID)
		row("Slot", h.Slot)
		row("Created by", h.Source+", "+h.Created.UTC().Format(time.RFC3339))
		row("For", strings.Join(h.Receivers, ", "))
		row("Keys", h.Keys)
		row("Expires", h.Expires.UTC().Format(time.RFC3339))
	}
	if r := v.Receipt; r != nil {
		receiptTable(*r, row)
		row("")
	}
	if d := v.Drill; d != nil {
		base.DrillTable(*d, row)
		row("")
		row("Drill", "on "+d.Node+", "+d.Time.UTC().Format(time.RFC3339))
		row("Backup", d.Backup.ID+" of "+d.Backup.Node+", "+d.Backup.Created.UTC().Format(time.RFC3339))
		row("Keys", drills.Counts(drills.Summary("", model.Actor{}, *d)))
		for _, t := range d.Tokens {
			row("Slot "+t.Slot, drills.TokenWords(t))
		}
	}
	if v.Owner != "" {
		row("Owner certificate", v.Owner)
		row("Identity certificate", v.Identity)
	}
	if v.Good() {
		row("Signature", "valid: identity key of node "+v.Node)
	}
	for _, f := range v.Findings {
		row("Problem", f)
	}
	for _, u := range v.Unjudged {
		row("Not checked", u)
	}
}
