package base

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/guess"
	"github.com/spf13/cobra"
)

// AllNodes is the value of --node for every node that a command applies to.
const AllNodes = "all"

// A NodeResult is an item of the JSON of a command with --node.
type NodeResult struct {
	Node   string `json:"node"`
	Result any    `json:"result,omitempty"` // as without --node
	Error  string `json:"error,omitempty"`
}

// OnNodes gives a command that acts on one node the flag --node, with which it runs on several. "all" means every node.
func (a *App) OnNodes(c *cobra.Command) *cobra.Command { return a.NodeFlag(c, false, nil) }

// NodeFlag adds --node to a command. If ofSlot is true, the first argument is a slot, and "all" means the nodes that have it. before may be
// nil. It is called if several nodes are selected, before any of them runs the command, and its error stops the command.
func (a *App) NodeFlag(c *cobra.Command, ofSlot bool, before func(ctx context.Context, slot string, nodes []string) error) *cobra.Command {
	value := c.Flags().String("node", "", "`nodes` on which to do it: all, or names separated by commas (default: this node)")
	run := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if !c.Flags().Changed("node") {
			return run(c, args)
		}

		slot := ""
		if ofSlot && len(args) > 0 {
			slot = args[0]
		}

		here, nodes, err := a.SelectNodes(c.Context(), *value, slot)
		if err == nil && before != nil && len(nodes) > 1 {
			err = before(c.Context(), slot, nodes)
		}
		if err != nil {
			return err
		}
		return a.runOnEach(here, nodes, func() error { return run(c, args) })
	}

	return c
}

// SelectNodes returns the name of this node, and the nodes that a value of --node selects. This node is the first, so that a code
// that its own token refuses goes no further.
func (a *App) SelectNodes(ctx context.Context, value, slot string) (here string, nodes []string, err error) {
	if nodes = SplitList(value); len(nodes) == 0 {
		return "", nil, UsageError("--node is empty: give all, or names separated by commas")
	}

	list, err := api.ListSlots.Call(ctx, a.Client(), api.None{})
	if err != nil {
		return "", nil, err
	}

	s, err := api.GetStatus.Call(ctx, a.Client(), api.None{})
	if err != nil {
		return "", nil, err
	}

	members := Each(s.Nodes, func(n api.NodeStatus) string { return n.Name })
	if value == AllNodes {
		nodes = slices.DeleteFunc(slices.Clone(members), func(node string) bool { return slot != "" && !hasToken(list.Slots, slot, node) })
	}
	if len(nodes) == 0 {
		return "", nil, fmt.Errorf("no node has the slot %q. \"keyferry slots list\" shows the slots", slot)
	}

	for _, node := range nodes {
		if !slices.Contains(members, node) {
			return "", nil, fmt.Errorf("nothing was done, because there is no node %q. The nodes are %s", node, strings.Join(members, ", "))
		}
	}
	return s.Node, guess.HereFirst(nodes, s.Node), nil
}

// SelectedNodes returns the nodes that --node selects, or nil without that flag.
func (a *App) SelectedNodes() []string { return a.Review.nodes }

func hasToken(list []model.Slot, label, node string) bool {
	return slices.ContainsFunc(list, func(s model.Slot) bool {
		_, has := s.Seats[node]
		return has && s.Label == label
	})
}

// runOnEach runs a command for each node, with the client of that node. Each code is asked for once. For several nodes, the changes are a job.
func (a *App) runOnEach(here string, nodes []string, run func() error) error {
	a.Review.nodes = nodes
	defer a.keepSecrets()()

	n := a.newNodeRuns(a.Format != FormatJSON && !a.Review.DryRun)
	for _, node := range nodes {
		client := a.Node
		if node != here {
			client = a.Node.On(node)
		}
		n.add(node, client, run)
	}
	return n.complete()
}

// ForNodes calls change for each node, with the client of this node. It is for replicated settings, which also an offline node can get.
// The changes are a job.
func (a *App) ForNodes(nodes []string, change func(node string) error) error {
	if len(nodes) == 1 {
		return change(nodes[0])
	}

	n := a.newNodeRuns(false)
	for _, node := range nodes {
		n.add(node, a.Node, func() error { return change(node) })
	}
	return n.complete()
}

// complete lets all runs end, and makes their results that of the command.
func (n *nodeRuns) complete() error {
	tried, err := n.finish()
	n.close()
	if err != nil {
		return err
	}

	var results []NodeResult
	var failed []string
	status := ExitNo // as long as each error is the finding of a check
	for _, r := range n.runs[:tried] {
		result := NodeResult{Node: r.node, Result: r.result}
		if r.err != nil {
			result.Error = r.err.Error()
			failed = append(failed, r.node)
			status = min(status, ExitStatus(r.err))
		}
		results = append(results, result)
	}

	left := Each(n.runs[tried:], func(r *nodeRun) string { return r.node })
	for _, node := range left {
		results = append(results, NodeResult{Node: node, Error: "not tried, " + whyNotTried})
	}

	n.a.Result = results
	if len(left) > 0 {
		return fmt.Errorf("the command has not succeeded on %s, and was not tried on %s, %s. To repeat it there, use --node %s",
			strings.Join(failed, ", "), strings.Join(left, ", "), whyNotTried, strings.Join(slices.Concat(failed, left), ","))
	}
	if len(failed) > 0 && status == ExitNo { // repeating it repairs nothing
		return WithStatus(status, fmt.Errorf("the command has found a problem on %s", strings.Join(failed, ", ")))
	}
	if len(failed) > 0 {
		return WithStatus(status, fmt.Errorf("the command has not succeeded on %s. To repeat it there, use --node %s",
			strings.Join(failed, ", "), strings.Join(failed, ",")))
	}
	return nil
}

// NoteOnce is Note for a text that would be the same for each node of a command.
func (a *App) NoteOnce(text string) {
	if !slices.Contains(a.noted, text) {
		a.noted = append(a.noted, text)
		a.Note(text)
	}
}

// keepSecrets makes each prompt for a secret ask only once, until forget is called.
func (a *App) keepSecrets() (forget func()) {
	a.entered = map[string][]byte{}
	return func() {
		for _, secret := range a.entered {
			clear(secret)
		}
		a.entered = nil
	}
}

// endsAll reports whether the result of one node ends the command for all nodes: after wrong usage, a declined review or a dry run.
func (a *App) endsAll(err error) bool { return ExitStatus(err) == ExitUsage || a.Review.stopped != nil }

const whyNotTried = "so that a wrong authentication code does not use up an attempt on every token"
