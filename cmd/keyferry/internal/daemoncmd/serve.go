package daemoncmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/signal"
	"syscall"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/daemon"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/spf13/cobra"
)

// ServeCommand returns "keyferry serve".
func ServeCommand(a *base.App) *cobra.Command {
	var path string
	c := &cobra.Command{
		Use:   "serve",
		Short: "Run the daemon of this node",
		Long: `Run the daemon of this node until it gets SIGTERM or SIGINT. SIGHUP reloads the configuration.

A new node waits until it belongs to a cluster. To set it up in a browser, get a setup code
with "keyferry setup-code". Or run "keyferry init" on the first node, and "keyferry join" on all
others.

The daemon refuses to run as root if the data directory belongs to another user.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGTERM, syscall.SIGINT)
			defer stop()
			unsetTokenEnv()

			err := daemon.Run(ctx, daemon.Options{ConfigPath: path, Version: a.Version, Log: a.Err, AdjustNode: a.AdjustNode})
			if errors.Is(err, fs.ErrPermission) {
				return fmt.Errorf(`%w. As root, "keyferry serve --check" shows how to correct the permissions`, err)
			}
			return err
		},
	}

	c.Flags().StringVar(&path, "config", config.DefaultPath, "`file` with the configuration")
	return checkFlag(a, c, &path)
}

// unsetTokenEnv keeps an API token in the environment from reaching child processes, such as those of HSM vendors' libraries.
func unsetTokenEnv() { os.Unsetenv("KEYFERRY_TOKEN") }
