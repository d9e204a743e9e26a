package outbound

import (
	"cmp"
	"context"
	"net"
	netmail "net/mail"
	"net/url"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/notify/send"
)

// RecipientSettings describe a recipient of notifications. One that exists keeps each setting that is left out, and an empty value takes it
// away. If it becomes another kind, it keeps only the choice of what is sent.
type RecipientSettings struct {
	Kind string `json:"kind,omitzero"` // One of mail, slack, teams, alertmanager and json. The default is mail.

	To   []string `json:"to,omitzero"`   // For mail: the addresses.
	From *string  `json:"from,omitzero"` // For mail: the sender.
	SMTP *string  `json:"smtp,omitzero"` // For mail: host:port of the server. The default port is 587.

	URL           string  `json:"url,omitzero"`            // For a webhook. It is a secret.
	BearerSecret  *string `json:"bearer_secret,omitzero"`  // For a webhook: sent in the header Authorization.
	SigningSecret *string `json:"signing_secret,omitzero"` // For json: signs each request.

	User     *string `json:"user,omitzero"`     // For a login at the server.
	Password string  `json:"password,omitzero"` // Of that user.
	TLS      *string `json:"tls,omitzero"`      // For mail: starttls, implicit or none. For a webhook, none allows an http URL.
	Issuers  *string `json:"issuers,omitzero"`  // CA certificates in PEM format, if the nodes do not trust the server.

	Severity  string `json:"severity,omitzero"`   // The least severe problems that are sent: bad, warn or info. The default is warn.
	Approvals *bool  `json:"approvals,omitzero"`  // Whether requests that wait for approval are sent. The default is true.
	KeyLabels *bool  `json:"key_labels,omitzero"` // Whether messages may contain the labels of keys.

	KeepSecrets *bool `json:"keep_secrets,omitzero"` // True by default: a secret that is left out stays. Another address, user or encryption needs it again.

	Version *uint64 `json:"version,omitzero"` // The version to replace, or 0 for a new name. The default is any.
}

// SetRecipient adds a recipient for all nodes, or changes the one with this name.
func (m *Manager) SetRecipient(ctx context.Context, caller callers.Caller, name string, q RecipientSettings) (model.Recipient, error) {
	old := m.h.State().Recipients[name]
	r, s, err := q.recipient(name, old)
	if err = cmp.Or(err, checkNew("recipient", name, q.Version, old.Saved)); err != nil {
		return r, err
	}
	if _, fixed := m.deps.Fixed(); slices.Contains(fixed, name) {
		return r, invalid("name", "a recipient in the configuration file of %s has this name", m.node)
	}

	field := "smtp"
	if r.Kind != mail {
		field = "url"
	}

	if stored, missing := m.vault.get(old.Secret); given(q.KeepSecrets, true) && r.Kind == old.Kind && missing == nil {
		if s, err = q.withStored(s, stored, r, old); err != nil {
			return r, err
		}
		if s == stored {
			r.Secret = old.Secret
		}
	}

	switch {
	case r.Kind != mail && s.URL == "":
		return r, invalid("url", "enter the URL of the webhook")
	case r.User != "" && s.Password == "":
		return r, invalid("password", "enter the password of the user (on the command line, with --user)")
	case r.User == "" && s.Password != "":
		return r, invalid("user", "enter the user for the password")
	case r.User != "" && s.Bearer != "":
		return r, invalid("user", "enter either a user and password, or a bearer secret")
	}

	if err := checkEncrypted(r, s); err != nil {
		return r, err
	}
	if _, err := sendTarget(r, s, &fileWriter{}).Recipient(); err != nil {
		return r, invalid(field, "%v", err)
	}
	if err := m.checkAllowed(field, r.Address); err != nil {
		return r, err
	}

	cmd := &commands.SetRecipient{Recipient: r, Replaces: q.Version}
	if err := m.save(ctx, caller, cmd, s, &cmd.Recipient.Secret); err != nil {
		return r, err
	}
	return m.h.State().Recipients[name], nil
}

// checkEncrypted refuses an http URL that was not allowed explicitly, and a password that would travel unencrypted. Package send checks
// the same, but its errors name settings of the configuration file, which a form does not have.
func checkEncrypted(r model.Recipient, s secrets) error {
	host, _, _ := net.SplitHostPort(r.Address)
	u, err := url.Parse(r.Address)
	if r.Kind != mail && err == nil {
		host = u.Hostname()
	}

	plain := (r.Kind == mail && r.TLS == "none") || strings.HasPrefix(r.Address, "http://")
	switch {
	case !plain || send.Loopback(host):
	case r.TLS != "none":
		return invalid("url", "the URL must begin with https://, unless you allow sending without encryption")
	case s.Password+s.Bearer != "":
		return invalid("tls", "a password or bearer secret is never sent to another machine without encryption")
	}
	return nil
}

// StoredSecrets names the secrets of a recipient that this node has.
func (m *Manager) StoredSecrets(r model.Recipient) (names []string) {
	s, _ := m.vault.get(r.Secret)
	for _, secret := range [][2]string{{"URL", s.URL}, {"password", s.Password}, {"bearer secret", s.Bearer}, {"signing secret", s.Signing}} {
		if secret[1] != "" {
			names = append(names, secret[0])
		}
	}
	return names
}

// RecipientKinds returns the kinds of recipients.
func RecipientKinds() []string { return []string{mail, "slack", "teams", "alertmanager", "json"} }

// recipient checks each field, takes those that are left out from old, and separates the secrets.
func (q RecipientSettings) recipient(name string, old model.Recipient) (r model.Recipient, s secrets, err error) {
	r = model.Recipient{Name: name, Kind: cmp.Or(q.Kind, old.Kind, mail), Severity: cmp.Or(q.Severity, old.Severity, "warn"),
		Approvals: given(q.Approvals, old.Approvals || old.Kind == ""), KeyLabels: given(q.KeyLabels, old.KeyLabels)}
	if r.Kind != old.Kind {
		old = model.Recipient{}
	}

	r.User = strings.TrimSpace(given(q.User, old.User))
	r.TLS = given(q.TLS, old.TLS)
	s = secrets{URL: strings.TrimSpace(q.URL), Password: q.Password,
		Bearer: strings.TrimSpace(given(q.BearerSecret, "")), Signing: strings.TrimSpace(given(q.SigningSecret, ""))}
	switch {
	case !slices.Contains(RecipientKinds(), r.Kind):
		err = invalid("kind", "the kind must be one of %s", strings.Join(RecipientKinds(), ", "))
	case !slices.Contains([]string{"bad", "warn", "info"}, r.Severity):
		err = invalid("severity", "the severity must be bad, warn or info")
	case r.Kind == mail && s.URL+s.Bearer+s.Signing != "", r.Kind != mail && (len(q.To) > 0 || given(q.From, "")+given(q.SMTP, "") != ""):
		err = invalid("kind", "addresses and a mail server are for mail, and a URL with its secrets is for a webhook: add one recipient for each")
	case r.Kind == mail:
		err = q.readMail(&r, old)
	case s.URL != "":
		r.Address, err = webhookServer(s.URL)
	default:
		r.Address = old.Address
	}

	trusted, unreadable := issuers(given(q.Issuers, old.Issuers))
	r.Issuers = trusted
	return r, s, cmp.Or(checkName(name), err, unreadable, checkSecret("url", s.URL), checkSecret("password", s.Password),
		checkSecret("bearer_secret", s.Bearer), checkSecret("signing_secret", s.Signing))
}

func webhookServer(address string) (string, error) {
	if u, err := url.Parse(address); err == nil && u.User != nil {
		return "", invalid("url", "the URL must not contain a user or password: enter them separately")
	}
	if server := serverOf(address); server != "" {
		return server, nil
	}
	return "", invalid("url", "the URL must have the form https://host/path")
}

// readMail accepts addresses as mail programs list them: separated by commas, semicolons or lines.
func (q RecipientSettings) readMail(r *model.Recipient, old model.Recipient) error {
	if q.To == nil {
		q.To = old.To.Items()
	}

	lines := strings.FieldsFunc(strings.Join(q.To, "\n"), func(c rune) bool { return c == '\n' || c == '\r' || c == ';' })
	var to []string
	for _, line := range lines {
		if line = strings.Trim(line, " \t,"); line == "" {
			continue
		}
		list, err := netmail.ParseAddressList(line)
		if err != nil {
			return invalid("to", "%q is not a mail address: enter addresses such as pki@example.com, separated by commas", clip(line))
		}
		for _, a := range list {
			to = append(to, a.Address)
		}
	}

	if len(to) == 0 {
		return invalid("to", "enter at least one mail address")
	}

	r.To = model.ListOf(to...)
	r.From = strings.TrimSpace(given(q.From, old.From))
	r.Address = strings.TrimSpace(given(q.SMTP, old.Address))
	if _, err := netmail.ParseAddress(r.From); err != nil {
		return invalid("from", "the sender must be one mail address, such as keyferry@example.com")
	}
	if hostName.MatchString(r.Address) {
		r.Address += ":587"
	}
	if host, port, err := net.SplitHostPort(r.Address); err != nil || portNumber(port) == 0 || (net.ParseIP(host) == nil && !hostName.MatchString(host)) {
		return invalid("smtp", "the mail server must be host:port, such as mail.example.com:587")
	}
	return nil
}

// RemoveRecipient removes a recipient from all nodes.
func (m *Manager) RemoveRecipient(ctx context.Context, caller callers.Caller, name string) error {
	return m.apply(ctx, caller, &commands.RemoveRecipient{Name: name})
}
