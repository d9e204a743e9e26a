package auditcmd

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/audit"
	"github.com/spf13/cobra"
)

func auditDecrypt(a *base.App) *cobra.Command {
	var dir string
	c := &cobra.Command{
		Use:   "decrypt FILE|DIRECTORY... --to DIRECTORY",
		Short: "Decrypt the files of the audit log that are stored with backups, offline",
		Long: `Decrypt the files that end in .sealed at a destination of the backups, without a daemon. It asks for
the recovery code. Each result is an export, compressed with gzip: check it with "keyferry audit
verify", and read it with zcat.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			if err := os.MkdirAll(dir, 0o700); err != nil {
				return err
			}

			used, skipped, err := eachAuditFile(a, args, func(path string, content []byte) error {
				name := strings.TrimSuffix(strings.TrimSuffix(filepath.Base(path), backup.AuditSuffix), audit.FileSuffix) + audit.FileSuffix
				return a.WriteWhole(filepath.Join(dir, name), func(w io.Writer) error {
					_, err := w.Write(content)
					return err
				}, nil)
			})
			if err != nil {
				return err
			}
			if skipped > 0 {
				return fmt.Errorf("%s written to %s, and %d skipped", base.Count(used, "file"), dir, skipped)
			}

			a.Result = auditFiles{used, skipped}
			fmt.Fprintf(a.Out, "%s written to %s.\n", base.Count(used, "file"), dir)
			return nil
		},
	}

	c.Flags().StringVar(&dir, "to", "", "`directory` for the decrypted files")
	c.MarkFlagRequired("to")
	return c
}
