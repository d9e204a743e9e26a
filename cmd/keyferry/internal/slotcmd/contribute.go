package slotcmd

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/spf13/cobra"
)

func slotContribute(a *base.App) *cobra.Command {
	var as, nodes string
	var agree []string
	var q CardSourceFlags
	var desk bool
	c := q.AddFlags(&cobra.Command{
		Use:   "contribute --as ACCOUNT",
		Short: "Activate shared slots with your custodian passphrase or smart card",
		Long: `Activate shared slots, and approve new authentication codes, with the custodian passphrase of ACCOUNT.
Your shares go to all nodes that need them. The slots become active as soon as enough custodians have done this
within 15 minutes, on any node.

To use a smart card instead, add --reader for a reader of this machine, or --desk to get a request
for "keyferry card answer".

Changes that somebody has requested need your consent: name them with --agree. "keyferry
custodians needs" shows their ids.`,
		Args:    cobra.NoArgs,
		PreRunE: a.Requires(api.SetCustodianPassphrase.Operation), // passphrases are accepted only on the socket
		RunE: func(c *cobra.Command, _ []string) error {
			if as == "" {
				return base.UsageError("name your account with --as")
			}
			if q.here && desk {
				return base.UsageError("choose either --reader or --desk")
			}
			if q.here || desk {
				return contributeByCard(c.Context(), a, q, api.ShareRequest{Account: as, Nodes: nodeList(nodes), Requests: agree})
			}
			s, err := a.Secrets("Custodian passphrase")
			if err != nil {
				return err
			}
			return activate(c.Context(), a, api.ActivateSlotsRequest{Account: as, Passphrase: s[0], Nodes: nodeList(nodes), Requests: agree})
		},
	})
	c.Flags().BoolVar(&desk, "desk", false, "use a card in a reader of another machine")
	c.Flags().StringVar(&as, "as", "", "`account` of the custodian")
	c.Flags().StringVar(&nodes, "node", "all", "`nodes` on which to activate slots: all, or names separated by commas")
	c.Flags().StringSliceVar(&agree, "agree", nil, "`ids` of changes that you agree to")
	return c
}
