package main

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/node/recovery"
	"github.com/spf13/cobra"
)

func (a *app) clusterRecover() *cobra.Command {
	var force, behind bool
	c := &cobra.Command{
		Use:   "recover",
		Short: "After a permanent loss of the majority: show what is left, and continue with this node alone",
		Long: `Show what is left of a cluster that has permanently lost its majority: how current the data of
each node is, and which keys are not on this node.

--force makes this node continue without the others. They are left behind: a node that comes
back is refused and has to join again. Make sure first that the others are off. Otherwise there
may be two clusters.

The command asks for a sentence that names the nodes, on the terminal or as a line of standard
input. If a policy requires approvals to remove a node, as many people first have to log in to
WebConf on this node and agree on the page "Recover from a lost majority". More in
docs/guides/lost-quorum.md.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			left, err := api.GetRemains.Call(c.Context(), a.client(), api.None{})
			if err != nil {
				return err
			}
			if behind && !force {
				return usageError("--behind needs --force")
			}
			if !force {
				return a.print(left, func(row func(...any)) { remainsRows(left, row) })
			}
			if left.Obstacle != "" {
				return fmt.Errorf("nothing was changed: %s", left.Obstacle)
			}
			if err := a.client().Check(api.ForceRecovery.Operation); err != nil {
				return err
			}
			if left.Doubt != "" {
				fmt.Fprintln(a.err, "The other nodes may not be lost:", left.Doubt)
			}
			sentence, err := a.sentence(left.Sentence)
			if err != nil {
				return err
			}
			made, err := api.ForceRecovery.Call(c.Context(), a.client(), api.ForceRecoveryRequest{Sentence: sentence, Behind: behind})
			return a.show(made, err, func(row func(...any)) {
				row("Continues", made.Node)
				for _, l := range made.Left {
					row("Left behind", l.Node)
				}
				row("Next", "invite new nodes soon, with \"keyferry nodes invite\"")
				row("", "resume or remove the clients, which are suspended: \"keyferry clients\"")
				row("", "check the accounts, the recovery code and the cards, since this node may have missed changes: \"keyferry backup checklist\"")
			})
		},
	}
	c.Flags().BoolVar(&force, "force", false, "continue with this node, without the others")
	c.Flags().BoolVar(&behind, "behind", false, "also if another node that is online has newer data, which may be lost")
	return c
}

func (a *app) clusterLeave() *cobra.Command {
	return &cobra.Command{
		Use:   "leave",
		Short: "Prepare a node that was removed or left behind to join again, with its slots",
		Long: `Prepare this node, which was removed from its cluster or left behind, to join again. It forgets
the cluster at its next start, but keeps its tokens and their authentication codes. Then restart its daemon and
join with a new invitation: "keyferry join".`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if _, err := api.LeaveCluster.Call(c.Context(), a.client(), api.None{}); err != nil {
				return err
			}
			fmt.Fprintln(a.out, "Now restart the daemon. Then the node can join with an invitation.")
			return nil
		},
	}
}

func (a *app) clusterStay() *cobra.Command {
	return &cobra.Command{
		Use:   "stay",
		Short: "Continue with the nodes that were left behind, if the wrong node was forced to continue",
		Long: `Use this if the wrong node was forced to continue without the others. Run it on each node that
was left behind: they then continue together. Remove the node that was forced, with "keyferry
nodes remove". What was changed there since then is lost.`,
		Args: cobra.NoArgs,
		RunE: a.saying("This node continues with the nodes that were left behind.", call(a, api.StayInCluster, nil, nil)),
	}
}

func (a *app) nodeLocate() *cobra.Command {
	return &cobra.Command{
		Use:   "locate NODE HOST:PORT",
		Short: "Tell this node the new address of another, after all nodes have moved",
		Long: `Tell this node the new peer address of another node, which must be running there. This needs no
majority. After all nodes have moved, run it on one of them for each of the others. They then
find each other, and the cluster records all addresses.

A single node that moves is found automatically. More in docs/guides/machines.md.`,
		Args: cobra.ExactArgs(2),
		RunE: call(a, api.LocateNode, func(_ *cobra.Command, args []string) (api.LocateNodeRequest, error) {
			return api.LocateNodeRequest{NodeRef: api.NodeRef{Node: args[0]}, Address: args[1]}, nil
		}, func(_ api.None, row func(...any)) {
			row(`The node has answered at that address. Check the cluster with "keyferry status".`)
		}),
	}
}

func remainsRows(left recovery.Remains, row func(...any)) {
	row("NODE", "ONLINE", "DATA", "KEYS", "NOT ON "+left.Node)
	for _, n := range left.Nodes {
		answers, knows := "yes", "unknown"
		if n.Cause != "" {
			answers = "runs, but " + n.Cause
		} else if !n.Answers {
			answers = "no, never since this node started"
			if !n.Last.IsZero() {
				answers = "no, last seen " + n.Last.UTC().Format(time.RFC3339)
			}
		}
		if n.Reach.Index > 0 {
			knows = fmt.Sprintf("up to entry %d", n.Reach.Index) + map[bool]string{true: ", newer than " + left.Node}[n.More]
		}
		if n.Diverged {
			row(n.Name, answers, knows, "unknown", `see "keyferry cluster compare"`)
			continue
		}
		row(n.Name, answers, knows, n.Keys, n.Alone)
	}
	for _, k := range left.Lost {
		row("Only on "+strings.Join(k.Nodes, ", "), "key "+cmp.Or(k.Key.Label, k.Key.ID), "slot "+k.Slot)
	}
	if left.Obstacle != "" {
		row("This node cannot be forced to continue: " + left.Obstacle)
		return
	}
	if left.Doubt != "" {
		row("Check this first: " + left.Doubt)
	}
	if left.Further != "" {
		row("Use " + left.Further + " instead of this node: it is online, too, and has newer data")
	}
	if !left.Owner {
		row("This node does not have the owner key. Unless you keep that offline, replace the owner before nodes can join")
	}
	if left.Needs > 0 {
		row(fmt.Sprintf("Agreed: %d of %d people with the role %s", left.Has, left.Needs, left.Role))
	}
	row("If the others will never be back: keyferry cluster recover --force")
}

// sentence has somebody type what they are about to do.
func (a *app) sentence(want string) (string, error) {
	prompt := ""
	if a.isTerminal() {
		prompt = "This cannot be undone. Type this sentence:\n" + want + "\n"
	}
	line, err := a.ask(prompt)
	if err != nil && line == "" {
		return "", fmt.Errorf("nothing was changed. To confirm, give this sentence on standard input: %q", want)
	}
	return strings.TrimSpace(line), nil
}
