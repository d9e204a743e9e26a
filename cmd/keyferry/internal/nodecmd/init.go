package nodecmd

import (
	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/backupcmd"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node"
	"github.com/spf13/cobra"
)

// InitCommand returns "keyferry init".
func InitCommand(a *base.App) *cobra.Command {
	var name string
	var offline bool
	var under certifiedFlags
	create := base.Call(a, api.InitCluster, func(*cobra.Command, []string) (api.InitClusterRequest, error) {
		id, err := under.read(a)
		return api.InitClusterRequest{Name: name, Offline: offline, NewIdentity: id}, err
	}, func(f node.Founded, row func(...any)) {
		row("Cluster", f.Cluster)
		row("WebConf", f.WebURL)
		row("TLS fingerprint", f.Fingerprint)
		row("Setup code", f.Code)
	})

	c := &cobra.Command{
		Use:   "init",
		Short: "Create a new cluster on this node",
		Long: `Create a new cluster, with this node as its first. The node's HSM gets the owner key of the cluster
and the identity key of the node. For an owner key that is offline from the start, give the file
that "keyferry identity sign" has written with --identity.

These keys are in a new token, "keyferry-admin". If only the HSM's own tools can create tokens,
create one there and name it with --admin-token. The command then asks for that token's
authentication code.

--offline declares the cluster an offline machine for a root CA: see "keyferry cluster settings".

The command prints a setup code for creating the first administrator in WebConf, and the fingerprint
that the browser should show. After an interruption, run the command again.

At a terminal, it first asks where the owner key is to be. Afterwards it offers to create the
recovery code ("keyferry backup code"), and to let the machine's TPM protect the stored
authentication codes ("keyferry protect tpm"). Without a terminal, it asks nothing.`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, args []string) error {
			if !offline && !c.Flags().Changed("identity") {
				if err := askOwnerPlace(c.Context(), a, name); err != nil {
					return err
				}
			}

			if err := create(c, args); err != nil {
				return err
			}

			hasCode, err := backupcmd.OfferRecoveryCode(c.Context(), a)
			if err != nil {
				return err
			}
			if err := offerTPM(c.Context(), a, hasCode); err != nil {
				return err
			}

			a.Note(`For the next steps, run "keyferry readiness".`)
			return nil
		},
	}
	c.Flags().StringVar(&name, "name", "keyferry", "`name` of the cluster")
	c.Flags().BoolVar(&offline, "offline", false, "declare the cluster an offline machine, which is switched off between ceremonies")
	under.add(c)
	return a.IfNotExists(c, func(c *cobra.Command, _ []string) (*base.Existing, error) {
		return existingCluster(c.Context(), a, name, under.ownerFile(), offline)
	})
}
