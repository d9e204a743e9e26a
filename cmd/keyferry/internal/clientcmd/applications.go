package clientcmd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/coverage/explain"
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

// changeApp sends the change of an application, and says which codes it keeps although it no longer gets them.
func changeApp[Q, A any](ctx context.Context, a *base.App, op api.Op[Q, A], q Q, name string, after model.App) error {
	list, err := api.ListApplications.Call(ctx, a.Client(), api.Page{})
	if err != nil {
		return err
	}
	done, err := op.Call(ctx, a.Client(), q)
	if err != nil {
		return err
	}
	a.Result = done
	if i := slices.IndexFunc(list, func(app model.App) bool { return app.Name == name }); i >= 0 {
		a.Note(explain.KeepsCodes(list[i], after))
	}
	return nil
}
