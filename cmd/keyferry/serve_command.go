package main

import (
	"os/signal"
	"syscall"

	"github.com/keyferry/keyferry/internal/daemon"
	"github.com/keyferry/keyferry/internal/daemon/config"
	"github.com/spf13/cobra"
)

func (a *app) serveCommand() *cobra.Command {
	var path string
	c := &cobra.Command{
		Use:   "serve",
		Short: "Run the daemon of this node",
		Long: `Run the daemon of this node until it gets SIGTERM or SIGINT. SIGHUP reloads the configuration.

A new node waits until it belongs to a cluster. To set it up in a browser, get a one-time code
with "keyferry first-code". Or run "keyferry init" on the first node, and "keyferry join" on all
others.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGTERM, syscall.SIGINT)
			defer stop()
			forgetToken()
			return daemon.Run(ctx, daemon.Options{ConfigPath: path, Version: version(), Log: a.err})
		},
	}
	c.Flags().StringVar(&path, "config", config.DefaultPath, "`file` with the configuration")
	return a.checkFlag(c, &path)
}
