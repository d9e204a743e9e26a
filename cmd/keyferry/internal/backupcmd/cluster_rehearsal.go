package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/backups/rehearse"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

// ClusterRehearsalCommand returns "keyferry cluster rehearsal".
func ClusterRehearsalCommand(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "rehearsal",
		Short: "Show the result of a rehearsal for each key, and how to erase it",
		Long: `Show for each key of the real cluster whether this rehearsal has restored it, or why not, and the
commands that erase the rehearsal from this node. The exit status is 3 if a key is not restored.

"keyferry cluster restore --rehearsal" begins a rehearsal. More in docs/guides/restore-from-a-backup.md.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			result, err := api.GetRehearsal.Call(c.Context(), a.Client(), api.None{})
			if err := a.Show(result, err, func(row func(...any)) { rehearsalRows(result, row) }); err != nil {
				return err
			}
			if result.Missing > 0 {
				return base.WithStatus(base.ExitNo, fmt.Errorf("the rehearsal has not restored %s", base.Count(result.Missing, "key")))
			}
			return nil
		},
	}
}

func rehearsalRows(r rehearse.Result, row func(...any)) {
	row(fmt.Sprintf("The rehearsal has restored and proved %d of %s.", len(r.Keys)-r.Missing, base.Count(len(r.Keys), "key")))
	if len(r.Keys) > 0 {
		row("")
		row("SLOT", "KEY", "FINGERPRINT", "RESULT")
	}
	for _, k := range r.Keys {
		outcome := "Restored and proved on " + words.And(k.Nodes) + "."
		if !k.Restored {
			outcome = "Not restored. " + words.Sentence(k.Problem)
		}
		row(k.Slot, k.Label, acts.Short(k.Fingerprint), outcome)
	}

	row("")
	row("Its tokens have real keys. To erase it from " + r.Erasure.Node + ", run this there as root:")
	for _, command := range r.Erasure.Commands {
		row("  " + command)
	}
	for _, t := range r.Erasure.Tokens {
		row(fmt.Sprintf("Then delete the token %s (%s) in module %s, with the tool of its HSM.", t.Serial, cmp.Or(t.Slot, "admin token"), t.Module))
	}
	if len(r.Nodes) > 1 {
		row(`Erase each of its nodes: ` + words.And(r.Nodes) + `. Run "keyferry cluster rehearsal" there for the commands.`)
	}
}

// runOrRehearse is run, with the choice of a rehearsal before it, and the result of a rehearsal after it.
func (r *guidedRestore) runOrRehearse(ctx context.Context, paths []string) error {
	if r.stop {
		return r.run(ctx, paths)
	}

	cl := r.Client()
	status, err := api.GetStatus.Call(ctx, cl, api.None{})
	switch {
	case err != nil:
	case !status.Member:
		_, err = api.ChooseRehearsal.Call(ctx, cl, api.ChooseRehearsalRequest{Rehearsal: r.rehearsal})
	case r.rehearsal && !status.Rehearsal:
		err = errors.New("nothing was changed: this node belongs to a real cluster. Rehearse on a spare machine")
	}
	if err != nil {
		return err
	}

	err = r.run(ctx, paths)
	if r.dryRun || r.Format == base.FormatJSON || (!r.rehearsal && !status.Rehearsal) {
		return err
	}

	result, unknown := api.GetRehearsal.Call(ctx, cl, api.None{})
	if unknown != nil { // err says why the rehearsal has not begun
		return cmp.Or(err, unknown)
	}
	return cmp.Or(err, r.PrintTable(func(row func(...any)) {
		row("")
		rehearsalRows(result, row)
	}))
}

// question returns what a person confirms before the state is restored.
func (r *guidedRestore) question() string {
	if r.rehearsal {
		return "This machine gets copies of the real keys, until you erase it. Start the rehearsal?"
	}
	return "This node continues with this plan, and the old nodes are no longer members. Restore the cluster?"
}
