package nodecmd

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

// nodeOutput is the JSON of "keyferry nodes show".
type nodeOutput struct {
	api.NodeStatus
	Tokens map[string]model.Seat `json:"tokens"` // by slot
	Alerts []situation.Problem   `json:"alerts"`
}

func nodeShow(a *base.App) *cobra.Command {
	var losses bool
	c := &cobra.Command{
		Use:   "show [NODE]",
		Short: "Show a node with its slots and alerts, or what is lost with it",
		Long: `Show a node with its slots and alerts; by default this one.

  keyferry nodes show NODE --losses

Show what is lost if a node is removed or its HSM is destroyed: keys that no other node has,
tokens whose authentication codes custodians share, and applications that run only there. This is based on the
node's last report. A copy does not count if its token has failed, or too few custodians can activate it.`,
		Args: func(c *cobra.Command, args []string) error {
			if losses && len(args) == 0 {
				return base.UsageError("--losses needs the name of a node")
			}
			return cobra.MaximumNArgs(1)(c, args)
		},
		RunE: func(c *cobra.Command, args []string) error {
			if losses {
				return showLosses(c.Context(), a, args[0])
			}
			return showNode(a, c, args)
		},
	}

	c.Flags().BoolVar(&losses, "losses", false, "show what is lost with a node")
	return c
}

func showNode(a *base.App, c *cobra.Command, args []string) error {
	s, err := a.MemberStatus(c.Context())
	if err != nil {
		return err
	}

	name := append(args, s.Node)[0]
	i := slices.IndexFunc(s.Nodes, func(n api.NodeStatus) bool { return n.Name == name })
	if i < 0 {
		return base.NotListed(c, "node", name)
	}

	list, errSlots := api.ListSlots.Call(c.Context(), a.Client(), api.None{})
	alerts, errAlerts := api.ListAlerts.Call(c.Context(), a.Client(), api.None{})
	n := nodeOutput{s.Nodes[i], map[string]model.Seat{}, slices.DeleteFunc(alerts, func(p situation.Problem) bool { return p.Node != name })}
	for _, slot := range list.Slots {
		if token, has := slot.Seats[name]; has {
			n.Tokens[slot.Label] = token
		}
	}
	return a.Show(n, cmp.Or(errSlots, errAlerts), func(row func(...any)) { nodeRows(s, n, list.Slots, row) })
}

func nodeRows(s api.Status, n nodeOutput, all []model.Slot, row func(...any)) {
	row("Node", n.Name)
	row("State", base.NodeSummary(s, n.NodeStatus))
	row("Vote", voteWord(s, n.NodeStatus))
	row("Version", n.Version)
	row("WebConf", n.WebConf)
	if n.Uptime > 0 {
		row("Uptime", words.Span(time.Duration(n.Uptime*float64(time.Second))))
	}

	for _, slot := range all {
		state := "no token"
		if token, has := n.Tokens[slot.Label]; has {
			state = fmt.Sprintf("%s, %s", base.TokenState(token, n.Answers), base.TokenMode(token))
		}
		row("Slot "+slot.Label, state)
	}

	for _, p := range n.Alerts {
		row(base.SeverityWord(p), p.Text+" "+p.Remedy)
	}
}
