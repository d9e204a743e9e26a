package main

import (
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/daemon/config"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/custody"
	"github.com/spf13/cobra"
)

func (a *app) forecastCommand() *cobra.Command {
	var q api.ListForecastsRequest
	var configPath string
	var check bool
	c := &cobra.Command{
		Use:   "forecast [NODE]",
		Short: "Show what would happen if a node restarted now",
		Long: `Show what would happen if a node restarted now: which slots would stay closed and who must activate
them, and which applications would stop. Any node can show it for all others, from what they
last reported.

With --check, verify that nobody is needed to restart the daemon of this node with this program.
That includes trying the stored authentication codes. The package does this before it restarts a node.

Exit status with --check:
  0  nobody is needed
  3  somebody should attend; the output says why
  1  the daemon could not be asked`,
		Args: cobra.NoArgs,
		RunE: call(a, api.ListForecasts, fromArgs(func([]string) api.ListForecastsRequest { return q }), func(list []coverage.Forecast, row func(...any)) {
			for _, f := range list {
				row(f.Node, f.Sentence)
				for _, more := range []string{f.Waits, f.Quorum, f.Doubt} {
					if more != "" {
						row("", more)
					}
				}
				for _, s := range f.Slots {
					row("  slot "+s.Slot, map[bool]string{true: "is activated automatically", false: "stays closed: " + s.Why}[s.Opens])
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
			socket, err := a.socketOf(c, cfg)
			if err != nil {
				return err
			}
			return a.checkRestart(c.Context(), socket, configPath)
		}
		return show(c, args)
	}
	c.Flags().StringVar(&q.Node, "node", "", "only this `node`")
	c.Flags().BoolVar(&check, "check", false, "verify that a restart of this node needs nobody")
	c.Flags().StringVar(&configPath, "config", config.DefaultPath, "with --check: `file` with the configuration")
	c.MarkFlagsMutuallyExclusive("node", "check")
	return c
}

func (a *app) slotCodes() *cobra.Command {
	return &cobra.Command{
		Use:   "codes",
		Short: "Show who has each authentication code, how old it is, and when the slot was last activated",
		Args:  cobra.NoArgs,
		RunE: call(a, api.ListHeldCodes, nil, func(list []custody.HeldCode, row func(...any)) {
			row("SLOT", "NODE", "MODE", "HELD BY", "CODE SET", "REPLACED", "LAST ACTIVATED", "")
			for _, s := range list {
				row(s.Slot, s.Node, modeWord(s.Mode), heldBy(s), ago(s.CodeSince), rotates(s), ago(s.Opened)+" "+s.OpenedBy,
					map[bool]string{true: "the token refuses the stored authentication code"}[s.CodeRefused])
			}
		}),
	}
}

func heldBy(s custody.HeldCode) string {
	switch {
	case s.Mode == cluster.Generated:
		return "the node, protected by " + orDash(s.Protector)
	case s.Threshold > 0:
		who := fmt.Sprintf("%d of %s", s.Threshold, strings.Join(s.Holders, ","))
		if s.Cards {
			who += ", with smart cards only"
		}
		if len(s.Unable) > 0 {
			who += "; " + strings.Join(s.Unable, ",") + " cannot take part"
		}
		return who
	}
	return "people"
}

func rotates(s custody.HeldCode) string {
	switch {
	case !s.Due.IsZero():
	case s.Mode == cluster.Generated:
		return "on demand"
	default:
		return "by people"
	}
	return fmt.Sprintf("every %d days, next %s", s.Rotate, s.Due.UTC().Format("2006-01-02"))
}
