package keycmd

import (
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
	var file string
	c := &cobra.Command{
		Use:   "export PACKAGE --file FILE",
		Short: "Write a package that this node has to a file",
		Long: `Write a package that this node has to a file. Name it by its id or the SHA-256 of its file.
"keyferry sync list" shows the packages.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			err := download(c.Context(), a, api.DownloadPackage, api.PackageRef{Package: args[0]}, file)
			if e, ok := errors.AsType[*api.Error](err); ok && e.Code == api.NotFound {
				return base.WithHint(c, err)
			}
			return err
		},
	}
	a.FileFlag(c, &file)
	return c
}
