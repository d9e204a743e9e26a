package nodecmd

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/recovery"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

func clusterCompare(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "compare",
		Short: "Check that all nodes have the same data",
		Long: `Check that all nodes have the same data: slots, keys, packages, accounts and audit log. Each node
computes a hash of its data, as of the same change. The command fails if the hashes differ. Its exit
status is 3 if a node could not be compared, as when it is offline.

If nodes have applied different changes, as after a return to a snapshot, the command lists the
changes and keys that only this node has, together with the nodes that agree with it.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			found, err := api.CompareNodes.Call(c.Context(), a.Client(), api.None{})
			if err != nil {
				return err
			}
			err = a.Print(found, func(row func(...any)) {
				if found.Split != nil {
					splitRows(found.Split, row)
					return
				}
				row("NODE", "ENTRY", "HASH OF THE DATA")
				for _, s := range found.Nodes {
					if s.Error != "" {
						row(s.Node, "-", "unknown: "+s.Error)
						continue
					}
					row(s.Node, s.Index, s.Hash)
				}
			})
			return cmp.Or(err, disagreement(found), uncompared(found))
		},
	}
}

// splitRows lists what only one side of the cluster has.
func splitRows(s *recovery.Split, row func(...any)) {
	side, since := words.And(s.Side), ""
	if s.Common > 0 {
		since = fmt.Sprintf(" after audit entry %d of %s", s.Common, s.Since.UTC().Format(time.RFC3339))
	}
	row(fmt.Sprintf("The data of %s differs from that of %s%s.", side, words.And(s.Others), since))
	row("")
	row(fmt.Sprintf("Only on %s: %s by people and programs", side, words.Plural(len(s.Changes)+s.More, "change")))
	for _, e := range s.Changes {
		row("  "+e.Time.UTC().Format(time.RFC3339), e.Actor, words.ActWord(e.Act), words.PlainPolicy(e.Object), words.Detail(e.Act, e.Detail))
	}
	if s.More > 0 {
		row(fmt.Sprintf("  and %d more: see \"keyferry audit\"", s.More))
	}
	row("")
	row(fmt.Sprintf("Known only on %s: %s", side, words.Plural(len(s.Keys), "key")))
	for _, k := range s.Keys {
		row("  key "+cmp.Or(k.Key.Label, k.Key.ID), fmt.Sprintf("%.16s", k.Key.Fingerprint), "slot "+k.Slot, "last seen on "+strings.Join(k.Nodes, ", "))
	}
}

// disagreement is what to do where nodes differ.
func disagreement(a node.Agreement) error {
	if a.Agree {
		return nil
	}
	if a.Split != nil {
		return fmt.Errorf("the data of the nodes differs. Run this on %s too, and choose the side to keep. "+
			"Then run \"keyferry cluster rejoin\" on each node of the other side", a.Split.Others[0])
	}
	for _, s := range a.Nodes {
		if s.Error == "" && s.Index != a.Nodes[0].Index {
			return errors.New("the nodes could not be compared, because the cluster was changing all the time. Try again when less is going on")
		}
	}
	return errors.New("the data of the nodes differs, because of an error in Keyferry or on a disk. " +
		"Keep a copy of the data directory of the node that differs, and report the problem. Then remove that node from the cluster and let it join again")
}

// uncompared returns a finding if a node has not told its hash.
func uncompared(a node.Agreement) error {
	var silent []string
	for _, s := range a.Nodes {
		if s.Error != "" {
			silent = append(silent, s.Node)
		}
	}

	if len(silent) == 0 {
		return nil
	}
	return base.WithStatus(base.ExitNo, fmt.Errorf("the data of %s could not be compared", words.And(silent)))
}
