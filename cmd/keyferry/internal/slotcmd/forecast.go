package slotcmd

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/spf13/cobra"
)

// ForecastCommand returns "keyferry forecast".
func ForecastCommand(a *base.App) *cobra.Command {
	var q api.ListForecastsRequest
	var configPath string
	var check bool
	c := &cobra.Command{
		Use:   "forecast [NODE]",
		Short: "Show what would happen if a node restarted now",
		Long: `Show what would happen if a node restarted now: which slots would stay closed and who must activate
them, which keys no node could use during this time, and which applications would stop. Any node can
show it for all others, from what they last reported.

--check reports whether the daemon of this node can be restarted unattended with this version of the program.
It restarts nothing. After an upgrade, the installation package restarts the daemon only if this check passes.
Somebody should attend, for example, if:

  - a slot would stay closed, or the node key is not kept in a file
  - an application uses slots of this node
  - the cluster has no majority, or would have none without this node
  - a job is running, keys are being copied, or there is an urgent problem
  - this program may be older than the daemon, or the configuration file has changes that are not in effect

If the check finds no such reason, it also tries the stored authentication codes on their tokens.

Exit status with --check:
  0  the check found no reason to attend
  3  somebody should attend; the output says why
  1  the daemon could not be asked`,
		Args: cobra.NoArgs,
		RunE: base.Call(a, api.ListForecasts, base.FromArgs(func([]string) api.ListForecastsRequest { return q }), func(list []coverage.Forecast, row func(...any)) {
			for _, f := range list {
				row(f.Node, f.Sentence)
				for _, more := range []string{f.Waits, f.Quorum, f.Doubt} {
					if more != "" {
						row("", more)
					}
				}
				for _, s := range f.Slots {
					row("  slot "+s.Slot, map[bool]string{true: "is activated automatically", false: "stays closed: " + s.Why}[s.Opens])
					if len(s.Unusable) > 0 {
						row("", "until then, no node can use "+situation.TheKeys(s.Unusable))
					}
				}
				for _, s := range f.Apps {
					row("  application "+s.App, map[bool]string{true: "stops: " + s.Why, false: "is restarted"}[s.Stops])
				}
			}
		}),
	}
	show := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if check {
			cfg, _ := config.Read(configPath) // an error is an objection
			socket, err := a.SocketOf(c, cfg)
			if err != nil {
				return err
			}
			return checkRestart(c.Context(), a, socket, configPath)
		}
		return show(c, args)
	}
	c.Flags().StringVar(&q.Node, "node", "", "only this `node`")
	c.Flags().BoolVar(&check, "check", false, "exit with status 3 if somebody should attend a restart of this node")
	c.Flags().StringVar(&configPath, "config", config.DefaultPath, "with --check: `file` with the configuration")
	c.MarkFlagsMutuallyExclusive("node", "check")
	return c
}
