package main

import (
	"cmp"
	"errors"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/node"
	"github.com/spf13/cobra"
)

func (a *app) clusterCompare() *cobra.Command {
	return a.dataFlag(&cobra.Command{
		Use:   "compare",
		Short: "Check that all nodes have the same data",
		Long: `Check that all nodes have the same data: slots, keys, packages, accounts and audit log. Each
node computes a hash of it at the same log entry. The command fails if the hashes differ. Nodes
that are offline are listed, but are not an error.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			found, err := api.CompareNodes.Call(c.Context(), a.client(), api.None{})
			if err != nil {
				return err
			}
			err = a.print(found, func(row func(...any)) {
				row("NODE", "ENTRY", "HASH OF THE DATA")
				for _, s := range found.Nodes {
					if s.Error != "" {
						row(s.Node, "-", "unknown: "+s.Error)
						continue
					}
					row(s.Node, s.Index, s.Hash)
				}
			})
			return cmp.Or(err, disagreement(found))
		},
	})
}

// disagreement is what to do where nodes differ.
func disagreement(a node.Agreement) error {
	if a.Agree {
		return nil
	}
	for _, s := range a.Nodes {
		if s.Error == "" && s.Index != a.Nodes[0].Index {
			return errors.New("the nodes could not be compared, because the cluster was changing all the time. Try again when less is going on")
		}
	}
	return errors.New("the data of the nodes differs, because of an error in Keyferry or on a disk. Keep a copy of the data directory of the node that differs, and report the problem. " +
		"Then remove that node from the cluster and let it join again")
}
