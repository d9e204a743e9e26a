package main

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/spf13/cobra"
)

func (a *app) auditCommand() *cobra.Command {
	var limit int
	var alerts bool
	var filter api.AuditFilter
	c := &cobra.Command{
		Use:   "audit",
		Short: "List the audit log, newest entries last; export and verify it",
		Args:  cobra.NoArgs,
		RunE: call(a, api.ListAuditEntries, func(*cobra.Command, []string) (q api.ListAuditEntriesRequest, err error) {
			if limit < 1 {
				return q, usageError("--limit must be a number from 1 to %d", api.MaxPage)
			}
			if alerts {
				filter.Alerts = "1"
			}
			return api.ListAuditEntriesRequest{Limit: uint64(limit), AuditFilter: filter}, nil
		}, func(entries []cluster.Entry, row func(...any)) {
			row("SEQ", "TIME", "NODE", "WHO", "ACTION", "OBJECT", "RESULT", "ALERT", "DETAIL")
			for _, e := range slices.Backward(entries) {
				row(e.Seq, e.Time.UTC().Format(time.RFC3339), e.Node, e.Actor.String()+e.Actor.Via(), e.Act, e.Object, e.Result, orDash(e.Alert), e.Detail)
			}
		}),
	}
	c.PostRun = func(c *cobra.Command, _ []string) { a.noteUnlistedEntries(c.Context(), filter) }
	c.Flags().StringVar(&filter.Text, "text", "", "only entries with this `text`, and the ends of the actions that began with it")
	c.Flags().StringVar(&filter.Who, "who", "", "only entries by the person, node or API token with this `name` or ID")
	c.Flags().StringVar(&filter.Node, "node", "", "only entries of this `node`")
	c.Flags().StringVar(&filter.Act, "action", "", "only this `action`, as in the list")
	c.Flags().StringVar(&filter.Result, "result", "", "only with this `result`: started, done, refused or failed")
	c.Flags().StringVar(&filter.Since, "since", "", "only since this `day` or RFC 3339 time (UTC)")
	c.Flags().StringVar(&filter.Until, "until", "", "only until this `day` or RFC 3339 time (UTC)")
	choices(c, "result", "started", "done", "refused", "failed")
	choices(c, "action", cluster.TrailActs()...)
	c.Flags().BoolVar(&alerts, "alerts", false, "only security alerts")
	c.Flags().IntVar(&limit, "limit", 100, "maximum number of `entries`")
	c.AddCommand(a.auditStatus(), a.auditExport(), a.auditVerify(), a.auditImport(), a.auditDecrypt(), a.auditAcceptGap())
	return c
}

func (a *app) auditStatus() *cobra.Command {
	return &cobra.Command{
		Use:     "status",
		Aliases: []string{"show"},
		Short:   "Show how far the audit log is checked and signed",
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			s, err := api.GetAuditStatus.Call(c.Context(), a.client(), api.None{})
			if err != nil {
				return err
			}
			if err := a.print(s, func(row func(...any)) { auditStatusTable(s, row) }); err != nil {
				return err
			}
			if s.Damage != "" {
				return errors.New(s.Damage)
			}
			if s.Archive.MissingTo > 0 {
				return errors.New(s.Archive.Lacks() + " on this node")
			}
			if s.Archive.Error != "" {
				return errors.New(s.Archive.Error)
			}
			return nil
		},
	}
}

func auditStatusTable(s audit.AuditStatus, row func(...any)) {
	row("Entries in the cluster", fmt.Sprintf("%d, from %d to %d", s.Entries, s.First, s.Last))
	row("Checked by this node", fmt.Sprintf("from %d to %d", s.CheckedFrom, s.CheckedTo))
	row("Alerts in 24 hours", s.Alerts)
	for _, n := range s.Signed {
		switch {
		case n.Seq == 0:
			row("Signed by "+n.Node, "not yet")
		case n.Error != "":
			row("Signed by "+n.Node, "not valid: "+n.Error)
		default:
			row("Signed by "+n.Node, fmt.Sprintf("up to %d, %s", n.Seq, ago(n.Time)))
		}
	}
	if s.Archive.Directory != "" {
		auditFilesTable(s.Archive, row)
	}
	if y := s.Syslog; y.Address != "" {
		row("Syslog", fmt.Sprintf("%s: %d sent since the start, %d waiting", y.Address, y.Sent, y.Waiting))
		if y.Error != "" {
			row("Syslog error", y.Error)
		}
	}
	if s.SignError != "" {
		row("This node cannot sign", s.SignError)
	}
}

// An exportedAudit is the JSON of "keyferry audit export".
type exportedAudit struct {
	File    string `json:"file"`
	Entries int    `json:"entries"`
	First   uint64 `json:"first"`
	Last    uint64 `json:"last"`
}

func (a *app) auditExport() *cobra.Command {
	var file, since, until string
	c := &cobra.Command{
		Use:   "export --file FILE",
		Short: "Export the audit log to a file that can be verified offline",
		Long: `Export the audit log to a file: JSON lines with the entries and the signatures of the nodes.
"keyferry audit verify" checks it on any machine, without a daemon. It includes the old entries
in the files of this node, and is refused if some are missing. The export is recorded in the audit
log.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			from, err := audit.ParseMoment(since, false)
			if err != nil {
				return err
			}
			to, err := audit.ParseMoment(until, true)
			if err != nil {
				return err
			}
			return a.writeWhole(file, func(w io.Writer) error {
				return copyFile(c.Context(), a.client(), api.ExportAudit, api.ExportAuditRequest{Since: from, Until: to}, w)
			}, func(r *os.File) error { // it may have been cut off on the way
				v, err := audit.Verify(r, nil)
				if err == nil && !v.Intact() {
					err = fmt.Errorf("the export is damaged: %s", v.Findings[0])
				}
				if err == nil {
					fmt.Fprintf(a.out, "%s: %s of cluster %s\n", file, fmt.Sprintf("%d audit entries", v.Entries), printable(v.Name))
					a.result = exportedAudit{file, v.Entries, v.First, v.Last}
					a.noteLackingEntries(c.Context(), v.First)
				}
				return err
			})
		},
	}
	a.fileFlag(c, &file)
	c.Flags().StringVar(&since, "since", "", "only since this `day` or RFC 3339 time (UTC)")
	c.Flags().StringVar(&until, "until", "", "only until this `day` or RFC 3339 time (UTC)")
	return c
}

// errNotAnchored is how verifying ends when no owner certificate was given: status 3, so that a script
// does not take it for a proof.
var errNotAnchored = &exitError{exitNo, errors.New("the audit log is complete, but it is not proved whose it is: " +
	"compare the fingerprint above with the cluster's, or give its owner certificate with --owner")}

func (a *app) auditVerify() *cobra.Command {
	var owners []string
	c := &cobra.Command{
		Use:   "verify FILE",
		Short: "Verify an exported audit log, offline",
		Long: `Verify an exported audit log, without a daemon. Give the cluster's owner certificate, owner.pem
from the data directory of any node. Get it from someone you trust, not from where the file
came.

If the owner was replaced, give the current certificate first, then each earlier one with
another --owner. Signatures that only a missing certificate confirms do not count; the output
lists them.

Exit status:
  0  the file is complete, and nodes of that owner signed it
  1  something is wrong; the output says where
  3  the file is complete, but without an owner certificate anyone could have created it`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			var present *x509.Certificate
			var before []*x509.Certificate
			for _, file := range owners {
				switch poc, err := readOwner(file); {
				case err != nil:
					return err
				case present == nil:
					present = poc
				case poc != nil:
					before = append(before, poc)
				}
			}
			f, err := os.Open(args[0])
			if err != nil {
				return err
			}
			defer f.Close()
			text, err := audit.Unpacked(f)
			var v *audit.Verdict
			if err == nil {
				v, err = audit.Verify(text, present, before...)
			}
			if err != nil {
				return fmt.Errorf("%s is damaged, or cannot be read: %w", args[0], err)
			}
			if err := a.print(v, func(row func(...any)) { auditVerdictTable(v, row) }); err != nil {
				return err
			}
			switch {
			case !v.Intact():
				return fmt.Errorf("%s is not a complete and unchanged audit log", args[0])
			case !v.Anchored:
				return errNotAnchored
			}
			return nil
		},
	}
	c.Flags().StringArrayVar(&owners, "owner", nil, "`file` with the cluster's owner certificate; repeat for each earlier owner")
	return c
}

func auditVerdictTable(v *audit.Verdict, row func(...any)) {
	for _, f := range v.Findings {
		row("WRONG", f)
	}
	if v.More > 0 {
		row("WRONG", fmt.Sprintf("and %d more", v.More))
	}
	row("Cluster", v.Name+" ("+v.Cluster+")")
	row("Entries", fmt.Sprintf("%d, from %d to %d", v.Entries, v.First, v.Last))
	row("Alerts", v.Alerts)
	for _, s := range v.Signed {
		row("Signed by "+s.Node, fmt.Sprintf("up to %d at %s (%s)", s.Last, s.Time.Format(time.RFC3339), count(s.Count, "signature")))
	}
	for _, s := range v.Said {
		row("Claimed by the exporter only", fmt.Sprintf("%s signed up to %d at %s (%s, not counted)", s.Node, s.Last, s.Time.Format(time.RFC3339), count(s.Count, "signature")))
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

// readCertificates reads a file with certificates; none when there is no file.
func readCertificates(file string) ([]*x509.Certificate, error) {
	if file == "" {
		return nil, nil
	}
	b, err := readSmall(file)
	if err != nil {
		return nil, err
	}
	all, err := identity.Certificates(b)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return all, nil
}

// readOwner reads the certificate of an owner, also from the chain of a node; nil when there is no file.
func readOwner(file string) (*x509.Certificate, error) {
	all, err := readCertificates(file)
	if err != nil || len(all) == 0 {
		return nil, err
	}
	byItself := func(c *x509.Certificate) bool { return bytes.Equal(c.RawIssuer, c.RawSubject) }
	return all[max(0, slices.IndexFunc(all, byItself))], nil
}

// readSmall reads a file of at most a megabyte.
func readSmall(file string) ([]byte, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	const most = 1 << 20
	b, err := io.ReadAll(io.LimitReader(f, most+1))
	if err == nil && len(b) > most {
		err = fmt.Errorf("%s is too large for a certificate", file)
	}
	return b, err
}
