package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/access/explain"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/spf13/cobra"
)

func (a *app) appsCommand() *cobra.Command {
	c := &cobra.Command{
		Use:     "applications",
		Aliases: []string{"apps"},
		Short:   "List the programs on nodes that load the HSM's own module; create, restart and remove them",
		Long: `An application is a program on a node that loads the HSM's own module, such as EJBCA or nginx. Keyferry
restarts it on a node when all its slots are active again after a restart, when Keyferry has changed keys,
names or certificates in one of them, and when an authentication code that it gets from Keyferry has changed.

Nodes restart an application one after the other. A failed restart is repeated three times, and the
other nodes wait until it has succeeded.`,
		Args: cobra.NoArgs,
		RunE: call(a, api.ListApplications, nil, func(list []cluster.App, row func(...any)) {
			row("APPLICATION", "SLOTS", "NODES", "CODES", "RESTART", "LAST RESTARTS")
			for _, app := range list {
				nodes := "all"
				if len(app.Nodes) > 0 {
					nodes = strings.Join(app.Nodes, ",")
				}
				row(app.Name, orDash(strings.Join(app.Slots, ",")), nodes, app.Delivery.Kind, strings.TrimSpace(app.Restart.Kind+" "+app.Restart.Target), lastRuns(app))
			}
		}),
	}
	c.AddCommand(a.appAdd(), a.appShow(), a.appRemove(), a.onNodes(a.appRestart()))
	return c
}

func appRef(args []string) api.ApplicationRef { return api.ApplicationRef{Application: args[0]} }

func lastRuns(app cluster.App) string {
	var runs []string
	for _, n := range slices.Sorted(maps.Keys(app.Turns)) {
		runs = append(runs, n+" pending")
	}
	for _, n := range slices.Sorted(maps.Keys(app.Runs)) {
		if _, pending := app.Turns[n]; pending {
			continue
		}
		r := app.Runs[n]
		runs = append(runs, fmt.Sprintf("%s %s %s", n, map[bool]string{true: "ok", false: "failed"}[r.OK], ago(r.Time)))
	}
	return orDash(strings.Join(runs, "; "))
}

func (a *app) appShow() *cobra.Command {
	return &cobra.Command{
		Use:   "show APPLICATION",
		Short: "Show an application: its state on each node, and where its authentication codes are",
		Args:  cobra.ExactArgs(1),
		RunE: call(a, api.GetApplication, fromArgs(appRef), func(s api.GetApplicationResponse, row func(...any)) {
			row("Application", s.Name)
			row("Slots", orDash(strings.Join(s.Slots, ",")))
			row("Starts after", orDash(strings.Join(s.After, ",")))
			row("Restart", strings.TrimSpace(s.Restart.Kind+" "+s.Restart.Target))
			row("Codes", deliveryText(s.Delivery))
			for _, n := range slices.Sorted(maps.Keys(s.States)) {
				row("On "+n, stateText(s, n))
			}
			for _, f := range s.Files {
				row("Slot "+f.Slot, f.URI, map[bool]string{true: "exists", false: "missing: " + f.Problem}[f.There])
			}
		}),
	}
}

func deliveryText(d cluster.Delivery) string {
	text := d.Kind
	if d.Kind == cluster.DeliverFile {
		text = fmt.Sprintf("file, owner %s, group %s, mode %s", orDash(d.Owner), orDash(d.Group), d.Mode)
	}
	if d.Manual {
		text += ", also of manual and shared slots"
	}
	return text
}

func stateText(s api.GetApplicationResponse, n string) string {
	var parts []string
	if w := s.States[n].Waits; w != "" {
		parts = append(parts, "waits for "+w)
	}
	if s.HasTurn(n, time.Now()) {
		parts = append(parts, "restarting")
	}
	if r, ok := s.Runs[n]; ok && r.OK {
		parts = append(parts, "restarted "+ago(r.Time)+": "+r.Reason)
	} else if ok {
		parts = append(parts, fmt.Sprintf("restart failed %s (attempt %d of %d): %s", ago(r.Time), r.Try, r.Tries, r.Detail))
	}
	if t := s.States[n].Again; !t.IsZero() {
		parts = append(parts, "next attempt at "+t.Local().Format(time.TimeOnly))
	}
	if h := s.States[n].Hold; h.Cause != "" {
		parts = append(parts, strings.TrimSpace("the next restart is postponed, because "+h.Cause+". "+h.Remedy))
	}
	if why := s.States[n].NoCode; why != "" {
		parts = append(parts, why)
	}
	return orDash(strings.Join(parts, "; "))
}

func (a *app) appAdd() *cobra.Command {
	var app cluster.App
	targets := map[string]*string{cluster.RestartCommand: new(string), cluster.RestartSystemd: new(string), cluster.RestartKubernetes: new(string), cluster.RestartWebhook: new(string)}
	c := &cobra.Command{
		Use:     "create NAME --slot SLOT [--command FILE | --unit UNIT | --kubernetes WORKLOAD | --webhook NAME]",
		Aliases: []string{"add"},
		Short:   "Add an application, or change one",
		Long: `Add an application, or change one. When you change one, give all settings: those that you leave
out get their defaults.

How it is restarted:
  --command     a file in restart_dir, which only root can change
  --unit        a systemd unit listed in restart_units
  --kubernetes  CLUSTER:NAMESPACE/KIND/NAME, with a cluster from the node's configuration; KIND
                is deployment, statefulset or daemonset
  --webhook     a webhook from the node's configuration

How it gets the authentication codes of its active slots:
  --codes file   from files in memory, for --owner and --group. "keyferry applications show" prints their URIs (RFC 7512)
  --codes stdin  on standard input of the restart command: lines with label, tab and code
  --codes none   not from Keyferry (default)

--manual-codes also delivers codes of manual and shared slots, from activation until the slot is
closed or Keyferry restarts. The application can then use the slot without the people who have
the code.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			app.Name = args[0]
			app.Restart = cluster.Restart{Kind: cluster.RestartNone}
			for kind, target := range targets {
				if *target != "" {
					app.Restart = cluster.Restart{Kind: kind, Target: *target}
				}
			}
			return changeApp(c.Context(), a, api.PutApplication, api.PutApplicationRequest{ApplicationRef: appRef(args), App: app}, args[0], app)
		},
	}
	f := c.Flags()
	f.StringSliceVar(&app.Slots, "slot", nil, "`labels` of its slots")
	f.StringSliceVar(&app.Nodes, "node", nil, "`nodes` where it runs (default: all)")
	f.StringSliceVar(&app.After, "after", nil, "`applications` that must be restarted before it")
	f.StringVar(targets[cluster.RestartCommand], "command", "", "`name` of a file in the restart directory")
	f.StringVar(targets[cluster.RestartSystemd], "unit", "", "systemd `unit`")
	f.StringVar(targets[cluster.RestartKubernetes], "kubernetes", "", "`workload` in Kubernetes")
	f.StringVar(targets[cluster.RestartWebhook], "webhook", "", "`name` of a webhook")
	f.StringVar(&app.Delivery.Kind, "codes", cluster.DeliverNone, "`how` it gets the authentication codes of its slots: none, file or stdin")
	f.StringVar(&app.Delivery.Owner, "owner", "", "`user` who owns the files (default: the daemon's)")
	f.StringVar(&app.Delivery.Group, "group", "", "`group` of the files (default: the owner's)")
	f.StringVar(&app.Delivery.Mode, "mode", "", "`mode` of the files: 0400 (default) or 0440")
	f.BoolVar(&app.Delivery.Manual, "manual-codes", false, "also deliver codes of manual and shared slots, while they are active")
	choices(c, "codes", cluster.DeliverNone, cluster.DeliverFile, cluster.DeliverStdin)
	c.MarkFlagRequired("slot")
	c.MarkFlagsMutuallyExclusive("command", "unit", "kubernetes", "webhook")
	return c
}

func (a *app) appRemove() *cobra.Command {
	return &cobra.Command{
		Use:   "remove APPLICATION",
		Short: "Remove an application from Keyferry; the program itself is not changed",
		Args:  cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			return a.say(changeApp(c.Context(), a, api.RemoveApplication, appRef(args), args[0], cluster.App{}), "The application "+args[0]+" is removed.")
		},
	}
}

// changeApp sends the change of an application, and says which codes it keeps although it no longer gets them.
func changeApp[Q, A any](ctx context.Context, a *app, op api.Op[Q, A], q Q, name string, after cluster.App) error {
	list, err := api.ListApplications.Call(ctx, a.client(), api.Page{})
	if err != nil {
		return err
	}
	done, err := op.Call(ctx, a.client(), q)
	if err != nil {
		return err
	}
	a.result = done
	if i := slices.IndexFunc(list, func(app cluster.App) bool { return app.Name == name }); i >= 0 {
		a.note(explain.KeepsCodes(list[i], after))
	}
	return nil
}

// note writes a text for people, if there is one.
func (a *app) note(text string) {
	if text != "" {
		fmt.Fprintln(a.err, printable(text))
	}
}

func (a *app) appRestart() *cobra.Command {
	return &cobra.Command{
		Use:   "restart APPLICATION",
		Short: "Restart an application now, without waiting for other nodes",
		Args:  cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			r, err := api.RestartApplication.Call(c.Context(), a.client(), appRef(args))
			if err != nil {
				return err
			}
			if !r.OK {
				again := ""
				if !r.Again.IsZero() {
					again = "; next attempt at " + r.Again.Local().Format(time.TimeOnly)
				}
				return fmt.Errorf("application %q was not restarted: %s%s", r.App, r.Detail, again)
			}
			return a.print(r, func(row func(...any)) { row("Restarted", r.App) })
		},
	}
}
