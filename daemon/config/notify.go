package config

import (
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/notify"
	"github.com/keyferry/keyferry/node/notify/send"
)

// Notify is a recipient of notifications: mail addresses or a webhook.
type Notify struct {
	Name string `toml:"name" comment:"name that pages show, the same on all nodes; required"`

	To   []string `toml:"to,omitempty" comment:"mail addresses, as a list; required for mail"`
	From string   `toml:"from,omitempty" comment:"address of the sender; required for mail"`
	SMTP string   `toml:"smtp,omitempty" comment:"host:port of the mail server; required for mail"`

	URL         string `toml:"url,omitempty" comment:"https URL of a webhook; a webhook requires this or url_file"`
	URLFile     string `toml:"url_file,omitempty" comment:"file with the URL, if it is a secret, as with Slack and Teams; default: none"`
	Format      string `toml:"format,omitempty" comment:"json, slack, teams or alertmanager; default: json"`
	TokenFile   string `toml:"token_file,omitempty" comment:"file with a bearer token for the webhook; default: none"`
	SigningFile string `toml:"signing_file,omitempty" comment:"file with a secret that signs requests in the format json; default: none"`

	RecipientLabel string `toml:"recipient_label,omitempty" comment:"label recipient of alerts, the same for all members of a cluster of Alertmanagers; default: a section's name"`

	User         string `toml:"user,omitempty" comment:"user name at the mail server or webhook; default: no login"`
	PasswordFile string `toml:"password_file,omitempty" comment:"file with the password; required with user"`
	TLS          string `toml:"tls,omitempty" comment:"starttls, implicit or none; for a webhook, none allows an http URL; default: implicit on port 465, otherwise starttls"`
	CAFile       string `toml:"ca_file,omitempty" comment:"file with the issuer of the server's certificate; default: the issuers that the system trusts"`

	Severity  string `toml:"severity,omitempty" comment:"the least severe problems that are sent: bad, warn or info; default: warn"`
	Approvals *bool  `toml:"approvals,omitempty" comment:"also send requests that wait for approval; default: true"`
	KeyLabels bool   `toml:"key_labels,omitempty" comment:"messages may contain the labels of keys; default: false"`
}

// Recipients returns the recipients of the [[notify]] sections. It reads no file, and does not fail for a result of Read.
func (c File) Recipients() ([]notify.Recipient, error) {
	var list []notify.Recipient
	var targets []send.Target
	for _, n := range c.Notify {
		targets = append(targets, send.Target(n))
	}

	seen := map[string]bool{}
	for _, n := range c.Notify {
		if err := model.CheckNodeName(n.Name); err != nil {
			return nil, fmt.Errorf("name of [[notify]]: %w", err)
		}
		if seen[n.Name] {
			return nil, fmt.Errorf("[[notify]] %q exists twice", n.Name)
		}
		seen[n.Name] = true
		r, err := send.Target(n).Recipient(targets...)
		if err != nil {
			return nil, fmt.Errorf("[[notify]] %q: %w", n.Name, err)
		}
		list = append(list, r)
	}

	return list, nil
}

// CheckFiles reads the secrets and certificates of the recipient as a delivery does, and sends nothing.
func (n Notify) CheckFiles() error {
	if err := send.Target(n).CheckFiles(); err != nil {
		return fmt.Errorf("[[notify]] %q: %w", n.Name, err)
	}
	return nil
}

// CheckRecipientFiles is Notify.CheckFiles for all recipients.
func (c File) CheckRecipientFiles() error {
	var errs []error
	for _, n := range c.Notify {
		errs = append(errs, n.CheckFiles())
	}
	return errors.Join(errs...)
}
