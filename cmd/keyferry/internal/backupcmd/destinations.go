package backupcmd

import (
	"context"
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/outbound"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

func backupDestinations(a *base.App) *cobra.Command {
	c := a.AddOutputFlag(&cobra.Command{
		Use:   "destinations",
		Short: "List the destinations for backups; create and remove them",
		Long: `List the destinations that were added for the cluster, and those in the configuration file of this
node. More in docs/guides/backups.md.`,
		Example: "  keyferry backup destinations",
		Args:    cobra.NoArgs,
		RunE:    func(c *cobra.Command, _ []string) error { return listDestinations(c.Context(), a) },
	})

	c.AddCommand(destinationCreate(a), a.AddOutputFlag(&cobra.Command{
		Use:     "remove NAME",
		Short:   "Remove a destination from all nodes; its files stay",
		Example: "  keyferry backup destinations remove nas",
		Args:    cobra.ExactArgs(1),
		RunE: base.Call(a, api.RemoveDestination, base.FromArgs(func(args []string) api.DestinationRef { return api.DestinationRef{Destination: args[0]} }),
			func(_ api.None, row func(...any)) {
				row("The destination is removed. Its files stay, and no longer count as backups.")
			}),
	}))

	return c
}

func listDestinations(ctx context.Context, a *base.App) error {
	v, err := api.ListDestinations.Call(ctx, a.Client(), api.None{})
	if err != nil {
		return err
	}

	status, err := api.GetBackupStatus.Call(ctx, a.Client(), api.None{})
	return a.Show(v, err, func(row func(...any)) {
		destinationsTable(v, row)
		overrideRows(v.Added, status.Nodes, row)
	})
}

// overrideRows names the nodes that store backups at another address than the one that was added, as their configuration files can make
// them do.
func overrideRows(added []model.Destination, nodes []backups.NodeView, row func(...any)) {
	for _, d := range added {
		for _, n := range nodes {
			for _, r := range n.Runs {
				if r.Target == d.Name && r.Address != "" && r.Address != acts.Line(d.Address) {
					row("")
					row(fmt.Sprintf("%s uses %s for %s instead. Check its configuration file.", n.Node, r.Address, d.Name))
				}
			}
		}
	}
}

func destinationsTable(v api.Destinations, row func(...any)) {
	if len(v.Added)+len(v.Fixed) == 0 {
		row(`Backups stay in the data directory. To store them elsewhere, run "keyferry backup destinations create".`)
		return
	}

	row("NAME", "ADDRESS", "SET BY")
	for _, d := range v.Added {
		by := words.ByWord(d.Saved.By)
		if f := outbound.Replacement(v.Fixed, d); f != nil {
			by += " (not in force: this node uses " + f.Name + " from its configuration file)"
		}
		row(d.Name, d.Address, by)
	}

	for _, d := range v.Fixed {
		row(d.Name, d.Address, "the configuration file")
	}

	for _, d := range v.Added {
		if d.PublicKey != "" {
			row("")
			row("Public key of " + d.Name + ": " + d.PublicKey)
		}
	}
}
