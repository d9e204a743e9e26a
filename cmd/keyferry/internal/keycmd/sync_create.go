package keycmd

import (
	"fmt"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/syncpkg"
	"github.com/spf13/cobra"
)

// A createdPackage is the JSON of "keyferry sync create".
type createdPackage struct {
	File   string         `json:"file"`
	SHA256 string         `json:"sha256"`
	Header syncpkg.Header `json:"header"`
}

func syncBuild(a *base.App) *cobra.Command {
	var q api.CreatePackageRequest
	var file string
	c := &cobra.Command{
		Use:   "create SLOT [KEY...] --file FILE",
		Short: "Create a package with keys that other nodes lack",
		Long: `Create a package with the keys of a slot that other nodes lack: all that can be copied, or those
that you name. If a selected key cannot be copied, you get the reason and no package.

--certificates includes only the names and certificates of keys that other nodes have incomplete,
such as a renewed CA certificate. This also works for keys that are not extractable.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			job, err := runJob(c.Context(), a, api.CreatePackage, q)
			if err != nil {
				return err
			}
			cl, ref := a.Client(), api.PackageRef{Package: job.Result}
			if err := base.SaveFile(c.Context(), a, api.DownloadPackage, ref, file); err != nil {
				return err
			}
			s, err := api.GetPackage.Call(c.Context(), cl, ref)
			if err != nil {
				return err
			}
			a.Result = createdPackage{file, s.SHA256, s.Header}
			what := base.Count(s.Header.Keys, "key")
			if q.Certificates {
				what = "certificates of " + what
			}
			fmt.Fprintf(a.Out, "%s: %s for %s, expires %s\nSHA-256 %s\n", file, what, strings.Join(s.Header.Receivers, ", "), s.Header.Expires.UTC().Format(time.RFC3339), s.SHA256)
			return nil
		},
	}
	c.Flags().StringVar(&q.Slot, "slot", "", "`label` of the slot")
	c.Flags().StringSliceVar(&q.To, "to", nil, "`nodes` that receive the package (default: all that lack a key)")
	c.Flags().StringArrayVar(&q.Keys, "key", nil, "`label`, ID or fingerprint of a key; can be repeated (default: all that the receivers lack)")
	c.Flags().BoolVar(&q.Certificates, "certificates", false, "only names and certificates, for nodes that have the keys")
	base.FileFlag(c, &file)
	c.MarkFlagRequired("slot")
	return c
}
