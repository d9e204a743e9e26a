package nodecmd

import (
	"context"
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/status/readiness"
	"github.com/spf13/cobra"
)

// JoinCommand returns "keyferry join".
func JoinCommand(a *base.App) *cobra.Command {
	var address, fingerprint string
	var rehearsal bool
	var under certifiedFlags
	join := base.Call(a, api.JoinCluster, func(*cobra.Command, []string) (q api.JoinClusterRequest, err error) {
		id, err := under.read(a)
		if err != nil {
			return q, err
		}
		i, err := askInvitation(a, address, fingerprint)
		return api.JoinClusterRequest{Address: i.Address, Fingerprint: i.Fingerprint, Code: i.Code, Rehearsal: rehearsal, NewIdentity: id}, err
	}, membershipTable)

	c := &cobra.Command{
		Use:   "join",
		Short: "Join a cluster with this new node",
		Long: `Join a cluster with this new node. First run "keyferry nodes invite" on a node of the cluster. It
prints the invitation that this command asks for. With --address and --fingerprint, this command
asks only for the invitation code, which is short enough to type.

If the owner key of the cluster is offline, give the file that "keyferry identity sign" has
written for this node with --identity.

The node protects its stored codes as the other nodes do: with its TPM, or at a terminal with a
passphrase that you choose. If it cannot, it joins nevertheless, and the command says why.

A node gets keys only in slots in which it has a token. So after joining, run "keyferry slots create
--all".`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return base.UsageError("other users can see arguments: run \"keyferry join\" without any, and paste the invitation when it asks")
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			if err := join(c, args); err != nil {
				return err
			}

			joined, _ := a.Result.(api.Membership)
			return offerPassphrase(c.Context(), a, joined.Protection)
		},
		PostRun: func(c *cobra.Command, _ []string) {
			NoteLackingSlots(c.Context(), a)
			noteNothingAllowed(c.Context(), a)
		},
	}
	c.Flags().StringVar(&address, "address", "", "`host:port` from the invitation")
	c.Flags().StringVar(&fingerprint, "fingerprint", "", "`SHA-256` fingerprint from the invitation")
	c.Flags().BoolVar(&rehearsal, "rehearsal", false, "join the rehearsal of a restore, which refuses nodes without this flag")
	c.MarkFlagsRequiredTogether("address", "fingerprint")
	under.add(c)
	return a.IfNotExists(c, func(c *cobra.Command, _ []string) (*base.Existing, error) {
		return existingJoin(c.Context(), a, address, under.ownerFile(), rehearsal)
	})
}

func membershipTable(m api.Membership, row func(...any)) {
	row("Cluster", m.Cluster)
	row("Node", m.Node)
	row("WebConf", m.WebConf)
	if m.Protection.Chosen == model.ByTPM && m.Protection.WhyNot == "" {
		row("Stored codes", "protected, as on the other nodes")
	}
	row("Browsers", "need the authority again to accept this node: "+exportAuthority)
}

// askInvitation asks for a whole invitation or, if flags have given the rest, for its code.
func askInvitation(a *base.App, address, fingerprint string) (node.Invitation, error) {
	if address+fingerprint != "" {
		code, err := a.ReadSecret("Invitation code")
		if whole, err := node.ParseInvitation(string(code)); err == nil {
			code = []byte(whole.Code)
		}
		return node.Invitation{Address: address, Fingerprint: fingerprint, Code: string(code)}, err
	}
	pasted, err := a.ReadSecret("Invitation")
	if err != nil {
		return node.Invitation{}, err
	}
	return parseInvitation(pasted)
}

func parseInvitation(pasted []byte) (node.Invitation, error) {
	i, err := node.ParseInvitation(string(pasted))
	if err != nil {
		return i, base.UsageError("%v. To enter only the invitation code, add --address and --fingerprint", err)
	}
	return i, nil
}

// isRestoring reports whether this node still lacks slots or keys of a lost cluster.
func isRestoring(ctx context.Context, a *base.App) bool {
	v, err := api.GetRestore.Call(ctx, a.Client(), api.None{})
	return err == nil && !v.Complete()
}

// NoteLackingSlots tells somebody whose node has joined what is left to do.
func NoteLackingSlots(ctx context.Context, a *base.App) {
	list, err := api.ListSlots.Call(ctx, a.Client(), api.None{})
	switch lacking := base.LackingSlots(list); {
	case err != nil:
		a.Note(`A node gets keys only in its own slots. To create those that this one lacks, run "keyferry slots create --all".`)
	case len(lacking) > 0 && isRestoring(ctx, a):
		a.Note(`The cluster is being restored. If that restore includes this node, it gets its slots and keys automatically. ` +
			`Otherwise, run "keyferry cluster restore".`)
	case len(lacking) > 0:
		a.Note(fmt.Sprintf(`This node lacks %s, and gets no keys there: %s. To create them all, run "keyferry slots create --all".`,
			base.Count(len(lacking), "slot"), strings.Join(lacking, ", ")))
	}
}

// noteNothingAllowed tells somebody whose node has joined that it reaches none of the cluster's destinations and recipients.
func noteNothingAllowed(ctx context.Context, a *base.App) {
	destinations, err := api.ListDestinations.Call(ctx, a.Client(), api.None{})
	if err != nil || len(destinations.Allowed) > 0 {
		return
	}
	recipients, err := api.ListRecipients.Call(ctx, a.Client(), api.Page{})
	if err != nil {
		return
	}

	var addresses []string
	for _, d := range destinations.Added {
		addresses = append(addresses, d.Address)
	}
	for _, r := range recipients {
		addresses = append(addresses, r.Address)
	}

	if len(addresses) > 0 {
		a.Note(`This node may not reach the cluster's destinations for backups, or its recipients. To allow them, run "` +
			readiness.AllowCommand(addresses...) + `" as root.`)
	}
}
