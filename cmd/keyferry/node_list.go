package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/spf13/cobra"
)

func (a *app) nodesCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "nodes",
		Short: "List the nodes of the cluster; show, invite, replace and remove them",
		Args:  cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			s, err := a.memberStatus(c.Context())
			return a.show(s.Nodes, err, func(row func(...any)) {
				row("NODE", "STATE", "VOTE", "VERSION", "WEBCONF")
				for _, n := range s.Nodes {
					row(n.Name, nodeState(n), voteWord(s, n), n.Version, n.WebConf)
				}
			})
		},
	}
	c.AddCommand(append(a.nodeVerbs(), a.nodeShow())...)
	return c
}

// memberStatus returns the status of a node that knows its cluster.
func (a *app) memberStatus(ctx context.Context) (api.Status, error) {
	s, err := api.GetStatus.Call(ctx, a.client(), api.None{})
	if err == nil && !s.Member {
		err = errors.New(`this node does not take part in a cluster. "keyferry status" says what to do`)
	}
	return s, err
}

// nodeState says whether a node is online. That it has joined is not worth a word.
func nodeState(n api.NodeStatus) string {
	state := "offline"
	switch {
	case n.Blocked:
		state = "online but takes no changes"
	case n.Answers:
		state = "online"
	case n.Runs:
		state = "running but cut off"
	}
	if n.Status != string(cluster.Connected) {
		return state + ", still joining"
	}
	return state
}

func voteWord(s api.Status, n api.NodeStatus) string {
	if n.Name == s.Leader {
		return "leader"
	}
	return yesNo(n.Voter)
}

// nodeSummary is the state of a node, with what is unusual about it.
func nodeSummary(s api.Status, n api.NodeStatus) string {
	text := nodeState(n)
	if !n.Voter && n.Status == string(cluster.Connected) {
		text += ", no vote"
	}
	if n.Clock != nil && n.Answers && n.Name != s.Node {
		text += ", " + clockText(*n.Clock)
	}
	if n.Older {
		text += ", to be upgraded from " + n.Version
	} else if n.Version != s.Version {
		text += ", runs " + n.Version
	}
	return text
}

// nodeOutput is the JSON of "keyferry nodes show".
type nodeOutput struct {
	api.NodeStatus
	Tokens map[string]cluster.Seat `json:"tokens"` // by slot
	Alerts []situation.Problem     `json:"alerts"`
}

func (a *app) nodeShow() *cobra.Command {
	return &cobra.Command{
		Use:   "show [NODE]",
		Short: "Show a node with its slots and alerts; by default this one",
		Args:  cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			s, err := a.memberStatus(c.Context())
			if err != nil {
				return err
			}
			name := append(args, s.Node)[0]
			i := slices.IndexFunc(s.Nodes, func(n api.NodeStatus) bool { return n.Name == name })
			if i < 0 {
				return notListed(c, "node", name)
			}
			list, errSlots := api.ListSlots.Call(c.Context(), a.client(), api.None{})
			alerts, errAlerts := api.ListAlerts.Call(c.Context(), a.client(), api.None{})
			n := nodeOutput{s.Nodes[i], map[string]cluster.Seat{}, slices.DeleteFunc(alerts, func(p situation.Problem) bool { return p.Node != name })}
			for _, slot := range list.Slots {
				if token, has := slot.Seats[name]; has {
					n.Tokens[slot.Label] = token
				}
			}
			return a.show(n, cmp.Or(errSlots, errAlerts), func(row func(...any)) { nodeRows(s, n, list.Slots, row) })
		},
	}
}

func nodeRows(s api.Status, n nodeOutput, all []cluster.Slot, row func(...any)) {
	row("Node", n.Name)
	row("State", nodeSummary(s, n.NodeStatus))
	row("Vote", voteWord(s, n.NodeStatus))
	row("Version", n.Version)
	row("WebConf", n.WebConf)
	if n.Uptime > 0 {
		row("Uptime", words.Span(time.Duration(n.Uptime*float64(time.Second))))
	}
	for _, slot := range all {
		state := "no token"
		if token, has := n.Tokens[slot.Label]; has {
			state = fmt.Sprintf("%s, %s", tokenState(token, n.Answers), tokenMode(token))
		}
		row("Slot "+slot.Label, state)
	}
	for _, p := range n.Alerts {
		row(severityWord(p), p.Text+" "+p.Remedy)
	}
}
