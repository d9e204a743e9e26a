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
	var q api.PutDestinationRequest
	var shared base.OutboundFlags
	c := a.AddOutputFlag(&cobra.Command{
		Use:   "create NAME ADDRESS",
		Short: "Add a destination for the backups of all nodes",
		Long: `Add a destination for all nodes. ADDRESS is a directory, https://host/bucket/prefix for an S3 store,
or sftp://user@host/directory. The directory or server must be in allowed_addresses in the
configuration file of each node.

For S3, the command asks for the ID of the access key and for its secret. For SFTP, it prints a
public key to authorize on the server. --replace creates a new SSH key, which you must authorize
again, unless you add --keep-key.`,
		Example: `  keyferry backup destinations create nas /mnt/nas/keyferry
  keyferry backup destinations create s3 https://s3.eu-central-1.amazonaws.com/bucket/keyferry
  keyferry backup destinations create vault sftp://backup@vault.example.com/~/keyferry --host-key "ssh-ed25519 AAAA"`,
		Args: cobra.ExactArgs(2),
		RunE: base.Call(a, api.PutDestination, func(c *cobra.Command, args []string) (_ api.PutDestinationRequest, err error) {
			q.Destination = args[0]
			q.Address = args[1]
			if outbound.KindOf(q.Address) == outbound.SFTP && q.HostKey == "" {
				return q, base.UsageError(`an SFTP server needs --host-key with its public key, such as "ssh-ed25519 AAAA…". ` +
					`It is in /etc/ssh/ssh_host_ed25519_key.pub on the server`)
			}
			if q.KeepSecrets && (!shared.Replace || outbound.KindOf(q.Address) != outbound.SFTP) {
				return q, base.UsageError("--keep-key is only for an SFTP server, together with --replace")
			}
			if q.Issuers, q.Version, err = shared.Read(c); err != nil {
				return q, err
			}

			s3 := outbound.KindOf(q.Address) == outbound.S3
			if err := a.SecretLine(s3, "Access key ID", &q.AccessKeyID); err != nil {
				return q, err
			}
			err = a.SecretLine(s3, "Secret access key", &q.SecretAccessKey)
			return q, err
		}, func(d model.Destination, row func(...any)) {
			if d.PublicKey != "" {
				switch {
				case q.KeepSecrets: // a node that lacks the key has created another
					row("Check that ~/.ssh/authorized_keys of the user on the server has this line:")
				case shared.Replace:
					row("The SSH key is new. Backups there fail until you put this line into ~/.ssh/authorized_keys of the user on the server:")
				default:
					row("Add this line to ~/.ssh/authorized_keys of the user on the server:")
				}
				row(d.PublicKey)
			}
			row(fmt.Sprintf(`The destination %s is saved. Test it with "keyferry backup test %[1]s".`, d.Name))
		}),
	})

	c.Flags().StringVar(&q.Region, "region", "", "`region` of the S3 store (default: the one in an address of AWS, or us-east-1)")
	c.Flags().StringVar(&q.HostKey, "host-key", "", "public `key` of the SFTP server, as ssh-keyscan prints it")
	c.Flags().BoolVar(&q.KeepSecrets, "keep-key", false, "with --replace: keep the SSH key that the SFTP server has authorized")
	shared.AddFlags(c)
	return a.IfNotExists(c, func(c *cobra.Command, args []string) (*base.Existing, error) {
		return existingDestination(a, c, args, q.DestinationSettings, &shared)
	})
}
