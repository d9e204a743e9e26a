package clientcmd

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

// ApplicationsCommand returns "keyferry applications".
func ApplicationsCommand(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:     "applications",
		Aliases: []string{"apps"},
		Short:   "List the programs on nodes that load the HSM's own module; create, restart and remove them",
		Long: `An application is a program on a node that loads the HSM's own module, such as EJBCA or nginx.
Keyferry restarts it on a node when all its slots are active again after one was closed, when
Keyferry has added or changed a key, a name or a certificate in one of them, and when an
authentication code that the application gets from Keyferry has changed. Removing a key causes no
restart.

Nodes restart an application one after the other. A node tries a failed restart again up to three
times. Until that restart has succeeded, the other nodes postpone their restarts for changed keys or
codes.`,
		Args: cobra.NoArgs,
		RunE: base.Call(a, api.ListApplications, nil, func(list []model.App, row func(...any)) {
			row("APPLICATION", "SLOTS", "NODES", "CODES", "RESTART", "LAST RESTARTS", base.IfEmpty("No applications were found."))
			for _, app := range list {
				nodes := "all"
				if len(app.Nodes) > 0 {
					nodes = strings.Join(app.Nodes, ",")
				}
				row(app.Name, base.OrDash(strings.Join(app.Slots, ",")), nodes, app.Delivery.Kind,
					strings.TrimSpace(app.Restart.Kind+" "+app.Restart.Target), lastRuns(app))
			}
		}),
	}
	c.AddCommand(appAdd(a), appShow(a), appRemove(a), a.OnNodes(appRestart(a)))
	return c
}

func appRef(args []string) api.ApplicationRef { return api.ApplicationRef{Application: args[0]} }

func lastRuns(app model.App) string {
	var runs []string
	for _, n := range slices.Sorted(maps.Keys(app.Turns)) {
		runs = append(runs, n+" pending")
	}
	for _, n := range slices.Sorted(maps.Keys(app.Runs)) {
		if _, pending := app.Turns[n]; pending {
			continue
		}
		r := app.Runs[n]
		runs = append(runs, fmt.Sprintf("%s %s %s", n, map[bool]string{true: "ok", false: "failed"}[r.OK], base.Ago(r.Time)))
	}
	return base.OrDash(strings.Join(runs, "; "))
}
