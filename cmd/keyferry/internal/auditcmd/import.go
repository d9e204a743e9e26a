package auditcmd

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func auditImport(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "import FILE|DIRECTORY...",
		Short: "Bring old files of the audit log back to this node",
		Long: `Bring old files of the audit log back to this node, for example after a restore. Give the files that
end in .sealed from a destination of the backups, those that end in .jsonl.gz from the directory
"audit" of any node, or a directory with such files. For .sealed files, the command asks for the
recovery code.

Each file is verified, and one that the node has is skipped. The other nodes get the files from
this one. The exit status is 0 only if no entries are missing afterwards.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			cl := a.Client()
			if _, err := api.GetAuditStatus.Call(c.Context(), cl, api.None{}); err != nil { // before the code is asked for
				return err
			}

			used, skipped, err := eachAuditFile(a, args, func(_ string, content []byte) error {
				_, err := api.ImportAuditFile.Call(c.Context(), cl, api.AuditFile{File: bytes.NewReader(content)})
				return err
			})
			if err != nil {
				return err
			}

			s, err := api.GetAuditStatus.Call(c.Context(), cl, api.None{})
			switch {
			case err != nil:
				return err
			case s.Archive.MissingTo > 0:
				return fmt.Errorf("%s accepted and %d skipped, but %s: look for their files at other destinations", base.Count(used, "file"), skipped, s.Archive.Lacks())
			case used == 0:
				return errors.New("no file was imported")
			}

			a.Result = auditFiles{used, skipped}
			fmt.Fprintf(a.Out, "%s accepted, %d skipped. This node has the audit log from entry %d on.\n", base.Count(used, "file"), skipped, s.Archive.First)
			return nil
		},
	}
}
