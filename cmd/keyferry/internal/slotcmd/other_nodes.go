package slotcmd

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/keys/presets"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// wouldChange has the verbs of "slots" that act on one node by default. Each function reports whether the verb would change a node's token t.
var wouldChange = map[string]func(t model.Seat, args []string) bool{
	"remove": func(t model.Seat, _ []string) bool { return t.Mode != "" },
	"activate": func(t model.Seat, _ []string) bool {
		return t.Mode == model.Manual && t.State == model.Down && !t.Waits
	},
	"deactivate": func(t model.Seat, _ []string) bool {
		return t.Mode != model.Generated && (t.State == model.Active || t.State == api.StateUnknown)
	},
	"change-code": func(t model.Seat, _ []string) bool { return t.Mode == model.Manual },
	"prepare":     func(t model.Seat, _ []string) bool { return t.Mode == model.Manual },
	"rotate-code": func(t model.Seat, _ []string) bool { return slots.ModeOf(t.Mode, t.CodeFacts) == model.Generated },
	"mode": func(t model.Seat, args []string) bool {
		return t.Mode != "" && slots.ModeOf(t.Mode, t.CodeFacts) != modeValue(args[1])
	},
	"level": func(t model.Seat, args []string) bool {
		level, err := readLevel(args[len(args)-1])
		return len(args) == 2 && err == nil && t.Mode != "" && t.Level != level
	},
}

// mindOtherNodes extends a verb of wouldChange for the case that --node is not given, and other nodes would need the same change. At a
// terminal, the command offers to include those nodes. Otherwise, or if the user declines, it prints the command line for them afterwards.
// A root CA is closed and activated on all nodes without a question.
func mindOtherNodes(a *base.App, c *cobra.Command) {
	changes := wouldChange[c.Name()]
	given := c.Flags().Changed
	run := c.RunE
	if changes == nil {
		return
	}

	c.RunE = func(c *cobra.Command, args []string) error {
		everywhere := given("days") // the schedule of "rotate-code" is for all nodes
		if len(args) == 0 || given("node") || everywhere {
			return run(c, args)
		}

		slot, here, others := nodesToChange(a, c, args[0], func(t model.Seat) bool { return changes(t, args) })
		if len(others) == 0 {
			return run(c, args)
		}

		runOnAll := func() error {
			if err := c.Flags().Set("node", strings.Join(append(here, others...), ",")); err != nil {
				return err
			}
			return run(c, args)
		}

		if actsOnAllNodes(c.Name(), slot) {
			return runOnAll()
		}

		if a.IsWatched() && !given("yes") {
			answer, err := a.Ask(fmt.Sprintf("Without --node, this acts on one node. Also do it on %s? [y/N] ", text.And(others)))
			if err != nil {
				return fmt.Errorf("nothing was changed: %w", err)
			}
			if slices.Contains([]string{"y", "yes"}, strings.ToLower(strings.TrimSpace(answer))) {
				return runOnAll()
			}
		}

		if err := run(c, args); err != nil {
			return err
		}

		if c.Name() == "change-code" {
			return a.Found(c, "the authentication code was not changed on %s, where the old one may still work. "+
				"--node all changes it on all nodes at once. For the remaining nodes, run: %s", text.And(others), commandOn(c, args, others))
		}

		fmt.Fprintf(a.Err, "Note: this leaves out %s. To do it there too, run:\n  %s\n", text.And(others), base.Printable(commandOn(c, args, others)))
		return nil
	}
}

// actsOnAllNodes reports whether a verb without --node is for all nodes of a slot. A root CA is closed only if it is closed everywhere,
// while closing one node of another slot is routine maintenance.
func actsOnAllNodes(verb string, slot model.Slot) bool {
	return (verb == "activate" || verb == "deactivate") && presets.Of(slot) == presets.RootCA
}

// nodesToChange returns a slot, and the nodes whose tokens a command would change: this node in here, and the rest in others. It returns
// none after an error, which must not keep the command from running on this node.
func nodesToChange(a *base.App, c *cobra.Command, label string, changes func(model.Seat) bool) (slot model.Slot, here, others []string) {
	list, err := api.ListSlots.Call(c.Context(), a.Client(), api.None{})
	if err != nil {
		return slot, nil, nil
	}

	if i := slices.IndexFunc(list.Slots, func(s model.Slot) bool { return s.Label == label }); i >= 0 {
		slot = list.Slots[i]
	}

	for _, node := range slices.Sorted(maps.Keys(slot.Seats)) {
		sameToken := func(v slots.View) bool { return v.Label == label && slices.Contains(v.Same.Items(), node) }
		switch {
		case !changes(slot.Seats[node]):
		case node == list.Node:
			here = []string{node}
		case c.Name() == "change-code" && slices.ContainsFunc(list.Here, sameToken): // that token has the new code already
		default:
			others = append(others, node)
		}
	}

	return slot, here, others
}

// commandOn returns the command line that repeats a command on other nodes. Confirmations are not repeated, because more may be lost there.
func commandOn(c *cobra.Command, args, nodes []string) string {
	line := base.Each(args, text.ShellWord)
	c.Flags().Visit(func(f *pflag.Flag) {
		value := f.Value.String()
		if list, ok := f.Value.(pflag.SliceValue); ok {
			value = strings.Join(list.GetSlice(), ",")
		}
		if !slices.Contains([]string{"slot", "yes", "accept-loss", "open-alone"}, f.Name) {
			line = append(line, "--"+f.Name+"="+text.ShellWord(value))
		}
	})
	return c.CommandPath() + " " + strings.Join(line, " ") + " --node " + strings.Join(nodes, ",")
}

// onTokens is OnNodes for a command whose argument is a slot. "all" means the nodes that have it.
func onTokens(a *base.App, c *cobra.Command) *cobra.Command { return a.NodeFlag(c, true, nil) }
