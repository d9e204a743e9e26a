package daemoncmd

import (
	"errors"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/daemon"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/spf13/cobra"
)

// ReloadCommand returns "keyferry reload".
func ReloadCommand(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "reload",
		Short: "Apply changes of the configuration file, without closing a slot",
		Long: `Have the daemon read its configuration file again. The daemon applies the settings that can change
while it runs, such as backup destinations, notifications, allowed_addresses, metrics, the ways to
restart applications, the certificate of WebConf and the log level. The command names the changed
settings that need a restart. If the file is not valid, the daemon keeps all its earlier settings.

"systemctl reload keyferry" and SIGHUP do the same, and write the result to the daemon's log.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			cfg, _ := config.Read(config.DefaultPath) // the daemon reports errors in its file
			socket, err := a.SocketOf(c, cfg)
			if err != nil {
				return err
			}
			r, err := api.Reload.Call(c.Context(), api.NewSocketClient(socket), api.None{})
			if err = a.Show(r, err, func(row func(...any)) { row(daemon.ReloadSummary(r)) }); err == nil && len(r.Unusable) > 0 {
				return errors.New("the configuration was reloaded, but files that it names cannot be used: " + strings.Join(r.Unusable, "; "))
			}
			return err
		},
	}
}
