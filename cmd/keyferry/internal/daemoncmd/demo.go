package daemoncmd

import (
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/daemon/demo"
	"github.com/keyferry/keyferry/node/clients/onnodes"
	"github.com/spf13/cobra"
)

// DemoCommand returns "keyferry demo".
func DemoCommand(a *base.App) *cobra.Command {
	opts := demo.Options{}
	c := &cobra.Command{
		Use:   "demo --dir DIR",
		Short: "Run a demo cluster of three nodes with SoftHSM2 on this machine",
		Long: `Run a demo cluster of three nodes with SoftHSM2 on this machine, until you interrupt it.
Everything is stored in one directory; run the command again to continue with it. When the
cluster is ready, the file named by --ready is written, with addresses and passwords as JSON.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) (err error) {
			if opts.PortBase < 1024 || opts.PortBase+demo.PortCount > 65535 {
				return base.UsageError("--port-base must be between 1024 and %d, not %d", 65535-demo.PortCount, opts.PortBase)
			}
			if opts.Sync, err = base.ReadSync(opts.Sync); err != nil {
				return err
			}

			if opts.ClientModule == "" {
				opts.ClientModule = onnodes.FindModule()
			} else if _, err := os.Stat(opts.ClientModule); err != nil {
				return fmt.Errorf("--client-module: %w", err)
			}

			ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGTERM, syscall.SIGINT)
			defer stop()
			unsetTokenEnv()
			a.StartProgress()
			defer a.Progress.Stop()

			opts.Out = a.Out
			opts.OnReady = a.Progress.Stop
			return demo.Run(ctx, opts)
		},
	}

	c.Flags().StringVar(&opts.Dir, "dir", "demo", "`directory` for all data")
	c.Flags().IntVar(&opts.PortBase, "port-base", 8440, "first of six `ports`: three for WebConf, three for connections between nodes")
	c.Flags().StringVar(&opts.ReadyFile, "ready", "", "`file` to write when the cluster is ready")
	c.Flags().StringVar(&opts.Sync, "sync", model.Automatic, "how keys of new slots are synchronized: automatic, approval or files")
	base.SetChoices(c, "sync", model.Automatic, model.OnApproval, base.SyncByFiles)
	c.Flags().BoolVar(&opts.Story, "story", false,
		"start with example keys, certificates and backups; if --sync is not automatic, with only one key, on node1")
	c.Flags().BoolVar(&opts.Cards, "cards", false, "add software cards and accounts for their holders, to practice without smart cards")
	c.Flags().BoolVar(&opts.Container, "container", false, "let WebConf listen on all addresses instead of 127.0.0.1, so that a container can publish its ports")
	c.Flags().StringVar(&opts.ClientModule, "client-module", "", "`file` of the PKCS#11 client's module, if it is neither next to this program nor installed")
	return base.Plain(c)
}
