package nodecmd

import (
	"cmp"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node"
	"github.com/spf13/cobra"
)

func identRenew(a *base.App, f *identFlags) *cobra.Command {
	var file string
	var newKey bool
	c := &cobra.Command{
		Use:   "renew",
		Short: "Renew the identity certificate of this node, or replace its identity key",
		Long: `Renew the identity certificate of this node. The key stays the same, so packages, receipts and trust
stay valid. --new-key also replaces the key: the old key is then destroyed, but what it has signed
stays valid.

If the owner key is offline, "keyferry identity store-identity" renews all nodes together. For a new
key, have the file from "keyferry identity gen-csr --new-key" signed, and give the answer with
--identity.`,
		Args: cobra.NoArgs,
		RunE: base.Call(a, api.RenewIdentity, func(*cobra.Command, []string) (q api.RenewIdentityRequest, err error) {
			if q.NewKey = newKey; newKey {
				if err := a.Confirm(f.yes, "This node gets a new identity key, and the current one is destroyed."); err != nil {
					return q, err
				}
			}
			q.Identity, err = chainText(file)
			return q, err
		}, identitiesTable),
	}
	c.Flags().StringVar(&file, "identity", "", "`file` with the new certificate, if the owner key is not on a node")
	c.Flags().BoolVar(&newKey, "new-key", false, "also replace the identity key")
	a.OnNodes(c)
	c.MarkFlagsMutuallyExclusive("node", "identity")
	c.MarkFlagsMutuallyExclusive("node", "new-key")
	return c
}

func identitiesTable(ids node.Identities, row func(...any)) {
	row("NODE", "CERTIFICATE", "UNTIL", "SHA-256")
	for _, n := range ids.Nodes {
		row(n.Node, n.Certificate.State, n.Certificate.NotAfter.UTC().Format("2006-01-02"), n.Certificate.Fingerprint)
	}
}

// newOwnerRows says what is left after "replace-owner". The nodes' certificates are mostly still those of the previous owner.
func newOwnerRows(ids node.Identities, offline bool, row func(...any)) {
	owner := cmp.Or(ids.Next, &ids.Owner)
	row("New owner", owner.Subject)
	row("SHA-256", owner.Fingerprint)

	if offline {
		row("Next", `create the requests with "keyferry identity gen-csr --file FILE", and have the new owner sign them`)
	} else {
		row("Next", `the nodes get their certificates automatically; "keyferry identity list" names those that have none yet`)
	}
	row("", "give programs the new owner.pem, and browsers the new authority: "+exportAuthority)
	row("", `if the cluster has a recovery code, automatic backups wait until you enter it: "keyferry backup code --again"`)
}

func identReplaceOwner(a *base.App, f *identFlags) *cobra.Command {
	var file string
	c := &cobra.Command{
		Use:   "replace-owner",
		Short: "Replace the owner key of the cluster",
		Long: `Replace the owner key of the running cluster by a new one on this node, or with --owner by one
that is not on a node.

A new owner key on a node certifies all nodes automatically. To take the owner key offline, you do
not need this command: see "keyferry identity gen-csr".

Both owners are valid until the last node is certified. Until then no node can join, and no identity
key can be replaced. You cannot cancel, but you can run the command again for another owner. The
replacement waits for every node, so remove those that will never be back. The old owner key is
destroyed if it is on a node. Give programs the new owner.pem, and browsers the new authority.

If the cluster has a recovery code, enter it with "keyferry backup code --again" once the last node
is certified. Automatic backups wait for that, because the code must vouch for the new owner.`,
		Args: cobra.NoArgs,
		RunE: base.Call(a, api.ReplaceOwner, func(*cobra.Command, []string) (q api.ReplaceOwnerRequest, err error) {
			if q.Owner, err = chainText(file); err != nil {
				return q, err
			}
			return q, a.Confirm(f.yes, "The owner of the cluster will be replaced, and all nodes get new certificates. This cannot be cancelled.")
		}, func(ids node.Identities, row func(...any)) { newOwnerRows(ids, file != "", row) }),
	}
	c.Flags().StringVar(&file, "owner", "", "`file` with the certificate of the new owner, if its key is not on a node")
	return c
}
