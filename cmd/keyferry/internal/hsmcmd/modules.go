package hsmcmd

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/hsms/libraries"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/spf13/cobra"
)

func hsmModules(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "modules",
		Short: "List this node's PKCS#11 modules; add, rename and remove them",
		Args:  cobra.NoArgs,
		RunE: base.Call(a, api.ListModules, nil, func(l api.ListModulesResponse, row func(...any)) {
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
		return &cobra.Command{Use: use, Short: short, Args: args, RunE: base.Call(a, api.ChangeModule, base.FromArgs(request), moduleRow)}
	}

	disabled := func(yes bool) func([]string) modules.Changes {
		return func([]string) modules.Changes { return modules.Changes{Disabled: &yes} }
	}

	c.AddCommand(moduleAdd(a), moduleBudget(a),
		change("rename MODULE NICKNAME", "Change the nickname of a module",
			func(args []string) modules.Changes { return modules.Changes{Nickname: &args[1]} }, cobra.ExactArgs(2)),
		change("disable MODULE", "Disable a module; its slots on this node close", disabled(true), cobra.ExactArgs(1)),
		change("enable MODULE", "Enable a module again", disabled(false), cobra.ExactArgs(1)),
		&cobra.Command{Use: "remove MODULE", Short: "Remove a module that no slot uses", Args: cobra.ExactArgs(1),
			RunE: a.Saying("The module {} is removed.", base.Call(a, api.RemoveModule, base.FromArgs(moduleRef), nil))})
	return c
}

func moduleRef(args []string) api.ModuleRef { return api.ModuleRef{Module: args[0]} }

func moduleRow(m modules.Entry, row func(...any)) {
	state := cmp.Or(m.Problem, "running")
	if m.Disabled {
		state = "disabled"
	}
	if m.EffectiveCallBudget > 0 {
		state += ", budget " + acts.Plural(m.EffectiveCallBudget, "call") + " a second"
	}
	if m.Configured {
		state += " (set in the configuration file)"
	}
	row(m.Name, base.OrDash(m.Nickname), m.Library, base.OrDash(strings.Join(m.Slots, ", ")), state)
}

func moduleBudget(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "budget MODULE CALLS",
		Short: "Limit the calls of background work to a module",
		Long: `Set how many PKCS#11 calls a second this node makes to look for the changes of other programs.
CALLS is 1 to 1000, or "default": 5 for network HSMs, and no budget for other modules.

With a small budget, keys that other programs create, rename or delete are noticed later. Requests of
programs and people are not limited by the budget. For a module in the configuration file, set call_budget there.`,
		Args: cobra.ExactArgs(2),
		RunE: base.Call(a, api.ChangeModule, budgetRequest, moduleRow),
	}
}

func budgetRequest(_ *cobra.Command, args []string) (api.ChangeModuleRequest, error) {
	calls, err := strconv.Atoi(args[1])
	if args[1] != "default" && (err != nil || calls < 1) {
		return api.ChangeModuleRequest{}, base.UsageError(`CALLS must be a number from 1 to 1000, or "default", not %q`, args[1])
	}
	return api.ChangeModuleRequest{ModuleRef: moduleRef(args), Changes: modules.Changes{CallBudget: &calls}}, nil
}

func moduleAdd(a *base.App) *cobra.Command {
	var q modules.NewEntry
	var set []string
	c := &cobra.Command{
		Use:   "add LIBRARY NICKNAME",
		Short: "Register a module; the daemon need not be restarted",
		Long: `Register a PKCS#11 module on this node. LIBRARY is one of those that "keyferry hsm modules" lists: root
has installed it, or named it in the configuration file as [[library]].

The library is tried first. If it does not work, nothing is registered. Some libraries need settings,
such as an address: give them with --set. If the library needs credentials, the command asks for them.`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			q.Library = args[0]
			q.Nickname = args[1]
			q.Settings = map[string]string{}
			l, err := api.ListModules.Call(c.Context(), a.Client(), api.None{})
			if err != nil {
				return err
			}
			if err := moduleSettings(a, l.Libraries, &q, set); err != nil {
				return err
			}
			m, err := api.RegisterModule.Call(c.Context(), a.Client(), q)
			return a.Show(m, err, func(row func(...any)) { moduleRow(m, row) })
		},
	}

	c.Flags().StringVar(&q.Name, "name", "", "`name` by which slots know the module (default: from the nickname)")
	c.Flags().StringArrayVar(&set, "set", nil, "a setting of the library, as `name=value`")
	return a.IfNotExists(c, func(c *cobra.Command, args []string) (*base.Existing, error) {
		return existingModule(c.Context(), a, args[0], strings.TrimSpace(args[1]), q.Name)
	})
}

// existingModule finds a module by its name if one is given, and otherwise by its nickname.
func existingModule(ctx context.Context, a *base.App, library, nickname, name string) (*base.Existing, error) {
	l, err := api.ListModules.Call(ctx, a.Client(), api.None{})
	i := slices.IndexFunc(l.Modules, func(m modules.Entry) bool { return m.Name == name || (name == "" && m.Nickname == nickname) })
	if i < 0 {
		return nil, err
	}

	m := l.Modules[i]
	e := &base.Existing{What: "the module " + m.Name, Value: m}
	base.Compare(e, "its library", m.Library, library)
	base.Compare(e, "its nickname", m.Nickname, nickname)
	if m.Disabled {
		e.Differs("it is disabled")
	}
	if slices.ContainsFunc(l.Libraries, func(lib libraries.Library) bool { return lib.ID == library && len(lib.Asks) > 0 }) {
		e.Note = "Its settings are secret, and were not compared."
	}
	return e, nil
}

// moduleSettings reads settings from the command line, and prompts for the secret ones.
func moduleSettings(a *base.App, installed []libraries.Library, q *modules.NewEntry, set []string) error {
	i := slices.IndexFunc(installed, func(l libraries.Library) bool { return l.ID == q.Library })
	if i < 0 {
		return nil // the daemon reports the error
	}

	asks := installed[i].Asks
	for _, s := range set {
		name, value, ok := strings.Cut(s, "=")
		if !ok {
			return base.UsageError("--set needs name=value, not %q", s)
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
		v, err := a.Secrets(s.Label)
		if err != nil {
			return err
		}
		q.Settings[s.Name] = string(v[0])
	}

	return nil
}
