package auditcmd

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/spf13/cobra"
)

// errNotAnchored is how verifying ends when no owner certificate was given: status 3, so that a script
// does not take it for a proof.
var errNotAnchored = base.WithStatus(base.ExitNo, errors.New("the audit log is complete, but it is not proved whose it is: "+
	"compare the fingerprint above with the cluster's, or give its owner certificate with --owner"))

func auditVerify(a *base.App) *cobra.Command {
	var owners []string
	var signature string
	c := &cobra.Command{
		Use:   "verify FILE",
		Short: "Verify an exported audit log, offline",
		Long: `Verify an exported audit log, without a daemon. Give the cluster's owner certificate, owner.pem
from the data directory of any node. Get it from someone you trust, not from where the file
came.

If the owner was replaced, give the current certificate first, then each earlier one with another
--owner. If you leave out an earlier owner, the signatures that depend on its certificate do not
count, and the output lists them.

Exit status:
  0  no entry between the first and the last is missing or changed, and nodes of that owner
     signed the file
  1  something is wrong; the output says where
  3  the file is intact, but you gave no --owner, so anyone could have created it;
     or a signature in the file of --signature has no record`,
		Args: cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			v, err := verifyExport(args[0], owners, signature)
			if err != nil {
				return err
			}
			if err := a.Print(v, v.table); err != nil {
				return err
			}

			switch {
			case !v.Intact():
				return fmt.Errorf("%s is not a complete and unchanged audit log", args[0])
			case v.Signature != nil && v.Signature.Missing > 0:
				return base.WithStatus(base.ExitNo, errors.New(missingSignature(*v.Signature)))
			case !v.Anchored:
				return errNotAnchored
			}
			return nil
		},
	}
	c.Flags().StringArrayVar(&owners, "owner", nil, "`file` with the cluster's owner certificate; repeat for each earlier owner")
	c.Flags().StringVar(&signature, "signature", "", "also find the records of the signatures in this "+signatureUsage)
	return c
}

// A verification is the result of "audit verify".
type verification struct {
	*audit.Verdict
	Signature *api.SignatureSearch `json:"signature,omitempty"`
}

func (v verification) table(row func(...any)) {
	auditVerdictTable(v.Verdict, row)
	if v.Signature != nil {
		signatureRows(v.Signature, row)
	}
}

// verifyExport verifies the export in a file. signature is the path of a file to search for, or empty.
func verifyExport(path string, owners []string, signature string) (v verification, err error) {
	var present *x509.Certificate
	var before []*x509.Certificate
	for _, file := range owners {
		switch poc, err := base.ReadOwner(file); {
		case err != nil:
			return v, err
		case present == nil:
			present = poc
		case poc != nil:
			before = append(before, poc)
		}
	}

	var search exportSearch
	if signature != "" {
		if _, search.Search, err = readSignature(signature); err != nil {
			return v, err
		}
	}

	f, err := files.Open(path)
	if err != nil {
		return v, err
	}
	defer f.Close()

	text, err := audit.Unpacked(f)
	if err == nil && signature != "" {
		text = io.TeeReader(text, &search)
	}
	if err == nil {
		v.Verdict, err = audit.Verify(text, present, before...)
	}
	if err != nil {
		return v, fmt.Errorf("%s is damaged, or cannot be read: %w", path, err)
	}

	if signature != "" && v.Intact() { // a changed file proves nothing
		v.Signature = search.result(v.Verdict)
	}
	return v, nil
}

func auditVerdictTable(v *audit.Verdict, row func(...any)) {
	for _, f := range v.Findings {
		row("WRONG", f)
	}
	if v.More > 0 {
		row("WRONG", fmt.Sprintf("and %d more", v.More))
	}
	if v.Cluster == "" && v.Entries == 0 && len(v.Findings) > 0 { // the file is no export, so nothing was compared
		return
	}

	row("Cluster", v.Name+" ("+v.Cluster+")")
	row("Entries", fmt.Sprintf("%d, from %d to %d", v.Entries, v.First, v.Last))
	row("Period", periodOf(v))
	row("Alerts", v.Alerts)
	for _, s := range v.Signed {
		row("Signed by "+s.Node, fmt.Sprintf("up to %d at %s (%s)", s.Last, s.Time.Format(time.RFC3339), base.Count(s.Count, "signature")))
	}
	for _, s := range v.Said {
		row("Claimed by the exporter only", fmt.Sprintf("%s signed up to %d at %s (%s, not counted)", s.Node, s.Last, s.Time.Format(time.RFC3339), base.Count(s.Count, "signature")))
	}
	if v.Exporter != "" {
		row("Exported by "+v.Exporter, v.Exported.Format(time.RFC3339))
	}
	anchor := "matches the given one"
	if !v.Anchored {
		anchor = "NOT COMPARED, because none was given"
	}
	row("Owner certificate", "SHA-256 "+v.Owner+", "+anchor)
	for _, n := range v.Notes {
		row("Note", n)
	}
}

// periodOf says which time an export covers. A file that verifies proves nothing about another time.
func periodOf(v *audit.Verdict) string {
	if v.Entries == 0 {
		return "NONE, because the file has no entries"
	}
	return v.Since.UTC().Format(time.RFC3339) + " to " + v.Until.UTC().Format(time.RFC3339)
}
