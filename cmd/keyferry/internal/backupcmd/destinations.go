package backupcmd

import (
	"context"
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/outbound"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

func backupDestinations(a *base.App) *cobra.Command {
	c := a.AddOutputFlag(&cobra.Command{
		Use:   "destinations",
		Short: "List the destinations for backups; create and remove them",
		Long: `List the destinations that were added for the cluster, and those in the configuration file of this
node. More in docs/guides/backups.md.`,
		Example: "  keyferry backup destinations",
		Args:    cobra.NoArgs,
		RunE:    func(c *cobra.Command, _ []string) error { return listDestinations(c.Context(), a) },
	})

	c.AddCommand(destinationCreate(a), a.AddOutputFlag(&cobra.Command{
		Use:     "remove NAME",
		Short:   "Remove a destination from all nodes; its files stay",
		Example: "  keyferry backup destinations remove nas",
		Args:    cobra.ExactArgs(1),
		RunE: base.Call(a, api.RemoveDestination, base.FromArgs(func(args []string) api.DestinationRef { return api.DestinationRef{Destination: args[0]} }),
			func(_ api.None, row func(...any)) {
				row("The destination is removed. Its files stay, and no longer count as backups.")
			}),
	}))

	return c
}

func listDestinations(ctx context.Context, a *base.App) error {
	v, err := api.ListDestinations.Call(ctx, a.Client(), api.None{})
	if err != nil {
		return err
	}

	status, err := api.GetBackupStatus.Call(ctx, a.Client(), api.None{})
	return a.Show(v, err, func(row func(...any)) {
		destinationsTable(v, row)
		overrideRows(v.Added, status.Nodes, row)
	})
}

// overrideRows names the nodes that store backups at another address than the one that was added, as their configuration files can make
// them do.
func overrideRows(added []model.Destination, nodes []backups.NodeView, row func(...any)) {
	for _, d := range added {
		for _, n := range nodes {
			for _, r := range n.Runs {
				if r.Target == d.Name && r.Address != "" && r.Address != acts.Line(d.Address) {
					row("")
					row(fmt.Sprintf("%s uses %s for %s instead. Check its configuration file.", n.Node, r.Address, d.Name))
				}
			}
		}
	}
}

func destinationsTable(v api.Destinations, row func(...any)) {
	if len(v.Added)+len(v.Fixed) == 0 {
		row(`Backups stay in the data directory. To store them elsewhere, run "keyferry backup destinations create".`)
		return
	}

	row("NAME", "ADDRESS", "SET BY")
	for _, d := range v.Added {
		row(d.Name, d.Address, words.ByWord(d.Saved.By))
	}

	for _, d := range v.Fixed {
		row(d.Name, d.Address, "the configuration file")
	}

	for _, d := range v.Added {
		if d.PublicKey != "" {
			row("")
			row("Public key of " + d.Name + ": " + d.PublicKey)
		}
	}
}

func destinationCreate(a *base.App) *cobra.Command {
	var shared base.OutboundFlags
	var region, hostKey string
	var keepKey bool
	request := func(c *cobra.Command, args []string) (q api.PutDestinationRequest, err error) {
		q.Destination = args[0]
		q.Address = args[1]
		q.Region = base.IfChanged(c, "region", region)
		q.HostKey = base.IfChanged(c, "host-key", hostKey)
		q.KeepSecrets = base.IfChanged(c, "keep-key", keepKey)
		if q.KeepSecrets != nil && (!shared.Replace || outbound.KindOf(q.Address) != outbound.SFTP) {
			return q, base.UsageError("--keep-key is only for an SFTP server, together with --replace")
		}

		q.Issuers, q.Version, err = shared.Read(c)
		return q, err
	}

	var before model.Destination
	c := a.AddOutputFlag(&cobra.Command{
		Use:   "create NAME ADDRESS",
		Short: "Add a destination for the backups of all nodes",
		Long: `Add a destination for all nodes. ADDRESS is a directory, https://host/bucket/prefix for an S3 store,
or sftp://user@host/directory. The directory or server must be in allowed_addresses in the
configuration file of each node.

For S3, the command asks for the ID of the access key and for its secret. For SFTP, it prints a
public key to authorize on the server.

With --replace, a destination keeps each setting that you leave out. An empty value takes a setting
away. The access key stays if you enter none, but another server needs it again. An SSH key stays,
unless a node was removed since it was created: then you get a new one to authorize.`,
		Example: `  keyferry backup destinations create nas /mnt/nas/keyferry
  keyferry backup destinations create s3 https://s3.eu-central-1.amazonaws.com/bucket/keyferry
  keyferry backup destinations create vault sftp://backup@vault.example.com/~/keyferry --host-key "ssh-ed25519 AAAA"`,
		Args: cobra.ExactArgs(2),
		RunE: base.Call(a, api.PutDestination, func(c *cobra.Command, args []string) (api.PutDestinationRequest, error) {
			q, err := request(c, args)
			if err != nil {
				return q, err
			}

			if shared.Replace {
				if before, _, err = findDestination(c.Context(), a, q.Destination); err != nil {
					return q, err
				}
			}
			if outbound.KindOf(q.Address) != outbound.S3 {
				return q, nil
			}

			if q.AccessKeyID, err = shared.Secret(a, "Access key ID"); err != nil {
				return q, err
			}
			q.SecretAccessKey, err = shared.Secret(a, "Secret access key")
			return q, err
		}, func(d model.Destination, row func(...any)) {
			if d.PublicKey != "" {
				row(authorizeWords(before, d))
				row(d.PublicKey)
			}
			row(fmt.Sprintf(`The destination %s is saved. Test it with "keyferry backup test %[1]s".`, d.Name))
		}),
	})

	c.Flags().StringVar(&region, "region", "", "`region` of the S3 store (default: the one in an address of AWS, or us-east-1)")
	c.Flags().StringVar(&hostKey, "host-key", "", "public `key` of the SFTP server, as ssh-keyscan prints it")
	c.Flags().BoolVar(&keepKey, "keep-key", false, "with --replace: keep the SSH key that the SFTP server has authorized (default: unless a removed node may know it)")
	shared.AddFlags(c)
	return a.IfNotExists(c, func(c *cobra.Command, args []string) (*base.Existing, error) {
		q, err := request(c, args)
		if err != nil {
			return nil, err
		}
		return existingDestination(c.Context(), a, q)
	})
}

// authorizeWords says what to do with the public key of a destination that was saved. before is zero for a new one.
func authorizeWords(before, d model.Destination) string {
	switch before.PublicKey {
	case "":
		return "Add this line to ~/.ssh/authorized_keys of the user on the server:"
	case d.PublicKey:
		return "The SSH key stays. ~/.ssh/authorized_keys of the user on the server must have this line:"
	}
	return "The SSH key is new. Backups there fail until you put this line into ~/.ssh/authorized_keys of the user on the server:"
}
