package keycmd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/spf13/cobra"
)

// showChoices has the values of --show.
var showChoices = []string{"gaps", "alone", "stuck", "accepted", "certificates-differ", "present", "incomplete", "missing", "differs", "not-extractable",
	"slot-closed", "removed", "left-out", "unknown", showVanished, showDestroyed}

func keysList(a *base.App) *cobra.Command {
	var gaps, why, certificates bool
	var slot, show, on, text string
	c := &cobra.Command{
		Use:   "list [SLOT]",
		Short: "List keys and the nodes that hold them, or the vanished or destroyed keys",
		Long: `Show which node holds which key. --show selects keys by state, with --node on that node only:

  gaps                 missing or incomplete on some nodes; accepted keys follow in a table of their own
  alone                only on one node, and lost with it
  stuck                cannot be copied to nodes that lack them
  accepted             stay where they are, as somebody has accepted
  certificates-differ  with different certificates on some nodes
  vanished             their last copy is gone without a decision: restore them, or confirm their loss
  destroyed            destroyed or being destroyed, with the progress on each node
  present, incomplete, missing, differs, not-extractable, slot-closed, removed, left-out, unknown

--why adds the reason for each gap, what to do, and since when it exists.

Certificates that belong to no key are listed after the keys. --certificates lists only those,
also as JSON.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if gaps && show != "" && show != "gaps" {
				return base.UsageError("--gaps and --show cannot be combined: --gaps means --show gaps")
			}
			switch {
			case gaps:
				show = "gaps"
			case show == "slot-closed":
				show = "slot-down" // its name in the API
			case show == showVanished || show == showDestroyed:
				return listAbsent(a, c, show, slot)
			case show != "" && show != "slot-down" && !slices.Contains(showChoices, show): // the node knows only some of the choices
				return &api.Error{Code: api.Invalid,
					Message: fmt.Sprintf("the list of keys cannot show %q: choose one of %s", show, strings.Join(showChoices, ", "))}
			}
			filtered := show+on+text != ""
			if certificates && filtered {
				return base.UsageError("--certificates can be combined only with --slot and --why: the other flags select keys")
			}
			if certificates {
				list, err := listKeyless(c.Context(), a, slot)
				return a.Show(list, err, func(row func(...any)) { keylessTable(list, why, row) })
			}
			return showCoverage(c.Context(), a, api.ListKeysRequest{Slot: slot, Show: show, Node: on, Text: text}, why)
		},
	}
	c.Flags().BoolVar(&gaps, "gaps", false, "only keys that are not on every node")
	c.Flags().StringVar(&slot, "slot", "", "only keys of the slot with this `label`")
	c.Flags().StringVar(&show, "show", "", "only keys in this `state`")
	base.SetChoices(c, "show", showChoices...)
	c.Flags().StringVar(&on, "node", "", "only keys on this `node`, or with --show in that state there")
	c.Flags().StringVar(&text, "text", "", "only keys with this `text` in their label or ID, or at the start of their fingerprint")
	c.Flags().BoolVar(&certificates, "certificates", false, "only certificates that belong to no key")
	c.Flags().BoolVar(&why, "why", false, "show why a key is not on a node, and what to do")
	return c
}

// showCoverage prints the keys that q selects, and the tables that follow them. why adds the reason for each gap.
func showCoverage(ctx context.Context, a *base.App, q api.ListKeysRequest, why bool) error {
	list, err := api.ListKeys.Call(ctx, a.Client(), q)
	return a.Show(list, err, func(row func(...any)) {
		coverageTable(list, slotsOnDemand(ctx, a), row)
		sameTable(list, row)
		deletedTable(list, row)
		if why {
			reasonTable(list, row)
		}
		if q.Show == "gaps" {
			acceptedGaps(ctx, a, api.ListKeysRequest{Slot: q.Slot, Text: q.Text}, q.Node, row)
		}
		if q.Show+q.Node+q.Text == "" {
			addKeyless(ctx, a, q.Slot, why, row)
		}
	})
}

// acceptedGaps names the keys that are no gaps only because somebody has accepted that they stay where they are. node may be empty.
func acceptedGaps(ctx context.Context, a *base.App, q api.ListKeysRequest, node string, row func(...any)) {
	q.Show = "accepted"
	list, err := api.ListKeys.Call(ctx, a.Client(), q)
	if err != nil {
		a.Note("Warning: it is not known whether accepted keys are missing too: " + err.Error())
	}

	list = slices.DeleteFunc(list, func(k coverage.KeyCoverage) bool { return !k.AcceptedGap(node) })
	if len(list) > 0 {
		row("")
		row("Also missing, but accepted as staying where they are:")
		coverageTable(list, slotsOnDemand(ctx, a), row)
	}
}

// sameTable says which nodes see the same token, slot by slot.
func sameTable(list []coverage.KeyCoverage, row func(...any)) {
	said := map[string]bool{}
	for _, k := range list {
		for _, nodes := range k.Same {
			text := "slot " + k.Slot + ": " + k.TokenWords(nodes)
			if len(said) == 0 {
				row("")
			}
			if !said[text] {
				row(text)
			}
			said[text] = true
		}
	}
}

// deletedTable lists the objects that were deleted on single nodes.
func deletedTable(list []coverage.KeyCoverage, row func(...any)) {
	if slices.ContainsFunc(list, func(k coverage.KeyCoverage) bool { return len(k.Deleted) > 0 }) {
		row("")
	}
	for _, k := range list {
		for _, n := range slices.Sorted(maps.Keys(k.Deleted)) {
			row("key " + cmp.Or(k.Key.Label, k.Key.ID) + ": " + k.DeletedWords(n))
		}
	}
}

// reasonTable says of each gap why it is there, since when, and what to do.
func reasonTable(list []coverage.KeyCoverage, row func(...any)) {
	row("")
	row("KEY", "NODE", "SINCE", "WHY", base.IfEmpty("There are no gaps to explain."))
	for _, k := range list {
		for _, n := range slices.Sorted(maps.Keys(k.Reasons)) {
			row(cmp.Or(k.Key.Label, k.Key.ID), n, base.Ago(k.Lacking[n]), k.Reasons[n])
		}
	}
}

func coverageTable(list []coverage.KeyCoverage, slots slotList, row func(...any)) {
	var nodes []string
	for _, k := range list {
		for n := range k.Nodes {
			if !slices.Contains(nodes, n) {
				nodes = append(nodes, n)
			}
		}
	}
	slices.Sort(nodes)
	head := []any{"SLOT", "KEY", "TYPE", "FINGERPRINT"}
	for _, n := range nodes {
		head = append(head, n)
	}
	row(append(head, base.IfEmpty("No keys were found."))...)
	for _, k := range list {
		cells := []any{k.Slot, cmp.Or(k.Key.Label, k.Key.ID), k.Key.Type, fmt.Sprintf("%.16s", k.Key.Fingerprint)}
		for _, n := range nodes {
			cells = append(cells, slots.presence(&k, n))
		}
		row(cells...)
	}
}
