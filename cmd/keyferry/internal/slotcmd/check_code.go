package slotcmd

import (
	"context"
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/spf13/cobra"
)

func slotTry(a *base.App) *cobra.Command {
	var all, again bool
	try := func(ctx context.Context, slot api.SlotRef) (slots.View, error) {
		q := api.TryCodeRequest{SlotRef: slot, Again: again}
		if refused, _ := isRefused(ctx, a, slot.Slot); refused && !again { // if that is not known, the node says why
			question := fmt.Sprintf("The token of slot %s refuses the stored authentication code. Another attempt can lock it if the code is wrong. "+
				"Try once more?", slot.Slot)
			if err := a.Agree(question, "--again"); err != nil {
				return slots.View{}, err
			}
			q.Again = true
		}
		return api.TryCode.Call(ctx, a.Client(), q)
	}

	c := &cobra.Command{
		Use:   "check-code [SLOT]",
		Short: "Check that a token accepts the stored authentication code",
		Long: `Check that a token accepts the authentication code that this node stores. The node logs in once, as
after a restart, so you find out before the next restart whether another program has changed the
code. While the slot is active, the node also does this automatically once a day.

A refused code is tried again only if you confirm it, because that can use up one of the token's
attempts. Do so if the token was locked, as a TPM can be after power cuts. If the code was changed,
give the node the current one with "keyferry slots mode SLOT generated"; the node then replaces it.
For a slot in stored mode, use "keyferry slots mode SLOT stored", which keeps the code.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			return forGenerated(c.Context(), a, args, all, try, "accepted by the token")
		},
	}

	c.Flags().BoolVar(&all, "all", false, allGeneratedUsage)
	c.Flags().BoolVar(&again, "again", false, "try a refused code once more without asking")
	return onTokens(a, c)
}
