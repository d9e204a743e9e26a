package nodecmd

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/members/settings"
	"github.com/spf13/cobra"
)

func settingsTable(v settings.View, row func(...any)) {
	row("SETTING", "VALUE", "SOURCE")
	for _, s := range v.Settings {
		row(s.Key, base.OrDash(strings.TrimSpace(s.Value+" "+s.Unit)), s.Source)
	}
	if v.By != "" {
		row("Changed", v.Changed.UTC().Format(time.RFC3339), "by "+v.By)
	}
	if l := v.Lease; l != nil {
		row("Being changed", "until "+l.Until.UTC().Format(time.RFC3339), fmt.Sprintf("by %s on %s", l.Holder, l.Node))
	}
}

func clusterSettings(a *base.App) *cobra.Command {
	var over, offline bool
	c := &cobra.Command{
		Use:   "settings [SETTING VALUE]...",
		Short: "Show or change the settings of the cluster",
		Long: `Without arguments, show the settings of the cluster, and who is changing them.

Change settings that apply to all nodes. Settings that you do not name stay as they are. An
empty VALUE ("") restores the default.

  clock_limit      how far a node's clock may differ before that node cannot join, or get an
                   identity certificate: 1s to 5m, or a number of seconds
  session_idle     inactivity after which people are logged out of WebConf: 1m to 8h, or a
                   number of minutes
  package_life     how long a package can be imported: 1h to 2160h, or a number of hours
  notice           a line above the login form
  require_passkey  yes: people log in to WebConf with a passkey or a certificate. Those who have
                   neither can use their password only to add one
  offline          yes, or --offline: the cluster is one machine without clients, which is switched
                   off between ceremonies. Closed slots and missed backups raise no alerts, and
                   "keyferry status" shows the next ceremony

Only one person can change settings at a time. If somebody else is doing so, the command fails
and names them. With --take-over you take their place: what they have not saved can no longer be
saved. They are informed, and the audit log records it.`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args)%2 != 0 {
				return fmt.Errorf("give one or more pairs of SETTING and VALUE; the settings are %s", strings.Join(settings.Keys(), ", "))
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) == 0 && !c.Flags().Changed("offline") {
				return base.Call(a, api.GetSettings, nil, settingsTable)(c, args)
			}

			values := map[string]string{}
			if c.Flags().Changed("offline") {
				values["offline"] = strconv.FormatBool(offline)
			}
			for i := 0; i < len(args); i += 2 {
				if _, twice := values[args[i]]; twice {
					return base.UsageError("%s is given twice", args[i])
				}
				values[args[i]] = args[i+1]
			}
			v, err := changeSettingsInTurn(c.Context(), a, api.ChangeSettingsRequest{Values: values, TakeOver: over})
			return a.Show(v, err, func(row func(...any)) { settingsTable(v, row) })
		},
	}
	c.Flags().BoolVar(&over, "take-over", false, "take over from the person who is changing settings")
	c.Flags().BoolVar(&offline, "offline", false, "declare the cluster an offline machine; --offline=false ends that")
	return c
}
