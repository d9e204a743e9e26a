package backupcmd

import (
	"fmt"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/outbound"
	"github.com/spf13/cobra"
)

// destinationFlags holds the flags of "backup destinations create".
type destinationFlags struct {
	shared          base.OutboundFlags
	region, hostKey string
	keepKey         bool
}

func destinationCreate(a *base.App) *cobra.Command {
	var f destinationFlags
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
			q, err := f.request(c, args)
			if err != nil {
				return q, err
			}

			if f.shared.Replace {
				if before, _, err = findDestination(c.Context(), a, q.Destination); err != nil {
					return q, err
				}
			}

			err = f.askAccessKey(a, &q)
			return q, err
		}, func(d model.Destination, row func(...any)) {
			if d.PublicKey != "" {
				row(authorizeWords(before, d))
				row(d.PublicKey)
			}
			row(fmt.Sprintf(`The destination %s is saved. Test it with "keyferry backup test %[1]s".`, d.Name))
		}),
	})

	c.Flags().StringVar(&f.region, "region", "", "`region` of the S3 store (default: the one in an address of AWS, or us-east-1)")
	c.Flags().StringVar(&f.hostKey, "host-key", "", "public `key` of the SFTP server, as ssh-keyscan prints it")
	c.Flags().BoolVar(&f.keepKey, "keep-key", false, "with --replace: keep the SSH key that the SFTP server has authorized (default: unless a removed node may know it)")
	f.shared.AddFlags(c)
	return a.IfNotExists(c, func(c *cobra.Command, args []string) (*base.Existing, error) {
		q, err := f.request(c, args)
		if err != nil {
			return nil, err
		}
		return existingDestination(c.Context(), a, q)
	})
}

// request returns what the arguments and flags ask for, without secrets.
func (f *destinationFlags) request(c *cobra.Command, args []string) (q api.PutDestinationRequest, err error) {
	q.Destination = args[0]
	q.Address = args[1]
	q.Region = base.IfChanged(c, "region", f.region)
	q.HostKey = base.IfChanged(c, "host-key", f.hostKey)
	q.KeepSecrets = base.IfChanged(c, "keep-key", f.keepKey)
	if q.KeepSecrets != nil && (!f.shared.Replace || outbound.KindOf(q.Address) != outbound.SFTP) {
		return q, base.UsageError("--keep-key is only for an SFTP server, together with --replace")
	}

	q.Issuers, q.Version, err = f.shared.Read(c)
	return q, err
}

// askAccessKey adds the access key to a request for an S3 store.
func (f *destinationFlags) askAccessKey(a *base.App, q *api.PutDestinationRequest) (err error) {
	if outbound.KindOf(q.Address) != outbound.S3 {
		return nil
	}

	if q.AccessKeyID, err = f.shared.Secret(a, "Access key ID"); err != nil {
		return err
	}
	q.SecretAccessKey, err = f.shared.Secret(a, "Secret access key")
	return err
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
