package keycmd

import (
	"bufio"
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/spf13/cobra"
)

func syncImport(a *base.App) *cobra.Command {
	var dryRun bool
	c := &cobra.Command{
		Use:   "import FILE",
		Short: "Import the keys of a package, or the receipt of another node",
		Long: `Import the keys of a package into this node's token. Existing keys are skipped, and nothing is
overwritten, so you can repeat an import.

If the file is a receipt, this node verifies its signature, and that it belongs to a package of this
cluster. Then all nodes know the result, and who imported it.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			f, err := files.Open(args[0])
			if err != nil {
				return err
			}
			defer f.Close()

			in := bufio.NewReader(f)
			switch isReceipt := keysync.IsReceipt(in); {
			case isReceipt && dryRun:
				return base.UsageError(`a receipt has no dry run: check it with "keyferry sync verify"`)
			case isReceipt:
				return importReceipt(a, c, in)
			}

			s, err := api.UploadPackage.Call(c.Context(), a.Client(), api.PackageFile{File: in})
			if err != nil {
				return err
			}
			ref := api.PackageRef{Package: s.SHA256}
			if dryRun {
				return previewImport(a, c, ref)
			}
			job, err := runJob(c.Context(), a, api.ImportPackage, ref)
			if job.Report == nil {
				return err
			}
			if perr := a.Print(job.Report, func(row func(...any)) { base.ReportTable(job.Report, row) }); perr != nil {
				return perr
			}
			return err
		},
	}
	c.Flags().BoolVar(&dryRun, "dry-run", false, "store the package on the node, and show what its import would do")
	return base.AddCheckFlag(c, "a receipt reports a key that was not imported, or --dry-run finds one that would not be")
}

var previewWords = map[string]string{keysync.ActionImport: "would be imported", keysync.ActionSkip: "would be skipped: exists",
	keysync.ActionConflict: "would be refused: conflict", keysync.ActionRefuse: "would be refused"}

func previewImport(a *base.App, c *cobra.Command, ref api.PackageRef) error {
	ctx := c.Context()
	p, err := api.PreviewImport.Call(ctx, a.Client(), ref)
	if err != nil {
		return err
	}
	if err := a.Print(p, func(row func(...any)) {
		row("KEY", "TYPE", "FINGERPRINT", "RESULT", "")
		for _, k := range p.Keys {
			row(k.Key.Label, k.Key.Type, fmt.Sprintf("%.16s", k.Key.Fingerprint), previewWords[k.Action], k.Why)
		}
	}); err != nil {
		return err
	}
	if p.Problem != "" {
		return errors.New(p.Problem)
	}

	a.Note(base.Consequences(ctx, a, api.ImportPackage, ref))

	refused := 0
	for _, k := range p.Keys {
		if k.Action == keysync.ActionConflict || k.Action == keysync.ActionRefuse {
			refused++
		}
	}
	if refused > 0 {
		return a.Found(c, "the import would refuse %s", base.Count(refused, "key"))
	}
	return nil
}
