package slotcmd

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/spf13/cobra"
)

// SlotsCommand returns "keyferry slots". The table of commands adds the verbs of other features.
func SlotsCommand(a *base.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "slots",
		Short: "List slots; show, create, activate, deactivate and remove them",
		Args:  cobra.NoArgs,
		RunE:  listSlots(a),
	}
	c.AddCommand(slotList(a),
		slotShow(a), slotCreate(a), slotForget(a), slotAdmit(a), slotLevel(a), slotUses(a), slotIsolation(a), slotWrappingKey(a), slotSync(a),
		slotActivate(a), slotContribute(a), slotCustody(a), slotCodes(a), slotRotate(a), slotTry(a), slotRestoreCode(a), slotRemove(a))
	for _, verb := range []*cobra.Command{slotDeactivate(a), slotChangeCode(a), slotMode(a), slotPrepare(a), slotTest(a)} {
		c.AddCommand(onTokens(a, verb))
	}
	for _, verb := range c.Commands() {
		mindOtherNodes(a, verb)
	}
	return c
}

func slotList(a *base.App) *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List slots",
		Long: `List the slots of the cluster, with the mode and state of their token on each node.

If a node does not answer, the table shows "node offline" as the state of its tokens. In JSON, these
tokens have the state "unknown", and the field last_states has what their node reported last.`,
		Args: cobra.NoArgs,
		RunE: listSlots(a),
	}
}

func listSlots(a *base.App) base.RunFunc {
	return func(c *cobra.Command, args []string) error {
		return base.Call(a, api.ListSlots, nil, func(list api.ListSlotsResponse, row func(...any)) {
			status, err := a.MemberStatus(c.Context())
			if err != nil {
				slotTable(list, nil, row)
				row()
				row("These states were reported last. It is not known which nodes are online: " + err.Error())
				return
			}
			slotTable(list, status.Nodes, row)
		})(c, args)
	}
}

// slotTable lists the tokens of all slots. What an offline node reported last may no longer hold, so it is left out.
func slotTable(list api.ListSlotsResponse, nodes []api.NodeStatus, row func(...any)) {
	offline := map[string]bool{}
	for _, n := range nodes {
		offline[n.Name] = !n.Answers
	}

	row("SLOT", "NODE", "MODE", "STATE", "SINCE", "", base.IfEmpty("No slots were found."))
	for _, s := range list.Slots {
		for _, name := range slices.Sorted(maps.Keys(s.Seats)) {
			seat := s.Seats[name]
			since := "-"
			if !offline[name] {
				since = base.Ago(stateSince(seat))
			}
			row(s.Label, name, base.TokenMode(seat), base.TokenState(seat, !offline[name]), since, tokenNote(seat))
		}
		if v, vacant := s.Vacancy(list.Node); vacant && len(s.Seats) == 0 {
			row(s.Label, "-", v.Mode, "no token", "-", "create it again after the restore")
		}
	}

	if len(list.Removed) > 0 {
		row()
		removedRows("REMOVED", list.Removed, row)
	}
}

// showSlot prints what became of a slot.
func showSlot(a *base.App, v slots.View, err error) error {
	return a.Show(v, err, func(row func(...any)) { slotRows(v, row) })
}

// showCode is showSlot for a command that has done something with the slot's authentication code.
func showCode(a *base.App, v slots.View, err error, done string) error {
	return a.Show(v, err, func(row func(...any)) {
		slotRows(v, row)
		row("Code", done)
	})
}

func slotRows(v slots.View, row func(...any)) {
	row("Slot", v.Label)
	row("Node", v.Node)
	row("Token", v.Serial+" in module "+v.Module)
	row("Mode", base.ModeWord(v.AuthMode()))
	row("State", strings.TrimSuffix(base.SlotStateWord(v.State)+": "+v.Reason, ": "))
	if v.Custodians {
		row("Keys",
			fmt.Sprintf("none are sent to or from %s until the custodians have taken over this token, within an hour: keyferry slots contribute --as ACCOUNT", v.Node))
	} else if v.Waits {
		row("Keys", fmt.Sprintf("none are sent to or from %s until a security officer admits this token: keyferry slots admit %s %s", v.Node, v.Label, v.Node))
	}
}

// stateSince returns when a token entered its state. After a power cut, the cluster may never have seen it closed, so the last
// activation counts.
func stateSince(seat model.Seat) time.Time {
	if seat.State == model.Active && seat.Opened.After(seat.Since) {
		return seat.Opened
	}
	return seat.Since
}
