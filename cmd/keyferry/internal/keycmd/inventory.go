package keycmd

import (
	"fmt"
	"io"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/csvfile"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/spf13/cobra"
)

// InventoryCommand is "keyferry inventory".
func InventoryCommand(a *base.App) *cobra.Command {
	var format, file string
	c := &cobra.Command{
		Use:   "inventory",
		Short: "Write all keys, certificates and HSMs to one file",
		Long: `Write all keys, certificates and HSMs to one file, as CSV or as CycloneDX 1.6. Each key has its
fingerprint, algorithm, purpose, certificates, HSMs, backup and programs. Destroyed keys are
included. Tokens in closed slots and on nodes that cannot be reached are listed as they were last
seen, and marked as not checked.

Without --format, it writes CSV, or CycloneDX if you ask for JSON or name a file that ends in .json.`,
		SuggestFor: []string{"cbom"},
		Args:       cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			wantsJSON := strings.HasSuffix(strings.ToLower(file), ".json") || (files.IsStdout(file) && a.Format == "json")
			op := api.DownloadInventoryCSV
			switch chosen := strings.ToLower(format); {
			case chosen == "cyclonedx", chosen == "" && wantsJSON:
				op = api.DownloadInventoryCycloneDX
			case chosen != "csv" && chosen != "":
				return base.UsageError("--format must be csv or cyclonedx, not %q", format)
			}

			write := func(w io.Writer) error {
				if op == api.DownloadInventoryCSV && !files.IsStdout(file) {
					if err := csvfile.WriteMark(w); err != nil {
						return err
					}
				}
				return base.CopyFile(c.Context(), a.Client(), op, api.None{}, w)
			}
			if err := a.WriteWhole(file, write, nil); err != nil || files.IsStdout(file) {
				return err
			}
			a.Result = base.SavedFile{File: file}
			_, err := fmt.Fprintf(a.Out, "The inventory is in %s.\n", file)
			return err
		},
	}

	c.Flags().StringVar(&format, "format", "", "`format` of the file: csv or cyclonedx")
	c.Flags().StringVar(&file, "file", "-", "`file` to write, or - for standard output")
	return c
}
