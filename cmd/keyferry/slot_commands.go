package main

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/spf13/cobra"
)

func (a *app) slotsCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "slots",
		Short: "List slots; show, create, activate, deactivate and remove them",
		Args:  cobra.NoArgs,
		RunE: call(a, api.ListSlots, nil, func(list api.ListSlotsResponse, row func(...any)) {
			row("SLOT", "NODE", "MODE", "STATE", "SINCE", "")
			for _, s := range list.Slots {
				for _, name := range slices.Sorted(maps.Keys(s.Seats)) {
					seat := s.Seats[name]
					row(s.Label, name, tokenMode(seat), slotStateWord(seat.State), ago(seat.Since), tokenNote(seat))
				}
				if v, vacant := s.Vacancy(list.Node); vacant && len(s.Seats) == 0 {
					row(s.Label, "-", v.Mode, "no token", "-", "create it again after the restore")
				}
			}
			if len(list.Removed) > 0 {
				row()
				removedRows("REMOVED", list.Removed, row)
			}
		}),
	}
	c.AddCommand(a.slotShow(), a.slotCreate(), a.slotForget(), a.slotAdmit(), a.slotLevel(), a.slotUses(), a.slotIsolation(), a.slotWrappingKey(), a.slotAccess(), a.slotSync(),
		a.slotActivate(), a.slotContribute(), a.slotCustody(), a.slotCodes(), a.slotRotate(), a.slotTry(), a.slotRestoreCode(), a.slotRotation(), a.slotRemove())
	for _, verb := range []*cobra.Command{a.slotDeactivate(), a.slotChangeCode(), a.slotMode(), a.slotPrepare(), a.slotTest()} {
		c.AddCommand(a.onTokens(verb))
	}
	for _, verb := range c.Commands() {
		a.mindOtherNodes(verb)
	}
	return c
}

// storedMode is the name of the authentication mode that the API calls slots.Kept.
const storedMode = "stored"

// modeWord returns the name of an authentication mode for people, and modeValue that for the API.
func modeWord(mode string) string {
	if mode == slots.Kept {
		return storedMode
	}
	return mode
}

func modeValue(word string) string {
	if word == storedMode {
		return slots.Kept
	}
	return word
}

// slotStateWord returns the state of a token for people.
func slotStateWord(state cluster.SeatState) string {
	if state == cluster.Down {
		return "closed"
	}
	return string(state)
}

// showSlot prints what became of a slot.
func (a *app) showSlot(v slots.View, err error) error {
	return a.show(v, err, func(row func(...any)) { slotRows(v, row) })
}

func slotRows(v slots.View, row func(...any)) {
	row("Slot", v.Label)
	row("Node", v.Node)
	row("Token", v.Serial+" in module "+v.Module)
	row("Mode", modeWord(v.AuthMode()))
	row("State", strings.TrimSuffix(slotStateWord(v.State)+": "+v.Reason, ": "))
	if v.Custodians {
		row("Keys", fmt.Sprintf("none are sent to or from %s until the custodians have taken over this token, within an hour: keyferry slots contribute --as ACCOUNT", v.Node))
	} else if v.Waits {
		row("Keys", fmt.Sprintf("none are sent to or from %s until a security officer admits this token: keyferry slots admit %s %s", v.Node, v.Label, v.Node))
	}
}

func (a *app) slotActivate() *cobra.Command {
	var nodes string
	var tryAll bool
	c := &cobra.Command{
		Use:   "activate SLOT",
		Short: "Activate a manual slot with its authentication code",
		Long: `Activate a manual slot with its authentication code, on this node or with --node on others. The code
is sent to them encrypted, and tried on one closed token after the other, until one refuses it.
The command fails if one of the nodes is offline.

Slots that custodians share are activated with "keyferry slots contribute".`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			code, err := a.promptCurrentCode(c.Context(), "Authentication code", args[0])
			if err != nil {
				return err
			}
			if nodes != "" {
				return a.activate(c.Context(), api.ActivateSlotsRequest{Codes: []api.SlotCode{{Slot: args[0], Code: code}}, Nodes: nodeList(nodes), TryAll: tryAll})
			}
			return a.showSlot(api.ActivateSlot.Call(c.Context(), a.client(), api.CodeRequest{SlotRef: slotRef(args), Code: code}))
		},
	}
	c.Flags().StringVar(&nodes, "node", "", "`nodes` on which to activate it: all, or names separated by commas (default: this node)")
	c.Flags().BoolVar(&tryAll, "try-all", false, "with --node: continue after a token has refused the code; a wrong one uses up an attempt on each")
	return c
}

func (a *app) slotChangeCode() *cobra.Command {
	return &cobra.Command{
		Use:   "change-code SLOT",
		Short: "Change the authentication code of a manual slot (asks for the current one, then the new one)",
		Long: `Change the authentication code of a manual slot. Open sessions of applications may break, so plan a restart of
those that use the slot. The current code is tried once.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			if err := a.warnSharers(c.Context(), args[0]); err != nil {
				return err
			}
			old, err := a.secrets("Current authentication code")
			if err != nil {
				return err
			}
			code, err := a.newSecret("New authentication code")
			if err != nil {
				return err
			}
			return a.showSlot(api.ChangeCode.Call(c.Context(), a.client(), api.ChangeCodeRequest{SlotRef: slotRef(args), Old: old[0], New: code}))
		},
	}
}

// warnSharers says before a code is changed which other nodes have to be given the new one.
func (a *app) warnSharers(ctx context.Context, label string) error {
	list, err := api.ListSlots.Call(ctx, a.client(), api.None{})
	for _, v := range list.Here {
		if v.Label == label && len(v.Same.Items()) > 0 {
			fmt.Fprintf(a.err, "%s. The change closes the slot there, too. Activate it with the new authentication code: "+
				"\"keyferry slots activate %s --node %s\"\n",
				sameTokenOn(v.Same.Items()), label, strings.Join(v.Same.Items(), ","))
		}
	}
	return err
}

func (a *app) slotMode() *cobra.Command {
	var present bool
	c := &cobra.Command{
		Use:   "mode SLOT generated|manual|stored",
		Short: "Change who has the authentication code of a slot",
		Long: `Change who has the authentication code of a slot on this node.

  generated  the node creates the code and stores it encrypted. The slot becomes active automatically
             after a restart. Asks for the current code.
  manual     people have the code, and it is not stored. After a restart the slot stays closed
             until it is entered. Asks for the new code.
  stored     people have the code, and the node stores it encrypted, too. The slot becomes active
             automatically after a restart, and Keyferry never changes the code. Asks for the
             current code.

Open sessions of applications may break, and programs that use the current code can no longer
log in, so plan their restart.

If another program has changed the code of a generated slot, both modes ask for the current one.
"generated" replaces it at once.

For a shared slot, the custodians are asked to agree. If another program has changed the code of
its token, they can no longer activate it: --present-code asks for the current code instead, and no
custodian is needed.`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			mode := modeValue(args[1])
			switch mode { // before anybody types a code
			case cluster.Generated, cluster.Manual, slots.Kept:
			case cluster.Shared:
				return fmt.Errorf("to use shared mode, choose custodians: \"keyferry slots custodians %s --holders …\"", args[0])
			default:
				return usageError("the mode must be generated, manual or stored, not %q", args[1])
			}
			return a.changeMode(c.Context(), args[0], mode, present)
		},
	}
	c.Flags().BoolVar(&present, "present-code", false,
		"ask for the token's current authentication code; needed for a shared slot whose code another program has changed")
	return c
}

// changeMode changes who has the code of a slot. present says that its current code will be entered instead of asking custodians.
func (a *app) changeMode(ctx context.Context, label, mode string, present bool) error {
	if here, err := a.isShared(ctx, label); err != nil {
		return err
	} else if here && !present {
		return a.leaveShared(ctx, label, mode)
	}
	q := api.SetModeRequest{SlotRef: api.SlotRef{Slot: label}, Mode: mode}
	if err := a.askForMode(ctx, &q, present); err != nil {
		return err
	}
	return a.showSlot(api.SetMode.Call(ctx, a.client(), q))
}

// askForMode asks for the codes that a change to a mode takes, and adds them to the request.
func (a *app) askForMode(ctx context.Context, q *api.SetModeRequest, present bool) error {
	label, mode := q.Slot, q.Mode
	kept, err := a.isKept(ctx, label)
	switch {
	case err != nil:
		return err
	case kept && mode == cluster.Manual: // people have the code already
		return nil
	case mode != cluster.Manual:
		q.Old, err = a.promptCurrentCode(ctx, "Current authentication code", label)
		return err
	}
	if err := a.warnSharers(ctx, label); err != nil {
		return err
	}
	refused, err := a.isRefused(ctx, label)
	if err != nil {
		return err
	}
	if refused || present { // what the node has stored is not the current code
		old, err := a.secrets("Current authentication code")
		if err != nil {
			return err
		}
		q.Old = old[0]
	}
	q.New, err = a.newSecret("New authentication code")
	return err
}
