package slotcmd

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/clientcmd"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/status/figures"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

// SlotOutput is the JSON of "keyferry slots show".
type SlotOutput struct {
	model.Slot
	Keys     coverage.Summary          `json:"keys"`
	Programs []clientcmd.ListedProgram `json:"programs"`
}

func slotShow(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "show SLOT",
		Short: "Show a slot: its keys, its programs, its settings, and its token on each node",
		Args:  cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			ctx := c.Context()
			label := args[0]
			list, err := api.ListSlots.Call(ctx, a.Client(), api.None{})
			if err != nil {
				return err
			}

			i := slices.IndexFunc(list.Slots, func(s model.Slot) bool { return s.Label == label })
			if i < 0 {
				return base.NotListed(c, "slot", label)
			}

			s, errStatus := a.MemberStatus(ctx)
			keys, errKeys := api.ListKeys.Call(ctx, a.Client(), api.ListKeysRequest{Slot: label})
			purposes, errPurposes := api.GetSlotUses.Call(ctx, a.Client(), base.SlotRef(args))

			programs, errPrograms := clientcmd.ListPrograms(ctx, a, label)
			v := SlotOutput{list.Slots[i], coverage.Summarize(keys), programs}
			return a.Show(v, cmp.Or(errStatus, errKeys, errPurposes, errPrograms), func(row func(...any)) {
				row("Slot", label)
				row("Keys", slotKeysText(a.Overview(ctx), label, len(keys)))
				for _, t := range list.Here {
					if t.Label == label && t.Unsupported > 0 {
						row("Not supported", base.Count(t.Unsupported, "object")+" on "+t.Node+", which Keyferry neither copies nor backs up")
					}
				}

				row("Programs", cmp.Or(strings.Join(base.Each(programs, func(p clientcmd.ListedProgram) string { return p.Name + " (" + p.Kind + ")" }), ", "), "none"))
				row("Synchronization", syncWord(v.Sync.Mode))
				row("Allowed purposes", cmp.Or(strings.Join(purposes.Uses, ", "), "none"))
				row("Accounts", cmp.Or(strings.Join(purposes.Selected, ", "), purposes.Accounts))
				row("Isolated", base.YesNo(v.Isolated))
				row("Key domain", base.YesNo(v.Domain.ID != ""))
				row()
				tokenRows(v.Slot, s.Nodes, row)
				if warning := words.OldCopyWarning(words.UnmarkedTokens(v.Slot)...); warning != "" {
					row()
					base.PrintParagraph("", warning, row)
				}
			})
		},
	}
}

// slotKeysText returns the figure of a slot's keys, or only their number if the node does not give it.
func slotKeysText(overview *figures.Lines, label string, keys int) string {
	if overview != nil {
		for _, s := range overview.BySlot {
			if s.Slot == label {
				return s.Keys.Text
			}
		}
	}
	return base.Count(keys, "key")
}

func tokenRows(slot model.Slot, nodes []api.NodeStatus, row func(...any)) {
	row("NODE", "STATE", "MODE", "MODULE", "TOKEN", "LEVEL", "")
	for _, n := range nodes {
		t, has := slot.Seats[n.Name]
		if !has {
			row(n.Name, "no token", "-", "-", "-", "-", "")
			continue
		}
		row(n.Name, base.TokenState(t, n.Answers), base.TokenMode(t), t.Module, t.Serial, base.OrDash(strings.TrimPrefix(strconv.Itoa(t.Level), "0")), tokenNote(t))
	}
}

func tokenNote(t model.Seat) string {
	if t.Waits {
		return strings.TrimPrefix(t.Reason+"; not admitted yet", "; ")
	}
	return t.Reason
}
