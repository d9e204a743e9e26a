package keycmd

import (
	"io"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/spf13/cobra"
)

func syncReceipt(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "receipt",
		Short: "Export and import receipts as files",
		Long: `A receipt shows the result for each key of a package on one node, with the proofs of its HSM,
and is signed by that node's identity key. Connected nodes exchange receipts automatically. For
a node that is offline for long, carry the receipt back as a file.`,
	}
	c.AddCommand(receiptExport(a), receiptImport(a))
	return c
}

func receiptExport(a *base.App) *cobra.Command {
	var of, file string
	c := &cobra.Command{
		Use:   "export PACKAGE --file FILE",
		Short: "Write the receipt of a package to a file",
		Long: `Write the receipt of a package to a file. It has the result for each key on one node, which has signed it.
Connected nodes exchange receipts automatically. A node that is not connected writes its receipt with this
command, and another one reads it with "keyferry sync import".`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			cl := a.Client()
			if of == "" {
				s, err := api.GetStatus.Call(c.Context(), cl, api.None{})
				if err != nil {
					return err
				}
				of = s.Node
			}
			return download(c.Context(), a, api.DownloadReceipt, api.DownloadReceiptRequest{Package: args[0], Node: of}, file)
		},
	}
	c.Flags().StringVar(&of, "node", "", "`node` whose receipt you want (default: this one)")
	a.FileFlag(c, &file)
	return c
}

func receiptImport(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "import FILE",
		Short: "Import the receipt of another node",
		Long: `Import a receipt that another node has signed. This node verifies the signature, and that the
receipt belongs to a package of this cluster. Then all nodes know the result, and who imported
it. Importing a receipt again changes nothing.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			f, err := files.Open(args[0])
			if err != nil {
				return err
			}
			defer f.Close()
			return importReceipt(a, c, f)
		},
	}
	return base.AddCheckFlag(c, "the receipt reports a key that was not imported")
}

func importReceipt(a *base.App, c *cobra.Command, file io.Reader) error {
	r, err := api.UploadReceipt.Call(c.Context(), a.Client(), api.ReceiptFile{File: file})
	if err := a.Show(r, err, func(row func(...any)) { receiptTable(r, row) }); err != nil {
		return err
	}
	return failedImports(a, c, r)
}

// failedImports warns of the keys that the node of a receipt has not imported.
func failedImports(a *base.App, c *cobra.Command, r syncpkg.Receipt) error {
	failed := 0
	for _, k := range r.Keys {
		if k.Result != syncpkg.Imported && k.Result != syncpkg.AlreadyThere {
			failed++
		}
	}

	if failed == 0 {
		return nil
	}
	return a.Found(c, "the receipt is genuine, but %s has not imported %s", r.Node, base.Count(failed, "key"))
}

func receiptTable(r syncpkg.Receipt, row func(...any)) {
	row("Package", r.Package)
	row("Slot", r.Slot)
	row("Node", r.Node)
	row("At", r.Time.UTC().Format("2006-01-02T15:04:05Z"))
	row("")
	base.ResultTable(r.Keys, row)
}
