// Package send delivers messages by mail and to webhooks. Package notify decides what is sent, and when.
package send

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/internal/httpclient"
	"github.com/keyferry/keyferry/node/notify"
)

// A Target has the settings of a recipient, as config.Notify describes them.
type Target struct {
	Name string

	To   []string
	From string
	SMTP string

	URL         string
	URLFile     string
	Format      string
	TokenFile   string
	SigningFile string

	RecipientLabel string

	User         string
	PasswordFile string
	TLS          string
	CAFile       string

	Severity  string
	Approvals *bool
	KeyLabels bool
}

// The values of Target.TLS.
const (
	startTLS    = "starttls"
	implicitTLS = "implicit"
	noTLS       = "none"
)

// Recipient checks the settings and returns the recipient. It connects to nothing and reads no file, so that a wrong
// file cannot keep a node from starting. Errors quote no value that could be a misplaced secret. all has the targets of the node,
// among which an Alertmanager finds the other members of its cluster.
func (t Target) Recipient(all ...Target) (notify.Recipient, error) {
	r := notify.Recipient{Name: t.Name, Severity: t.severity(), Approvals: t.approvals(), KeyLabels: t.KeyLabels}
	if !slices.Contains([]string{"bad", "warn", "info"}, r.Severity) {
		return r, errors.New(`severity must be "bad", "warn" or "info"`)
	}

	for _, f := range append(t.secretFiles(), file{"ca_file", t.CAFile}) {
		if f.path != "" && !filepath.IsAbs(f.path) {
			return r, fmt.Errorf("%s must be the absolute path of a file", f.setting)
		}
	}

	if (t.User == "") != (t.PasswordFile == "") {
		return r, errors.New("user and password_file must be set together")
	}
	if t.RecipientLabel != "" && (t.Format != alertmanagerFormat || t.RecipientLabel != line(t.RecipientLabel, maxName)) {
		return r, errors.New(`recipient_label must be a short name, and is for format "alertmanager" only`)
	}

	forMail := len(t.To) > 0 || t.From+t.SMTP != ""
	forWebhook := t.URL+t.URLFile+t.Format+t.TokenFile+t.SigningFile != ""
	switch {
	case forMail && forWebhook:
		return r, errors.New("to, from and smtp are for mail; url, url_file, format, token_file and signing_file are for a webhook: use one [[notify]] for each")
	case forMail:
		m, err := newMailer(t)
		if err != nil {
			return r, err
		}
		r.Kind = "mail"
		r.Where = m.where()
		r.Send = m.send
	case forWebhook:
		w, err := newWebhook(t)
		if err != nil {
			return r, err
		}
		r.Where = w.where()
		r.Kind = w.Format
		r.Send = w.send
		if w.Format == alertmanagerFormat {
			r.Repeat = alertRepeat
			r.Send = alertmanager{w, t.alike(all)}.send
		}
	default:
		return r, errors.New("set to, from and smtp for mail, or url or url_file for a webhook")
	}

	return r, nil
}

func (t Target) severity() string { return cmp.Or(t.Severity, "warn") }
func (t Target) approvals() bool  { return t.Approvals == nil || *t.Approvals }

// CheckFiles reads the files as a delivery does, and connects to nothing.
func (t Target) CheckFiles() error {
	s, err := t.secrets()
	if err != nil {
		return err
	}
	if t.URLFile != "" {
		if _, err := t.address(s); err != nil {
			return err
		}
	}
	_, err = httpclient.TLS(t.CAFile, identity.Authorities)
	return err
}

// Loopback reports whether host is this machine, so that no network sees what is sent to it.
func Loopback(host string) bool {
	return strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
}

// secrets are read for each delivery, so that their files can be replaced at any time.
type secrets struct{ url, password, token, signing string }

// A file is a setting whose value is a path.
type file struct{ setting, path string }

func (t Target) secretFiles() []file {
	return []file{{"url_file", t.URLFile}, {"password_file", t.PasswordFile}, {"token_file", t.TokenFile}, {"signing_file", t.SigningFile}}
}

func (t Target) secrets() (secrets, error) {
	var s secrets
	into := []*string{&s.url, &s.password, &s.token, &s.signing}
	for i, f := range t.secretFiles() {
		if f.path == "" {
			continue
		}
		var err error
		if *into[i], err = files.ReadSecretLine(f.path, files.RefusePublic); err != nil {
			return secrets{}, fmt.Errorf("%s: %w", f.setting, err)
		}
	}
	return s, nil
}
