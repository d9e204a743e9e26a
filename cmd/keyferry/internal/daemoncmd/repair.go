package daemoncmd

import (
	"fmt"
	"io"
	"os"

	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/daemon/config"
	"github.com/keyferry/keyferry/node/members/datadir"
	"github.com/spf13/cobra"
)

// RepairCommand returns "keyferry repair".
func RepairCommand(a *base.App) *cobra.Command {
	var path string
	var dryRun, yes, state, startOver, twoClusters bool
	c := &cobra.Command{
		Use:   "repair",
		Short: "Set damaged files aside, so that this node takes its data from the others",
		Long: `Check the files in the data directory, and move the damaged ones into a dated directory there.
Nothing is deleted, and no token is touched. The next start takes the cluster's data from the other
nodes. Stop the daemon first, and run this command as root or as the daemon's user.

Other nodes cannot replace this node's own files node.db and node.key, or the data of a cluster that
has only this node. If one of these is damaged, the command says what is lost and what to do, and
changes nothing unless you add --start-over.

If a forced recovery or a restore has left two clusters, run the command with --two-clusters on each
node of the cluster that you give up. Those nodes keep their slots and stored codes, and can then
join the other cluster with a new invitation.`,
		Args: cobra.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			scope := datadir.Damaged
			switch {
			case state:
				scope = datadir.State
			case startOver:
				scope = datadir.StartOver
			case twoClusters:
				scope = datadir.GiveWay
			}
			return repair(a, path, scope, dryRun, yes)
		},
	}

	c.Flags().StringVar(&path, "config", config.DefaultPath, "`file` with the configuration")
	c.Flags().BoolVar(&dryRun, "dry-run", false, "only show what would be done")
	c.Flags().BoolVar(&state, "state", false, "set this node's copy of the cluster's data aside, even if it is readable")
	c.Flags().BoolVar(&startOver, "start-over", false, "give up the membership of a node that cannot be repaired, so that it starts as a new one")
	c.Flags().BoolVar(&twoClusters, "two-clusters", false, "give up the membership of an intact node, because there are two clusters and the other one stays")
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	c.MarkFlagsMutuallyExclusive("state", "start-over", "two-clusters")
	return c
}

// repairOutput is the JSON of "keyferry repair".
type repairOutput struct {
	Moved     []string `json:"set_aside"`
	Directory string   `json:"directory,omitempty"` // where they are now
	DryRun    bool     `json:"dry_run,omitempty"`
}

func repair(a *base.App, path string, scope datadir.Scope, dryRun, yes bool) error {
	if _, err := os.Stat(path); err != nil {
		return err
	}

	cfg, err := config.NewDraft(path) // config.Read needs a file of the data directory
	if err != nil {
		return err
	}
	if _, err := os.Stat(cfg.DataDir()); err != nil {
		return fmt.Errorf("data directory: %w", err)
	}

	report, err := datadir.Inspect(cfg.DataDir())
	if err != nil {
		return fmt.Errorf("%w. Run this command as root", err)
	}

	plan, err := report.Plan(scope)
	if err != nil {
		return err
	}

	printFindings(a.Out, report)
	result := repairOutput{Moved: append([]string{}, plan.Move...), DryRun: dryRun}
	if dryRun {
		a.Result = result
		for _, path := range plan.Move {
			fmt.Fprintln(a.Out, "Would set aside:", path)
		}
		fmt.Fprintln(a.Out, "Nothing was changed.")
		return nil
	}

	if err := confirmRepair(a, scope, yes); err != nil {
		return err
	}

	aside, err := plan.Apply()
	if err != nil {
		return err
	}

	for _, path := range plan.Move {
		fmt.Fprintln(a.Out, "Set aside:", path)
	}

	result.Directory = aside
	a.Result = result
	if aside != "" {
		fmt.Fprintf(a.Out, "Keep %s until the cluster is healthy again.\n", aside)
	}
	fmt.Fprintln(a.Out, afterRepair(scope, plan))
	return nil
}

// confirmRepair asks before a repair gives up data that may be intact.
func confirmRepair(a *base.App, scope datadir.Scope, yes bool) error {
	const ownChanges = "Any changes that only this node has are given up, including revocations. " +
		`If an alert says that its data differs from that of the others, "keyferry cluster rejoin" shows those changes first.`
	switch scope {
	case datadir.GiveWay:
		return a.Confirm(yes, "This node gives up all changes of its cluster since the two parted, "+
			"including revocations, copies in escrow, key domains and the shares of custodians. Its tokens keep their keys.")
	case datadir.State:
		return a.Confirm(yes, ownChanges)
	}
	return nil
}

func printFindings(w io.Writer, r datadir.Report) {
	if r.Err(datadir.Mended) == nil {
		fmt.Fprintf(w, "No damage was found in %s.\n", r.Dir)
	}
	for _, f := range r.Findings {
		fmt.Fprintf(w, "%s %s.\n", f.Path, f.Problem)
	}
}

func afterRepair(scope datadir.Scope, p datadir.Plan) string {
	const again = `If the cluster has other nodes, run "keyferry nodes replace" on one of them, and let this node join. ` +
		`Otherwise restore it from its backups with "keyferry cluster restore".`
	switch {
	case scope == datadir.GiveWay && p.KeepsCodes:
		return "Start the daemon: it is a new node that keeps the authentication codes of its tokens. " +
			"If the cluster that stays still lists it, remove it there. Then let it join with a new invitation."
	case scope == datadir.StartOver && p.KeepsCodes:
		return "Start the daemon: it is a new node that keeps the authentication codes of its tokens. " + again
	case scope >= datadir.StartOver:
		return "Start the daemon: it is a new node. " + again + " Before it joins, delete its token keyferry-admin; a restore uses that token."
	case p.Rejoins:
		return `Start the daemon: it takes the cluster's data from the other nodes. "keyferry status" shows when it has caught up.`
	}
	return "The daemon can be started."
}
