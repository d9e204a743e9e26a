package main

import (
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/peer/outbound"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/spf13/cobra"
)

func (a *app) backupDestinations() *cobra.Command {
	c := a.dataFlag(&cobra.Command{
		Use:   "destinations",
		Short: "List the destinations for backups; create and remove them",
		Long: `List the destinations that were added for the cluster, and those in the configuration file of this
node. More in docs/guides/backups.md.`,
		Example: "  keyferry backup destinations",
		Args:    cobra.NoArgs,
		RunE:    call(a, api.ListDestinations, nil, destinationsTable),
	})
	test := a.backupTest()
	test.Example = "  keyferry backup destinations test nas"
	c.AddCommand(a.destinationCreate(), test, a.dataFlag(&cobra.Command{
		Use:     "remove NAME",
		Short:   "Remove a destination from all nodes; its files stay",
		Example: "  keyferry backup destinations remove nas",
		Args:    cobra.ExactArgs(1),
		RunE: call(a, api.RemoveDestination, fromArgs(func(args []string) api.DestinationRef { return api.DestinationRef{Destination: args[0]} }),
			func(_ api.None, row func(...any)) {
				row("The destination is removed. Its files stay, and no longer count as backups.")
			}),
	}))
	return c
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

// outboundFlags are those that the creation of a destination and of a recipient share.
type outboundFlags struct {
	issuersFile string
	replace     bool
}

func (o *outboundFlags) add(c *cobra.Command) {
	c.Flags().StringVar(&o.issuersFile, "issuer-file", "", "`file` with the issuer of the server's certificate, if the nodes do not trust it")
	c.Flags().BoolVar(&o.replace, "replace", false, "replace all settings and secrets of the one with this name")
}

func (o *outboundFlags) read(c *cobra.Command) (issuers string, version *uint64, err error) {
	if !o.replace {
		version = new(uint64)
	}
	if !c.Flags().Changed("issuer-file") {
		return "", version, nil
	}
	if o.issuersFile == "" {
		return "", nil, usageError("--issuer-file is empty: name a file, or leave the flag out")
	}
	content, err := readSmall(o.issuersFile)
	if err == nil && strings.TrimSpace(string(content)) == "" {
		err = fmt.Errorf("%s is empty: --issuer-file needs the certificate of the server's issuer", o.issuersFile)
	}
	return string(identity.PEM(content)), version, err
}

// secretLine asks for a secret if it is wanted.
func (a *app) secretLine(wanted bool, prompt string, into *string) error {
	if !wanted {
		return nil
	}
	lines, err := a.secrets(prompt)
	if err == nil {
		*into = string(lines[0])
	}
	return err
}

func (a *app) destinationCreate() *cobra.Command {
	var q api.PutDestinationRequest
	var shared outboundFlags
	c := a.dataFlag(&cobra.Command{
		Use:   "create NAME ADDRESS",
		Short: "Add a destination for the backups of all nodes",
		Long: `Add a destination for all nodes. ADDRESS is a directory, https://host/bucket/prefix for an S3 store,
or sftp://user@host/directory. It must be in allowed_addresses in the configuration file of each node.

For S3, the command asks for the ID of the access key and for its secret. For SFTP, it prints a
public key to authorize on the server. --replace creates a new one, unless you add --keep-key.`,
		Example: `  keyferry backup destinations create nas /mnt/nas/keyferry
  keyferry backup destinations create s3 https://s3.eu-central-1.amazonaws.com/bucket/keyferry
  keyferry backup destinations create vault sftp://backup@vault.example.com/~/keyferry --host-key "ssh-ed25519 AAAA"`,
		Args: cobra.ExactArgs(2),
		RunE: call(a, api.PutDestination, func(c *cobra.Command, args []string) (_ api.PutDestinationRequest, err error) {
			q.Destination, q.Address = args[0], args[1]
			if outbound.KindOf(q.Address) == outbound.SFTP && q.HostKey == "" {
				return q, usageError(`an SFTP server needs --host-key with its public key, such as "ssh-ed25519 AAAA…". ` +
					`It is in /etc/ssh/ssh_host_ed25519_key.pub on the server`)
			}
			if q.KeepSecrets && (!shared.replace || outbound.KindOf(q.Address) != outbound.SFTP) {
				return q, usageError("--keep-key is only for an SFTP server, together with --replace")
			}
			if q.Issuers, q.Version, err = shared.read(c); err != nil {
				return q, err
			}
			s3 := outbound.KindOf(q.Address) == outbound.S3
			if err := a.secretLine(s3, "Access key ID", &q.AccessKeyID); err != nil {
				return q, err
			}
			err = a.secretLine(s3, "Secret access key", &q.SecretAccessKey)
			return q, err
		}, func(d cluster.Destination, row func(...any)) {
			if d.PublicKey != "" {
				switch {
				case q.KeepSecrets: // a node that lacks the key has created another
					row("Check that ~/.ssh/authorized_keys of the user on the server has this line:")
				case shared.replace:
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
	shared.add(c)
	return c
}

func (a *app) notificationRecipients() *cobra.Command {
	c := a.dataFlag(&cobra.Command{
		Use:   "recipients",
		Short: "List the recipients that were added for the cluster; create and remove them",
		Long: `List the recipients that were added for the cluster. "keyferry notifications" shows their
deliveries, and those of the configuration files. More in docs/guides/notifications.md.`,
		Example: "  keyferry notifications recipients",
		Args:    cobra.NoArgs,
		RunE: call(a, api.ListRecipients, nil, func(list []cluster.Recipient, row func(...any)) {
			row("NAME", "KIND", "SERVER", "TO", "SEVERITY", "SET BY")
			for _, r := range list {
				row(r.Name, r.Kind, r.Address, orDash(strings.Join(r.To.Items(), ", ")), r.Severity, words.ByWord(r.Saved.By))
			}
		}),
	})
	test := a.notificationsTest()
	test.Example = "  keyferry notifications recipients test on-call"
	c.AddCommand(a.recipientCreate(), test, a.dataFlag(&cobra.Command{
		Use:     "remove NAME",
		Short:   "Remove a recipient from all nodes",
		Example: "  keyferry notifications recipients remove pki-team",
		Args:    cobra.ExactArgs(1),
		RunE: call(a, api.RemoveRecipient, fromArgs(func(args []string) api.RecipientRef { return api.RecipientRef{Recipient: args[0]} }),
			func(_ api.None, row func(...any)) { row("The recipient is removed.") }),
	}))
	return c
}

func (a *app) recipientCreate() *cobra.Command {
	var q api.PutRecipientRequest
	var shared outboundFlags
	var bearer, signing, noApprovals bool
	c := a.dataFlag(&cobra.Command{
		Use:   "create NAME",
		Short: "Add a recipient of notifications for all nodes",
		Long: `Add a recipient for all nodes. Its server must be in allowed_addresses in the configuration file of
each node. The command asks for its secrets in this order: the URL of a webhook, the password of
--user, the bearer secret and the signing secret.`,
		Example: `  keyferry notifications recipients create pki-team --to pki@example.com --from keyferry@example.com --smtp mail.example.com:587
  keyferry notifications recipients create chat --kind slack`,
		Args: cobra.ExactArgs(1),
		RunE: call(a, api.PutRecipient, func(c *cobra.Command, args []string) (_ api.PutRecipientRequest, err error) {
			q.Recipient, q.Approvals = args[0], new(!noApprovals)
			q.Issuers, q.Version, err = shared.read(c)
			for _, s := range []struct {
				wanted bool
				prompt string
				into   *string
			}{{q.Kind != "mail", "URL", &q.URL}, {q.User != "", "Password", &q.Password}, {bearer, "Bearer secret", &q.BearerSecret},
				{signing, "Signing secret", &q.SigningSecret}} {
				if err == nil {
					err = a.secretLine(s.wanted, s.prompt, s.into)
				}
			}
			return q, err
		}, func(r cluster.Recipient, row func(...any)) {
			row(fmt.Sprintf(`The recipient %s is saved. Test it with "keyferry notifications test %[1]s".`, r.Name))
		}),
	})
	f := c.Flags()
	f.StringVar(&q.Kind, "kind", "mail", "`kind` of recipient: "+strings.Join(outbound.RecipientKinds(), ", "))
	f.StringArrayVar(&q.To, "to", nil, "mail `address`; can be repeated")
	f.StringVar(&q.From, "from", "", "mail `address` of the sender")
	f.StringVar(&q.SMTP, "smtp", "", "`host:port` of the mail server")
	f.StringVar(&q.User, "user", "", "`user` who logs in at the server")
	f.StringVar(&q.TLS, "tls", "", "`encryption`: starttls, implicit or none (default: by the port)")
	f.StringVar(&q.Severity, "severity", "warn", "the least `severity` that is sent: bad, warn or info")
	f.BoolVar(&bearer, "bearer", false, "send a secret in the header Authorization")
	f.BoolVar(&signing, "signed", false, "sign each request of the kind json with a secret")
	f.BoolVar(&noApprovals, "no-approvals", false, "do not send requests that wait for approval")
	f.BoolVar(&q.KeyLabels, "key-labels", false, "let messages contain the labels of keys")
	shared.add(c)
	return c
}
