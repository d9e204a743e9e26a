package alertcmd

import (
	"fmt"
	"strings"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cmd/keyferry/internal/base"
	"github.com/keyferry/keyferry/node/outbound"
	"github.com/spf13/cobra"
)

func recipientCreate(a *base.App) *cobra.Command {
	var flags recipientFlags
	c := a.AddOutputFlag(&cobra.Command{
		Use:   "create NAME",
		Short: "Add a recipient of notifications for all nodes",
		Long: `Add a recipient for all nodes. Its server must be in allowed_addresses in the configuration file of
each node. The command asks for the secrets that apply, in this order: the URL, unless the kind is
mail; the password of --user; the secret of --bearer; and the secret of --signed.

With --replace, a recipient keeps each setting that you leave out, and each secret that you do not
enter. An empty value, --bearer=false or --signed=false takes one away. Another address, user or
encryption needs the secrets again.`,
		Example: `  keyferry notifications recipients create pki-team --to pki@example.com --from keyferry@example.com --smtp mail.example.com:587
  keyferry notifications recipients create chat --kind slack`,
		Args:    cobra.ExactArgs(1),
		PreRunE: a.Requires(api.PutRecipient.Operation),
		RunE: func(c *cobra.Command, args []string) error {
			q, err := flags.request(c, args[0])
			if err != nil {
				return err
			}
			if err := flags.askSecrets(c, a, &q); err != nil {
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
	f.StringVar(&flags.kind, "kind", "mail", "`kind` of recipient: "+strings.Join(outbound.RecipientKinds(), ", "))
	f.StringArrayVar(&flags.to, "to", nil, "mail `address`; can be repeated")
	f.StringVar(&flags.from, "from", "", "mail `address` of the sender")
	f.StringVar(&flags.smtp, "smtp", "", "`host:port` of the mail server")
	f.StringVar(&flags.user, "user", "", "`user` who logs in at the server")
	f.StringVar(&flags.tls, "tls", "", "`encryption`: starttls, implicit or none (default: by the port)")
	f.StringVar(&flags.severity, "severity", "warn", "the least `severity` that is sent: urgent, warning or note; or as in JSON, bad, warn or info")
	base.SetChoices(c, "severity", "urgent", "warning", "note")
	f.BoolVar(&flags.bearer, "bearer", false, "send a secret in the header Authorization")
	f.BoolVar(&flags.signed, "signed", false, "sign each request of the kind json with a secret")
	f.BoolVar(&flags.noApprovals, "no-approvals", false, "do not notify this recipient of requests that wait for approval")
	f.BoolVar(&flags.keyLabels, "key-labels", false, "let messages contain the labels of keys")
	flags.AddFlags(c)
	return base.AddIfNotExistsFlag(c)
}

type recipientFlags struct {
	base.OutboundFlags
	to                                     []string
	kind, from, smtp, user, tls, severity  string
	bearer, signed, noApprovals, keyLabels bool
}

// request has only what was named, so that the node keeps the rest or chooses its defaults.
func (f *recipientFlags) request(c *cobra.Command, name string) (q api.PutRecipientRequest, err error) {
	q.Recipient = name
	q.To = f.to
	q.From = base.IfChanged(c, "from", f.from)
	q.SMTP = base.IfChanged(c, "smtp", f.smtp)
	q.User = base.IfChanged(c, "user", f.user)
	q.TLS = base.IfChanged(c, "tls", f.tls)
	q.Approvals = base.IfChanged(c, "no-approvals", !f.noApprovals)
	q.KeyLabels = base.IfChanged(c, "key-labels", f.keyLabels)
	if c.Flags().Changed("kind") {
		q.Kind = f.kind
	}
	if c.Flags().Changed("severity") {
		if q.Severity, err = severityValue(f.severity); err != nil {
			return q, err
		}
	}

	q.Issuers, q.Version, err = f.Read(c)
	return q, err
}

// askSecrets asks for the URL of a webhook, and for the secrets that the flags name.
func (f *recipientFlags) askSecrets(c *cobra.Command, a *base.App, q *api.PutRecipientRequest) (err error) {
	kind := f.kind
	if f.Replace && q.Kind == "" {
		old, exists, err := findRecipient(c.Context(), a, q.Recipient)
		if err != nil {
			return err
		}
		if exists {
			kind = old.Kind
		}
	}

	if kind != "mail" {
		if q.URL, err = f.Secret(a, "URL"); err != nil {
			return err
		}
	}
	if f.user != "" {
		if q.Password, err = f.Secret(a, "Password"); err != nil {
			return err
		}
	}

	if q.BearerSecret, err = f.askOptional(a, base.IfChanged(c, "bearer", f.bearer), "Bearer secret"); err != nil {
		return err
	}
	q.SigningSecret, err = f.askOptional(a, base.IfChanged(c, "signed", f.signed), "Signing secret")
	return err
}

// askOptional asks for a secret that a flag switches on. It returns nil to keep the stored one, and "" to remove it.
func (f *recipientFlags) askOptional(a *base.App, flag *bool, prompt string) (*string, error) {
	if flag == nil {
		return nil, nil
	}
	if !*flag {
		return new(""), nil
	}

	secret, err := f.Secret(a, prompt)
	if secret == "" {
		return nil, err
	}
	return &secret, nil
}
