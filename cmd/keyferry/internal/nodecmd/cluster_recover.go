package nodecmd

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/recovery"
	"github.com/spf13/cobra"
)

func clusterRecover(a *base.App) *cobra.Command {
	var force, behind bool
	c := &cobra.Command{
		Use:   "recover",
		Short: "After a permanent loss of the majority: show what is left, and continue with this node alone",
		Long: `Show what is left of a cluster that has permanently lost its majority: how current the data of
each node is, and which keys are not on this node.

--force makes this node continue without the others. They are left behind: a node that comes back is
refused and has to join again. Make sure first that the others are off. Otherwise there may be two
clusters. The recovery also closes all clients, and ends all API tokens.

To confirm --force, you type a sentence that names the nodes, on the terminal or as a line of
standard input. If a policy requires approvals to remove a node, as many people first have to log in
to WebConf on this node and agree on the page "Recover from a lost majority". More in
docs/guides/recover-a-cluster.md.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			left, err := api.GetRemains.Call(c.Context(), a.Client(), api.None{})
			if err != nil {
				return err
			}
			if behind && !force {
				return base.UsageError("--behind needs --force")
			}
			if !force {
				return a.Print(left, func(row func(...any)) { remainsRows(left, row) })
			}
			if left.Obstacle != "" {
				return fmt.Errorf("nothing was changed: %s", left.Obstacle)
			}
			if err := a.Client().Check(api.ForceRecovery.Operation); err != nil {
				return err
			}
			if left.Doubt != "" {
				fmt.Fprintln(a.Err, "The other nodes may not be lost:", left.Doubt)
			}
			sentence, err := a.AskSentence(left.Sentence)
			if err != nil {
				return err
			}
			made, err := api.ForceRecovery.Call(c.Context(), a.Client(), api.ForceRecoveryRequest{Sentence: sentence, Behind: behind})
			return a.Show(made, err, func(row func(...any)) {
				row("Continues", made.Node)
				for _, l := range made.Left {
					row("Left behind", l.Node)
				}
				row("Next", "invite new nodes soon, with \"keyferry nodes invite\"")
				row("", "if a node was stolen, shut it out now: \"keyferry nodes remove NODE --stolen\"")
				row("", "open or remove the clients, which are closed: \"keyferry clients\"")
				row("", "check the accounts, the recovery code and the cards, since this node may have missed changes: \"keyferry backup checklist\"")
			})
		},
	}
	c.Flags().BoolVar(&force, "force", false, "continue with this node, without the others")
	c.Flags().BoolVar(&behind, "behind", false, "with --force: continue even if another node that is online has newer data, which may be lost")
	return c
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
