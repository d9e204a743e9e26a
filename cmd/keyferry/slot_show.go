package main

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/spf13/cobra"
)

// slotOutput is the JSON of "keyferry slots show".
type slotOutput struct {
	cluster.Slot
	Keys     coverage.Summary `json:"keys"`
	Programs []listedProgram  `json:"programs"`
}

func (a *app) slotShow() *cobra.Command {
	return &cobra.Command{
		Use:   "show SLOT",
		Short: "Show a slot: its keys, its programs, its settings, and its token on each node",
		Args:  cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			ctx, label := c.Context(), args[0]
			list, err := api.ListSlots.Call(ctx, a.client(), api.None{})
			if err != nil {
				return err
			}
			i := slices.IndexFunc(list.Slots, func(s cluster.Slot) bool { return s.Label == label })
			if i < 0 {
				return notListed(c, "slot", label)
			}
			s, errStatus := a.memberStatus(ctx)
			keys, errKeys := api.ListKeys.Call(ctx, a.client(), api.ListKeysRequest{Slot: label})
			purposes, errPurposes := api.GetSlotUses.Call(ctx, a.client(), slotRef(args))
			programs, errPrograms := a.listPrograms(ctx, label)
			v := slotOutput{list.Slots[i], coverage.Summarize(keys), programs}
			return a.show(v, cmp.Or(errStatus, errKeys, errPurposes, errPrograms), func(row func(...any)) {
				row("Slot", label)
				row("Keys", keysText(v.Keys, keys))
				for _, t := range list.Here {
					if t.Label == label && t.Unsupported > 0 {
						row("Not supported", count(t.Unsupported, "object")+" on "+t.Node+", which Keyferry neither copies nor backs up")
					}
				}
				row("Programs", cmp.Or(strings.Join(each(programs, func(p listedProgram) string { return p.Name + " (" + p.Kind + ")" }), ", "), "none"))
				row("Synchronization", syncWord(v.Sync.Mode))
				row("Allowed purposes", cmp.Or(strings.Join(purposes.Uses, ", "), "none"))
				row("Accounts", cmp.Or(strings.Join(purposes.Selected, ", "), purposes.Accounts))
				row("Isolated", yesNo(v.Isolated))
				row("Key domain", yesNo(v.Domain.ID != ""))
				row()
				tokenRows(v.Slot, s.Nodes, row)
			})
		},
	}
}

func tokenRows(slot cluster.Slot, nodes []api.NodeStatus, row func(...any)) {
	row("NODE", "STATE", "MODE", "MODULE", "TOKEN", "LEVEL", "")
	for _, n := range nodes {
		t, has := slot.Seats[n.Name]
		if !has {
			row(n.Name, "no token", "-", "-", "-", "-", "")
			continue
		}
		row(n.Name, tokenState(t, n.Answers), tokenMode(t), t.Module, t.Serial, orDash(strings.TrimPrefix(strconv.Itoa(t.Level), "0")), tokenNote(t))
	}
}

// tokenState returns the state of a token. What an offline node reported last may no longer hold.
func tokenState(t cluster.Seat, online bool) string {
	if !online {
		return "node offline"
	}
	return slotStateWord(t.State)
}

func tokenMode(t cluster.Seat) string { return modeWord(slots.SeatView(t).AuthMode()) }

func tokenNote(t cluster.Seat) string {
	if t.Waits {
		return strings.TrimPrefix(t.Reason+"; not admitted yet", "; ")
	}
	return t.Reason
}
