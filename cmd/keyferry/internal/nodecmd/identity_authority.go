package nodecmd

import (
	"io"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func identAuthority(a *base.App) *cobra.Command {
	var file string
	c := &cobra.Command{
		Use:   "authority",
		Short: "Show or save the certificate that browsers import to accept the nodes",
		Long: `Show or save the authority for browsers. Unlike the owner certificate, it is valid only for the
hosts of the nodes. All nodes give the same file. Browsers need the new one when a node is added,
gets another host name, or the owner has been replaced.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			authority, err := api.GetBrowserAuthority.Call(c.Context(), a.Client(), api.None{})
			if err != nil {
				return err
			}

			if file != "" {
				write := func(w io.Writer) error {
					_, err := io.WriteString(w, authority.Certificate)
					return err
				}
				if err := a.WriteWhole(file, write, nil); err != nil {
					return err
				}
			}

			return a.Print(authority, func(row func(...any)) {
				row("Valid for", strings.Join(authority.Hosts, ", "))
				row("SHA-256", authority.Fingerprint)
			})
		},
	}

	c.Flags().StringVar(&file, "file", "", base.FileUsage)
	return c
}
