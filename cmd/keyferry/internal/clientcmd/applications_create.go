package clientcmd

import (
	"slices"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func appAdd(a *base.App) *cobra.Command {
	var app model.App
	var domain bool
	targets := map[string]*string{model.RestartCommand: new(string), model.RestartSystemd: new(string), model.RestartKubernetes: new(string),
		model.RestartWebhook: new(string)}
	c := &cobra.Command{
		Use:     "create NAME --slot SLOT [--command FILE | --unit UNIT | --kubernetes WORKLOAD | --webhook NAME]",
		Aliases: []string{"add"},
		Short:   "Add an application, or change one",
		Long: `Add an application, or change one. A change keeps each setting that you leave out. To take one away,
give it an empty value, as in --unit '' or --node ''. If the application loses a slot, the nodes
replace the generated codes that it has got.

How the application is restarted (restart_dir and restart_units are settings of each node):
  --command     a file in restart_dir, which only root can change
  --unit        a systemd unit listed in restart_units
  --kubernetes  CLUSTER:NAMESPACE/KIND/NAME, with a cluster from the node's configuration; KIND
                is deployment, statefulset or daemonset
  --webhook     a webhook from the node's configuration

How the application gets the authentication codes of its active slots:
  --codes file   from files in memory, for --owner and --group. "keyferry applications show" prints their URIs (RFC 7512)
  --codes stdin  on standard input of --command: for each slot, a line with its label, a tab and its code
  --codes none   not from Keyferry (default)

A generated slot that allows CA keys needs a key domain or non-extractable keys first, because the
application could otherwise take those keys. To deliver its code anyway, add --domain=false.

--manual-codes also delivers codes of stored, manual and shared slots, while they are active. The
application can then use the slot without the people who have the code. A restart of Keyferry
closes manual and shared slots.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			app.Name = args[0]
			app.Restart = model.Restart{Kind: model.RestartNone}
			for kind, target := range targets {
				if *target != "" {
					app.Restart = model.Restart{Kind: kind, Target: *target}
				}
			}

			return a.Ensure(c, func() (*base.Existing, error) { return existingApplication(c.Context(), a, app) }, func() error {
				q, err := applicationRequest(c, a, app)
				if err != nil {
					return err
				}
				if !domain {
					q.WithDomain = &domain
				}

				a.Result, err = api.PutApplication.Call(c.Context(), a.Client(), q)
				return a.Say(err, "The application "+app.Name+" is saved.")
			})
		},
	}
	f := c.Flags()
	f.StringSliceVar(&app.Slots, "slot", nil, "`labels` of its slots")
	f.StringSliceVar(&app.Nodes, "node", nil, "`nodes` where it runs (default: all)")
	f.StringSliceVar(&app.After, "after", nil, "`applications` that must be restarted before it")
	f.StringVar(targets[model.RestartCommand], "command", "", "`name` of a file in the restart directory")
	f.StringVar(targets[model.RestartSystemd], "unit", "", "systemd `unit`")
	f.StringVar(targets[model.RestartKubernetes], "kubernetes", "", "`workload` in Kubernetes")
	f.StringVar(targets[model.RestartWebhook], "webhook", "", "`name` of a webhook")
	f.StringVar(&app.Delivery.Kind, "codes", model.DeliverNone, "`how` it gets the authentication codes of its slots: none, file or stdin")
	f.StringVar(&app.Delivery.Owner, "owner", "",
		"`user` who can read the files of --codes file, by name or number (default: the user that the daemon runs as)")
	f.StringVar(&app.Delivery.Group, "group", "",
		"`group` that can read the files of --codes file, with --mode 0440 (default: the owner's, or the daemon's if the owner is a number)")
	f.StringVar(&app.Delivery.Mode, "mode", "", "`mode` of the files of --codes file: 0400 (default) or 0440")
	f.BoolVar(&app.Delivery.Manual, "manual-codes", false, "also deliver codes of stored, manual and shared slots, while they are active")
	f.BoolVar(&domain, "domain", true, "require a key domain if the authentication code could take CA keys")
	base.SetChoices(c, "codes", model.DeliverNone, model.DeliverFile, model.DeliverStdin)
	c.MarkFlagsMutuallyExclusive("command", "unit", "kubernetes", "webhook")
	return base.AddIfNotExistsFlag(c)
}

// applicationRequest returns a request with those settings of app whose flags were given. The node keeps the others.
func applicationRequest(c *cobra.Command, a *base.App, app model.App) (api.PutApplicationRequest, error) {
	q := api.PutApplicationRequest{ApplicationRef: api.ApplicationRef{Application: app.Name}, App: app, OnlyNew: base.OnlyIfNew(c)}
	list, err := api.ListApplications.Call(c.Context(), a.Client(), api.Page{})
	if err != nil {
		return q, err
	}

	given := c.Flags().Changed
	if given("after") {
		q.After = new(append([]string{}, app.After...))
	}
	if given("node") {
		q.Nodes = append([]string{}, app.Nodes...)
	}
	if !slices.ContainsFunc([]string{"command", "unit", "kubernetes", "webhook"}, given) {
		q.Restart = model.Restart{}
	}

	i := slices.IndexFunc(list, func(old model.App) bool { return old.Name == app.Name })
	switch {
	case i >= 0:
		q.Delivery = changedDelivery(list[i].Delivery, app.Delivery, given)
	case !given("slot"):
		return q, base.UsageError("--slot is missing")
	}
	return q, nil
}

// changedDelivery returns wanted, with the old settings for the flags that were not given, as far as they fit its kind.
func changedDelivery(old, wanted model.Delivery, given func(flag string) bool) model.Delivery {
	if !given("codes") {
		wanted.Kind = old.Kind
	}
	if !given("manual-codes") && wanted.Delivers() {
		wanted.Manual = old.Manual
	}
	if wanted.Kind != model.DeliverFile {
		return wanted
	}

	if !given("owner") {
		wanted.Owner = old.Owner
	}
	if !given("group") {
		wanted.Group = old.Group
	}
	if !given("mode") {
		wanted.Mode = old.Mode
	}
	return wanted
}
