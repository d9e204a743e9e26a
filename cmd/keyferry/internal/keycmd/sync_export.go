package keycmd

import (
	"cmp"
	"context"
	"errors"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

// download writes the file that an operation returns to path, as the result of the command.
func download[Q any](ctx context.Context, a *base.App, op api.Op[Q, api.File], q Q, path string) error {
	err := base.SaveFile(ctx, a, op, q, path)
	if err == nil {
		a.Result = base.SavedFile{File: path}
	}
	return err
}

func syncExport(a *base.App) *cobra.Command {
	var file, node string
	var receipt bool
	c := &cobra.Command{
		Use:   "export PACKAGE --file FILE",
		Short: "Write a package that this node has, or its receipt, to a file",
		Long: `Write a package that this node has to a file. Name it by its id or the SHA-256 of its file.
"keyferry sync list" shows the packages.

  keyferry sync export PACKAGE --file FILE --receipt

Write the receipt of a package to a file. It has the result for each key on one node, which has signed it.
Connected nodes exchange receipts automatically. A node that is not connected writes its receipt with this
command, and another one reads it with "keyferry sync import".`,
		Args: func(c *cobra.Command, args []string) error {
			if receipt {
				return cobra.ExactArgs(1)(c, args)
			}
			return cmp.Or(base.OnlyWith(c, "receipt", "node"), cobra.ExactArgs(1)(c, args))
		},
		RunE: func(c *cobra.Command, args []string) error {
			if receipt {
				return exportReceipt(c.Context(), a, api.DownloadReceiptRequest{Package: args[0], Node: node}, file)
			}

			err := download(c.Context(), a, api.DownloadPackage, api.PackageRef{Package: args[0]}, file)
			if e, ok := errors.AsType[*api.Error](err); ok && e.Code == api.NotFound {
				return base.WithHint(c, err)
			}
			return err
		},
	}

	base.FileFlag(c, &file)
	c.Flags().BoolVar(&receipt, "receipt", false, "write the receipt of a package to a file")
	c.Flags().StringVar(&node, "node", "", "with --receipt: `node` whose receipt you want (default: this one)")
	return c
}
