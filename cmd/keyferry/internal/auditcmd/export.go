package auditcmd

import (
	"fmt"
	"io"
	"os"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/spf13/cobra"
)

// An exportedAudit is the JSON of "keyferry audit export".
type exportedAudit struct {
	File    string `json:"file"`
	Entries int    `json:"entries"`
	First   uint64 `json:"first"`
	Last    uint64 `json:"last"`
}

func auditExport(a *base.App) *cobra.Command {
	var file, since, until string
	c := &cobra.Command{
		Use:   "export --file FILE",
		Short: "Export the audit log to a file that can be verified offline",
		Long: `Export the audit log to a file: JSON lines with the entries and the signatures of the nodes.
"keyferry audit verify" checks it on any machine, without a daemon. The export includes the old
entries that this node keeps in files. If some of those are missing, the export is refused: see
"keyferry audit import" and "keyferry audit accept-gap". The audit log records the export.

The record of a client's use of a key can reach the audit log late. If the use was before --until,
the export continues past --until, up to the entry with that record.`,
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
			return a.WriteWhole(file, func(w io.Writer) error {
				return base.CopyFile(c.Context(), a.Client(), api.ExportAudit, api.ExportAuditRequest{Since: from, Until: to}, w)
			}, func(r *os.File) error { // it may have been cut off on the way
				v, err := audit.Verify(r, nil)
				if err == nil && !v.Intact() {
					err = fmt.Errorf("the export is damaged: %s", v.Findings[0])
				}
				if err == nil {
					fmt.Fprintf(a.Out, "%s: %s of cluster %s\n", file, fmt.Sprintf("%d audit entries", v.Entries), base.Printable(v.Name))
					a.Result = exportedAudit{file, v.Entries, v.First, v.Last}
					noteLackingEntries(c.Context(), a, v.First)
				}
				return err
			})
		},
	}
	base.FileFlag(c, &file)
	c.Flags().StringVar(&since, "since", "", "only since this `day` or RFC 3339 time (UTC)")
	c.Flags().StringVar(&until, "until", "", "only until this `day` or RFC 3339 time (UTC)")
	return c
}
