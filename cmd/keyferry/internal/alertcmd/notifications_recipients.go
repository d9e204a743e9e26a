package alertcmd

import (
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/outbound"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/spf13/cobra"
)

func notificationRecipients(a *base.App) *cobra.Command {
	c := a.AddOutputFlag(&cobra.Command{
		Use:   "recipients",
		Short: "List the recipients that were added for the cluster; create and remove them",
		Long: `List the recipients that were added for the cluster. "keyferry notifications" shows their
deliveries, and also the recipients in the nodes' configuration files. More in
docs/guides/notifications.md.`,
		Example: "  keyferry notifications recipients",
		Args:    cobra.NoArgs,
		RunE: base.Call(a, api.ListRecipients, nil, func(list []model.Recipient, row func(...any)) {
			row("NAME", "KIND", "SERVER", "TO", "SEVERITY", "SET BY", base.IfEmpty("No recipients were added with a command or in WebConf."))
			for _, r := range list {
				row(r.Name, r.Kind, r.Address, base.OrDash(strings.Join(r.To.Items(), ", ")), severityName(r.Severity), words.ByWord(r.Saved.By))
			}
		}),
	})

	c.AddCommand(recipientCreate(a), a.AddOutputFlag(&cobra.Command{
		Use:     "remove NAME",
		Short:   "Remove a recipient from all nodes",
		Example: "  keyferry notifications recipients remove pki-team",
		Args:    cobra.ExactArgs(1),
		RunE: base.Call(a, api.RemoveRecipient, base.FromArgs(func(args []string) api.RecipientRef { return api.RecipientRef{Recipient: args[0]} }),
			func(_ api.None, row func(...any)) { row("The recipient is removed.") }),
	}))
	return c
}

func recipientCreate(a *base.App) *cobra.Command {
	var q api.PutRecipientRequest
	var shared base.OutboundFlags
	var bearer, signing, noApprovals bool
	c := a.AddOutputFlag(&cobra.Command{
		Use:   "create NAME",
		Short: "Add a recipient of notifications for all nodes",
		Long: `Add a recipient for all nodes. Its server must be in allowed_addresses in the configuration file of
each node. The command asks for the secrets that apply, in this order: the URL, unless the kind is
mail; the password of --user; the secret of --bearer; and the secret of --signed.`,
		Example: `  keyferry notifications recipients create pki-team --to pki@example.com --from keyferry@example.com --smtp mail.example.com:587
  keyferry notifications recipients create chat --kind slack`,
		Args:    cobra.ExactArgs(1),
		PreRunE: a.Requires(api.PutRecipient.Operation),
		RunE: func(c *cobra.Command, args []string) (err error) {
			q.Recipient = args[0]
			q.Severity = severityValue(q.Severity)
			q.Approvals = new(!noApprovals)
			q.Issuers, q.Version, err = shared.Read(c)
			for _, s := range []struct {
				wanted bool
				prompt string
				into   *string
			}{{q.Kind != "mail", "URL", &q.URL}, {q.User != "", "Password", &q.Password}, {bearer, "Bearer secret", &q.BearerSecret},
				{signing, "Signing secret", &q.SigningSecret}} {
				if err == nil {
					err = a.SecretLine(s.wanted, s.prompt, s.into)
				}
			}

			if err != nil {
				return err
			}

			return a.Ensure(c, func() (*base.Existing, error) { return existingRecipient(c.Context(), a, q) }, func() error {
				r, err := api.PutRecipient.Call(c.Context(), a.Client(), q)
				return a.Show(r, err, func(row func(...any)) {
					row(fmt.Sprintf(`The recipient %s is saved. Test it with "keyferry notifications test %[1]s".`, r.Name))
				})
			})
		},
	})

	f := c.Flags()
	f.StringVar(&q.Kind, "kind", "mail", "`kind` of recipient: "+strings.Join(outbound.RecipientKinds(), ", "))
	f.StringArrayVar(&q.To, "to", nil, "mail `address`; can be repeated")
	f.StringVar(&q.From, "from", "", "mail `address` of the sender")
	f.StringVar(&q.SMTP, "smtp", "", "`host:port` of the mail server")
	f.StringVar(&q.User, "user", "", "`user` who logs in at the server")
	f.StringVar(&q.TLS, "tls", "", "`encryption`: starttls, implicit or none (default: by the port)")
	f.StringVar(&q.Severity, "severity", "warn", "the least `severity` that is sent: urgent, warning or note; or as in JSON, bad, warn or info")
	base.SetChoices(c, "severity", "urgent", "warning", "note")
	f.BoolVar(&bearer, "bearer", false, "send a secret in the header Authorization")
	f.BoolVar(&signing, "signed", false, "sign each request of the kind json with a secret")
	f.BoolVar(&noApprovals, "no-approvals", false, "do not notify this recipient of requests that wait for approval")
	f.BoolVar(&q.KeyLabels, "key-labels", false, "let messages contain the labels of keys")
	shared.AddFlags(c)
	return base.AddIfNotExistsFlag(c)
}
