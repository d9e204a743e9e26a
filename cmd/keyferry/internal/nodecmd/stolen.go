package nodecmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/spf13/cobra"
)

func nodeStolen(a *base.App) *cobra.Command {
	var settle, key string
	c := &cobra.Command{
		Use:   "stolen",
		Short: "List the keys of stolen nodes, and mark those that you have dealt with",
		Long: `List the keys of stolen nodes until you mark them as dealt with. Mark a key when you have replaced
or revoked it, or no longer need it. --settle NODE marks all keys of a node, or with --key LABEL
only one. If a name is ambiguous, give instead the node's record or the key's name that -o json
prints. To declare a node stolen, run "keyferry nodes remove NODE --stolen".`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			switch {
			case settle == "" && key != "":
				return base.UsageError("--key needs --settle NODE, which names the stolen node")
			case settle != "":
				return a.Say(settleTheft(c.Context(), a, settle, key), "Marked as dealt with.")
			}

			list, err := api.ListThefts.Call(c.Context(), a.Client(), api.None{})
			return a.Show(list, err, func(row func(...any)) { theftRows(list, row) })
		},
	}
	c.Flags().StringVar(&settle, "settle", "", "stolen `node` whose keys you have dealt with")
	c.Flags().StringVar(&key, "key", "", "`label` of a single key")
	return c
}

func theftRows(list []coverage.Theft, row func(...any)) {
	row("NODE", "STOLEN", "SLOT", "MODE", "KEY", "TYPE", "ALSO ON", "DEALT WITH", base.IfEmpty("No keys of stolen nodes were found."))
	for _, t := range list {
		for _, k := range t.Held {
			dealt := "no"
			if !k.Dealt.IsZero() {
				dealt = base.Ago(k.Dealt)
			}
			name := stolenLabel(k)
			if k.Former {
				name += " (may be on a removed token)"
			}
			row(t.Node, base.Ago(t.Since), k.Slot, base.OrDash(k.Mode), name, k.Key.Type, cmp.Or(strings.Join(k.Others, ","), "nowhere"), dealt)
		}
	}
}

func stolenLabel(k coverage.TheftKey) string { return cmp.Or(k.Key.Label, k.Key.ID) }

func settleTheft(ctx context.Context, a *base.App, node, key string) error {
	list, err := api.ListThefts.Call(ctx, a.Client(), api.None{})
	if err != nil {
		return err
	}

	q, err := chooseTheft(list, node, key)
	if err != nil {
		return err
	}
	_, err = api.SettleTheft.Call(ctx, a.Client(), q)
	return err
}

// recordLength is that of a SHA-256 in hexadecimal, and more than that of a node's name.
const recordLength = 64

// chooseTheft turns the names of a node and a key into those of the API. It passes on those of the API, which the node checks.
func chooseTheft(list []coverage.Theft, node, key string) (api.SettleTheftRequest, error) {
	q := api.SettleTheftRequest{Record: node, Key: key}
	thefts := slices.DeleteFunc(slices.Clone(list), func(t coverage.Theft) bool { return t.Node != node && t.Record != node })
	switch {
	case len(thefts) == 0 && len(node) == recordLength:
		return q, nil
	case len(thefts) == 0:
		return q, fmt.Errorf(`no node %q was declared stolen: "keyferry nodes stolen" lists them`, node)
	case len(thefts) > 1:
		var records []string
		for _, t := range thefts {
			records = append(records, fmt.Sprintf("%s (%s)", t.Record, base.Ago(t.Since)))
		}
		return q, fmt.Errorf("several stolen nodes had the name %q: give --settle one of the records %s", node, strings.Join(records, ", "))
	}

	q.Record = thefts[0].Record
	var names []string
	for _, k := range thefts[0].Held {
		if key != "" && stolenLabel(k) == key {
			names = append(names, k.Name)
		}
	}

	if len(names) > 1 {
		return q, fmt.Errorf("the stolen node had several keys with the label %q: give --key one of the names %q", key, names)
	}
	if len(names) == 1 {
		q.Key = names[0]
	}
	return q, nil
}
