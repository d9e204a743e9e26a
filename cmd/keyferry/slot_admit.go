package main

import (
	"fmt"

	"github.com/keyferry/keyferry/internal/api"
	"github.com/spf13/cobra"
)

func (a *app) slotAdmit() *cobra.Command {
	var name string
	c := &cobra.Command{
		Use:   "admit LABEL --node NODE",
		Short: "Admit a node's token to a slot whose code people have",
		Long: `Admit a node's token to a slot. Anyone who has the code of a token can use all its keys. So a
new token in a slot whose code people have on other nodes gets and sends no keys until a
security officer admits it.`,
		Args: cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			seat, err := api.AdmitToken.Call(c.Context(), a.client(), api.AdmitTokenRequest{SlotRef: slotRef(args), Node: name})
			return a.show(seat, err, func(row func(...any)) {
				row("Slot", fmt.Sprintf("%s is admitted to %s", name, args[0]))
				row("Token", seat.Serial+" in module "+seat.Module)
				row("Mode", seat.Mode)
			})
		},
	}
	c.Flags().StringVar(&name, "node", "", "`name` of the node")
	c.MarkFlagRequired("node")
	return a.dataFlag(c)
}
