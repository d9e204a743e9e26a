package keycmd

import (
	"context"
	"io"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/spf13/cobra"
)

// exportReceipt writes the receipt of a node to a file. Without a node, it takes that of this one.
func exportReceipt(ctx context.Context, a *base.App, q api.DownloadReceiptRequest, file string) error {
	if q.Node == "" {
		s, err := api.GetStatus.Call(ctx, a.Client(), api.None{})
		if err != nil {
			return err
		}
		q.Node = s.Node
	}
	return download(ctx, a, api.DownloadReceipt, q, file)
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
