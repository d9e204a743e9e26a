package slotcmd

import (
	"context"
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/spf13/cobra"
)

// modeValue returns the name of an authentication mode for the API.
func modeValue(word string) string {
	if word == base.StoredMode {
		return slots.Kept
	}
	return word
}

func slotMode(a *base.App) *cobra.Command {
	var present, domain bool
	c := &cobra.Command{
		Use:   "mode SLOT generated|manual|stored",
		Short: "Change who has the authentication code of a slot",
		Long: `Change who has the authentication code of a slot on this node.

  generated  the node creates the code and stores it encrypted. The slot becomes active automatically
             after a restart. Asks for the current code.
  manual     people have the code, and it is not stored. After a restart the slot stays closed
             until it is entered. Asks for a new code, unless the slot is in stored mode.
  stored     people have the code, and the node stores it encrypted, too. The slot becomes active
             automatically after a restart, and Keyferry never changes the code. Asks for the
             current code. A generated or shared slot must change to manual mode first.

A change between manual and stored mode keeps the code. Every other change replaces it: programs that use
the old code can no longer log in, and open sessions of applications may break, so plan their restart.

A generated slot that allows CA keys needs a key domain or non-extractable keys before it changes to manual
mode, because people could otherwise take those keys. To change it anyway, add --domain=false.

If the token of a generated slot refuses the stored code, because another program has changed it, both
"generated" and "manual" ask for the token's current code, and then replace it.

A shared slot changes its mode only once enough custodians have agreed. If another program has changed the
code of its token, the custodians can no longer activate the slot. Then add --present-code, which asks for
the token's current code, and needs no custodian.`,
		Args: cobra.ExactArgs(2),
		RunE: func(c *cobra.Command, args []string) error {
			mode := modeValue(args[1])
			switch mode { // before anybody types a code
			case model.Generated, model.Manual, slots.Kept:
			case model.Shared:
				return fmt.Errorf("to use shared mode, choose custodians: \"keyferry slots custodians %s --holders …\"", args[0])
			default:
				return base.UsageError("the mode must be generated, manual or stored, not %q", args[1])
			}

			q := api.SetModeRequest{SlotRef: base.SlotRef(args), Mode: mode}
			if !domain {
				q.WithDomain = &domain
			}
			return changeMode(c.Context(), a, q, present)
		},
	}
	c.Flags().BoolVar(&present, "present-code", false,
		"ask for the token's current authentication code; needed for a shared slot whose code another program has changed")
	c.Flags().BoolVar(&domain, "domain", true, "require a key domain if the authentication code could take CA keys")
	return c
}

// changeMode changes who has the code of a slot. present says that its current code will be entered instead of asking custodians.
func changeMode(ctx context.Context, a *base.App, q api.SetModeRequest, present bool) error {
	if here, err := isShared(ctx, a, q.Slot); err != nil {
		return err
	} else if here && !present {
		return leaveShared(ctx, a, q.Slot, q.Mode)
	}

	if err := askForMode(ctx, a, &q, present); err != nil {
		return err
	}
	view, err := api.SetMode.Call(ctx, a.Client(), q)
	return showSlot(a, view, err)
}

// askForMode asks for the codes that a change to a mode takes, and adds them to the request.
func askForMode(ctx context.Context, a *base.App, q *api.SetModeRequest, present bool) error {
	label, mode := q.Slot, q.Mode
	kept, err := isKept(ctx, a, label)
	switch {
	case err != nil:
		return err
	case kept && mode == model.Manual: // people have the code already
		return nil
	case mode != model.Manual:
		q.Old, err = promptCurrentCode(ctx, a, "Current authentication code", label)
		return err
	}
	refused, err := isRefused(ctx, a, label)
	if err != nil {
		return err
	}
	if refused || present { // what the node has stored is not the current code
		old, err := a.Secrets("Current authentication code")
		if err != nil {
			return err
		}
		q.Old = old[0]
	}
	q.New, err = a.NewSecret("New authentication code")
	return err
}
