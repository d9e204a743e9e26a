package daemoncmd

import (
	"os/signal"
	"syscall"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/daemon"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/spf13/cobra"
)

// AgentCommand returns "keyferry agent".
func AgentCommand(a *base.App) *cobra.Command {
	var opts daemon.AgentOptions
	c := &cobra.Command{
		Use:   "agent",
		Short: "Run the service that the PKCS#11 module on this node talks to",
		Long: `Run the agent of the clients on this node until it gets SIGTERM or SIGINT. Run it as the daemon's user.

You rarely need this command. The package runs it as keyferry-agent.service, and without systemd
the daemon starts it. It keeps running while the daemon restarts.`,
		Args: cobra.NoArgs,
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
	c.Flags().MarkHidden("dir") // only the daemon gives it
	return c
}
