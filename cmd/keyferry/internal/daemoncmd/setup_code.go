package daemoncmd

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

// SetupCodeCommand returns "keyferry setup-code".
func SetupCodeCommand(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "setup-code",
		Short: "Print a setup code for setting up this node in a browser",
		Long: `Print a setup code for setting up this node in WebConf, and the fingerprint of the certificate that
the browser should show. On a new node, the code lets you create, join or restore a cluster. If the
cluster has no account yet, the code lets you create the first administrator. The code is valid for
24 hours and replaces the previous one.`,
		Args: cobra.NoArgs,
		RunE: base.Call(a, api.CreateFirstCode, nil, func(f api.FirstCode, row func(...any)) {
			row("WebConf", f.WebConf)
			row("TLS fingerprint", f.Fingerprint)
			if f.Proxy {
				row("Reverse proxy", "if it terminates TLS, the browser shows its certificate instead")
			}
			row("Setup code", f.Code)
			if f.For == "node" {
				row("Valid for", "creating, joining or restoring a cluster, in a browser")
			} else {
				row("Valid for", "creating the first administrator, in a browser")
			}
		}),
	}
}
