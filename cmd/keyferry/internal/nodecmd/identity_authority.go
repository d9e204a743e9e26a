package nodecmd

import (
	"context"
	"errors"
	"io"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

// withAuthority gives "identity export" the flag --authority, which takes the place of its devices and of --to.
func withAuthority(a *base.App, c *cobra.Command) *cobra.Command {
	var file string
	c.Flags().StringVar(&file, "authority", "", "instead, write the certificate that browsers import to accept the nodes to this `file`")
	c.MarkFlagsMutuallyExclusive("to", "authority")

	checkDevices := c.Args
	c.Args = func(c *cobra.Command, args []string) error {
		if file != "" {
			return cobra.NoArgs(c, args)
		}
		if !c.Flags().Changed("to") {
			return errors.New("name the directory to write to with --to, or the file for browsers with --authority")
		}
		return checkDevices(c, args)
	}

	exportDevices := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if file != "" {
			return saveAuthority(c.Context(), a, file)
		}
		return exportDevices(c, args)
	}
	return c
}

func saveAuthority(ctx context.Context, a *base.App, file string) error {
	authority, err := api.GetBrowserAuthority.Call(ctx, a.Client(), api.None{})
	if err != nil {
		return err
	}

	write := func(w io.Writer) error {
		_, err := io.WriteString(w, authority.Certificate)
		return err
	}
	if err := a.WriteWhole(file, write, nil); err != nil {
		return err
	}

	return a.Print(authority, func(row func(...any)) {
		row("Valid for", strings.Join(authority.Hosts, ", "))
		row("SHA-256", authority.Fingerprint)
	})
}
