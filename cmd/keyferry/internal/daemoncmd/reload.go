package daemoncmd

import (
	"errors"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/daemon"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/node"
	"github.com/spf13/cobra"
)

// ReloadCommand returns "keyferry reload".
func ReloadCommand(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "reload",
		Short: "Apply changes of the configuration file, without closing a slot",
		Long: `Have the daemon read its configuration file again. The daemon applies the settings that can change
while it runs, such as backup destinations, notifications, allowed_addresses, metrics, the ways to
restart applications, the certificate of WebConf and the log level. The command names the changed
settings that need a restart. If the file is not valid, the daemon keeps all its earlier settings.

"systemctl reload keyferry" and SIGHUP do the same, and write the result to the daemon's log.
With --node, each node reads its own file.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			r, err := api.Reload.Call(c.Context(), a.Client(), api.None{})
			if err = a.Show(r, err, func(row func(...any)) { row(daemon.ReloadSummary(r)) }); err != nil {
				return err
			}
			return unusableFiles(r)
		},
		PreRunE: func(c *cobra.Command, _ []string) (err error) {
			a.Node, err = daemonOf(a, c, config.DefaultPath)
			return err
		},
	}
	return a.OnNodes(c)
}

// daemonOf returns a client for the daemon that has a configuration file.
func daemonOf(a *base.App, c *cobra.Command, path string) (*api.Client, error) {
	cfg, _ := config.Read(path) // the daemon reports errors in its file
	socket, err := a.SocketOf(c, cfg)
	return api.NewSocketClient(socket), err
}

func unusableFiles(r node.Reloaded) error {
	if len(r.Unusable) == 0 {
		return nil
	}
	return errors.New("the configuration was reloaded, but files that it names cannot be used: " + strings.Join(r.Unusable, "; "))
}
