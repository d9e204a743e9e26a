package slotcmd

import (
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func slotAdmit(a *base.App) *cobra.Command {
	var name string
	c := &cobra.Command{
		Use:   "admit SLOT NODE",
		Short: "Admit a node's token to a slot whose authentication code people have",
		Long: `Admit a node's token to a slot. Anyone who has the authentication code of a token can use all its keys. So some
new tokens neither get nor send keys until a security officer admits them. That applies if people have
the code of the new token or of another token of the slot, or if the new token was in the HSM before it
was added. It can also apply if the slot is limited to certain accounts. A token that a security officer
creates is usually admitted at once. See docs/reference/slots.md.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			seat, err := api.AdmitToken.Call(c.Context(), a.Client(), api.AdmitTokenRequest{SlotRef: base.SlotRef(args), Node: name})
			return a.Show(seat, err, func(row func(...any)) {
				row("Slot", fmt.Sprintf("%s is admitted to %s", name, args[0]))
				row("Token", seat.Serial+" in module "+seat.Module)
				row("Mode", base.ModeWord(seat.Mode))
			})
		},
	}

	c.Flags().StringVar(&name, "node", "", "`name` of the node")
	c.MarkFlagRequired("node")
	return c
}
