package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/node/hsms"
	"github.com/keyferry/keyferry/node/libraries"
	"github.com/keyferry/keyferry/node/modules"
	"github.com/spf13/cobra"
)

func (a *app) hsmList() *cobra.Command {
	var q api.ListHSMsRequest
	c := &cobra.Command{
		Use:   "list",
		Short: "List the HSMs of all nodes with their slots, and what each needs next",
		Args:  cobra.NoArgs,
		RunE:  call(a, api.ListHSMs, fromArgs(func([]string) api.ListHSMsRequest { return q }), hsmTable),
	}
	c.Flags().BoolVar(&q.Refresh, "refresh", false, "have all nodes ask their HSMs first")
	return c
}

func hsmTable(o hsms.Overview, row func(...any)) {
	row("NODE", "HSM", "SLOT", "TOKEN", "STATE", "NEXT STEP")
	todo := func(n *hsms.Next) string {
		if n == nil {
			return ""
		}
		return n.Text
	}
	for _, h := range o.HSMs {
		state := "connected"
		switch {
		case h.Offline && h.Told.IsZero():
			state = "node offline"
		case h.Offline:
			state = "node offline, last reported " + h.Told.UTC().Format(time.RFC3339)
		case h.Disabled:
			state = "disabled"
		case !h.Up:
			state = "not connected: " + h.Problem
		}
		name := strings.TrimSpace(h.Manufacturer + " " + h.Model + " " + h.Firmware)
		row(h.Node, fmt.Sprintf("%s (%s)", h.Module, orDash(name)), "", "", state, todo(h.Next))
		for _, t := range h.Tokens {
			slot, state := orDash(t.Slot), "not connected"
			switch {
			case h.Offline:
				state = "unknown"
			case t.Open:
				state = "active"
			case t.Connected:
				state = "closed"
			}
			if t.Admin {
				slot = "(identity of the node)"
			}
			row("", "", slot, t.Serial, state, todo(t.Next))
		}
	}
	row(fmt.Sprintf("%d of %s connected, %d active", o.Connected, count(o.Slots, "slot"), o.Open))
}

func (a *app) hsmAdminCode() *cobra.Command {
	var stored bool
	c := &cobra.Command{
		Use:   "admin-code",
		Short: "Give this node the current authentication code of its admin token",
		Long: `Give this node the current authentication code of its admin token, after another program has
changed it. The code is tried once, and stored if the token accepts it.

A locked token refuses the right code, too. Unlock it with the HSM's tools, and use --stored.`,
		Args: cobra.NoArgs,
		RunE: call(a, api.EnterAdminCode, func(*cobra.Command, []string) (q api.EnterAdminCodeRequest, err error) {
			if stored {
				return q, nil
			}
			secret, err := a.secrets("Authentication code of the admin token")
			if err != nil {
				return q, err
			}
			if len(secret[0]) == 0 {
				return q, errors.New("no authentication code was entered: to try the stored one again, use --stored")
			}
			return api.EnterAdminCodeRequest{Code: secret[0]}, nil
		}, func(_ api.None, row func(...any)) { row("Admin token", "active") }),
	}
	c.Flags().BoolVar(&stored, "stored", false, "try the stored authentication code once more")
	return c
}

func (a *app) hsmModules() *cobra.Command {
	c := &cobra.Command{
		Use:   "modules",
		Short: "List this node's PKCS#11 modules; add, rename and remove them",
		Args:  cobra.NoArgs,
		RunE: call(a, api.ListModules, nil, func(l api.ListModulesResponse, row func(...any)) {
			row("MODULE", "NICKNAME", "LIBRARY", "SLOTS", "STATE")
			for _, m := range l.Modules {
				moduleRow(m, row)
			}
			for _, l := range l.Libraries {
				row("-", "-", l.ID, "-", cmp.Or(l.Problem, "installed, can be registered"))
			}
		}),
	}
	change := func(use, short string, q func(args []string) modules.Changes, args cobra.PositionalArgs) *cobra.Command {
		request := func(args []string) api.ChangeModuleRequest {
			return api.ChangeModuleRequest{ModuleRef: moduleRef(args), Changes: q(args)}
		}
		return &cobra.Command{Use: use, Short: short, Args: args, RunE: call(a, api.ChangeModule, fromArgs(request), moduleRow)}
	}
	disabled := func(yes bool) func([]string) modules.Changes {
		return func([]string) modules.Changes { return modules.Changes{Disabled: &yes} }
	}
	c.AddCommand(a.moduleAdd(),
		change("rename MODULE NICKNAME", "Change the nickname of a module",
			func(args []string) modules.Changes { return modules.Changes{Nickname: &args[1]} }, cobra.ExactArgs(2)),
		change("disable MODULE", "Disable a module; its slots on this node close", disabled(true), cobra.ExactArgs(1)),
		change("enable MODULE", "Enable a module again", disabled(false), cobra.ExactArgs(1)),
		&cobra.Command{Use: "remove MODULE", Short: "Remove a module that no slot uses", Args: cobra.ExactArgs(1),
			RunE: a.saying("The module {} is removed.", call(a, api.RemoveModule, fromArgs(moduleRef), nil))})
	return c
}

func moduleRef(args []string) api.ModuleRef { return api.ModuleRef{Module: args[0]} }

func moduleRow(m modules.Entry, row func(...any)) {
	state := cmp.Or(m.Problem, "running")
	if m.Disabled {
		state = "disabled"
	}
	if m.Configured {
		state += " (set in the configuration file)"
	}
	row(m.Name, orDash(m.Nickname), m.Library, orDash(strings.Join(m.Slots, ", ")), state)
}

func (a *app) moduleAdd() *cobra.Command {
	var q modules.NewEntry
	var set []string
	c := &cobra.Command{
		Use:   "add LIBRARY NICKNAME",
		Short: "Register a module; the daemon need not be restarted",
		Long: `Register a PKCS#11 module on this node. LIBRARY is one of those that "keyferry hsm modules" lists: root
has installed it, or named it in the configuration file as [[library]].

The library is tried first. If it does not work, nothing is registered. Some libraries need settings,
such as an address: give them with --set. The command asks for credentials.`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			q.Library, q.Nickname, q.Settings = args[0], args[1], map[string]string{}
			l, err := api.ListModules.Call(c.Context(), a.client(), api.None{})
			if err != nil {
				return err
			}
			if err := a.moduleSettings(l.Libraries, &q, set); err != nil {
				return err
			}
			m, err := api.RegisterModule.Call(c.Context(), a.client(), q)
			return a.show(m, err, func(row func(...any)) { moduleRow(m, row) })
		},
	}
	c.Flags().StringVar(&q.Name, "name", "", "`name` by which slots know the module (default: from the nickname)")
	c.Flags().StringArrayVar(&set, "set", nil, "a setting of the library, as `name=value`")
	return c
}

// moduleSettings reads settings from the command line, and prompts for the secret ones.
func (a *app) moduleSettings(installed []libraries.Library, q *modules.NewEntry, set []string) error {
	i := slices.IndexFunc(installed, func(l libraries.Library) bool { return l.ID == q.Library })
	if i < 0 {
		return nil // the daemon reports the error
	}
	asks := installed[i].Asks
	for _, s := range set {
		name, value, ok := strings.Cut(s, "=")
		if !ok {
			return usageError("--set needs name=value, not %q", s)
		}
		if slices.ContainsFunc(asks, func(a libraries.Setting) bool { return a.Name == name && a.Secret }) {
			return errors.New("credentials are not taken from the command line, where others can see them: leave out --set " + name + ", and the command asks for it")
		}
		q.Settings[name] = value
	}
	for _, s := range asks {
		if !s.Secret {
			continue
		}
		v, err := a.secrets(s.Label)
		if err != nil {
			return err
		}
		q.Settings[s.Name] = string(v[0])
	}
	return nil
}
