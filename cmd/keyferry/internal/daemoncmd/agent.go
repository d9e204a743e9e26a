package daemoncmd

import (
	"os/signal"
	"syscall"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/daemon"
	"github.com/keyferry/keyferry/internal/daemon/config"
	"github.com/spf13/cobra"
)

// AgentCommand returns "keyferry agent". Only systemd and the daemon run it.
func AgentCommand(a *base.App) *cobra.Command {
	var opts daemon.AgentOptions
	c := &cobra.Command{
		Use:    "agent",
		Short:  "Serve the PKCS#11 clients on this node",
		Hidden: true,
		Args:   cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGTERM, syscall.SIGINT)
			defer stop()
			signal.Ignore(syscall.SIGHUP, syscall.SIGPIPE) // it outlives the daemon, and perhaps that one's terminal or log

			opts.Log = a.Err
			return daemon.RunAgent(ctx, opts)
		},
	}

	c.Flags().StringVar(&opts.ConfigPath, "config", config.DefaultPath, "`file` with the configuration")
	c.Flags().StringVar(&opts.Dir, "dir", "", "serve this `directory` instead of the configured one, and stop when it has no client")
	return c
}
