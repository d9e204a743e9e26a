package preflight

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/internal/files"
	"github.com/keyferry/keyferry/internal/text"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/members/nodekey"
	"github.com/keyferry/keyferry/node/members/webcert"
)

// files checks the files that a section names: that the daemon can read them, that no secret is world-readable, and then their
// content with use. It reports whether the checks pass. Empty names are skipped.
func (c *checker) files(subject string, secrets, public []string, use func() error) bool {
	good := true
	all := slices.Concat(secrets, public)
	for i, path := range all {
		if path == "" || slices.Contains(all[:i], path) {
			continue
		}
		if !c.passes(subject, c.readable(path)) {
			good = false
		} else if info, err := os.Stat(path); err == nil && i < len(secrets) && info.Mode()&0o004 != 0 {
			c.add(subject, Warning, path+" has a secret, and its mode lets all users read it",
				fmt.Sprintf("chown %s %s && chmod 600 %[2]s", c.Account.User, text.ShellWord(path)))
		}
	}

	return good && c.passes(subject, use())
}

// notEmpty checks a secret that has no fixed format.
func notEmpty(path string) error {
	info, err := os.Stat(path)
	if err == nil && info.Size() == 0 {
		return failure(path+" is empty", "write the secret into it")
	}
	return err
}

// authorities reads an optional file with issuers.
func authorities(path string) error {
	if path == "" {
		return nil
	}
	_, err := identity.Authorities(path)
	return err
}

func (c *checker) seal() {
	if path := c.cfg.Seal.PassphraseFile; path != "" && c.files("seal.passphrase_file", []string{path}, nil, func() error { return notEmpty(path) }) {
		c.ok("seal.passphrase_file", "%s can be read", path)
	}
	c.tpm()
}

// tpm fails only for a TPM that the configuration names or the node key needs. The machine's own is otherwise just an offer.
func (c *checker) tpm() {
	path := cmp.Or(c.cfg.Seal.TPM, nodekey.MachineTPM)
	needed := c.cfg.Seal.TPM != "" || nodekey.NeedsTPM(c.cfg.DataDir)
	if _, err := os.Stat(path); err != nil && !needed {
		return
	}

	err := c.usable(path, change)
	if r, ok := errors.AsType[*remedyError](err); ok && !needed {
		r.result = Warning
	}
	if c.passes("seal.tpm", err) {
		c.ok("seal.tpm", "%s can be read and written", path)
	}
}

func (c *checker) backups() {
	for _, b := range c.cfg.Backups {
		subject := "backup " + b.Name
		switch {
		case b.Directory != "":
			if c.passes(subject, c.writableDir(b.Directory)) {
				c.ok(subject, "%s is writable", b.Directory)
			}
		case c.files(subject, []string{b.CredentialsFile, b.KeyFile}, []string{b.CAFile}, backups.DestinationConfig(b).CheckFiles):
			c.notContacted(subject, "\"keyferry backup test\"")
		}
	}
}

func (c *checker) notContacted(subject, how string) {
	c.add(subject, Unchecked, "its settings and files are usable, but the server was not contacted", "on a member, use "+how)
}

// servers checks the files for the servers that the daemon runs or connects to.
func (c *checker) servers() {
	if m := c.cfg.Metrics; m != nil && m.TokenFile != "" {
		if c.files("metrics.token_file", []string{m.TokenFile}, nil, func() error { _, err := m.Token(); return err }) {
			c.ok("metrics.token_file", "%s has a token", m.TokenFile)
		}
	}

	if s := c.cfg.Syslog; s != nil && c.files("syslog", []string{s.Key}, []string{s.CAFile, s.Certificate}, func() error {
		if s.Certificate != "" {
			if _, err := identity.KeyPair(s.Certificate, s.Key); err != nil {
				return err
			}
		}
		return authorities(s.CAFile)
	}) {
		c.notContacted("syslog", "\"keyferry status\", which reports entries that are not delivered")
	}

	for _, n := range c.cfg.Notify {
		if subject := "notify " + n.Name; c.files(subject, []string{n.URLFile, n.TokenFile, n.SigningFile, n.PasswordFile}, []string{n.CAFile}, n.CheckFiles) {
			c.notContacted(subject, "\"keyferry notifications test\"")
		}
	}

	const restart = "a restart of an application"
	for _, k := range c.cfg.Kubernetes {
		if subject := "kubernetes " + k.Name; c.files(subject, []string{k.TokenFile}, []string{k.CAFile}, func() error {
			if _, err := files.ReadSecretLine(k.TokenFile, files.AllowPublic); err != nil {
				return err
			}
			return authorities(k.CAFile)
		}) {
			c.notContacted(subject, restart)
		}
	}

	for _, w := range c.cfg.Webhooks {
		if subject := "webhook " + w.Name; c.files(subject, nil, []string{w.CAFile}, func() error { return authorities(w.CAFile) }) {
			c.notContacted(subject, restart)
		}
	}
}

// certificate checks the console's certificate from files, if there is one.
func (c *checker) certificate(now time.Time) {
	const subject = "webconf.certificate"
	files := c.cfg.WebConf.Files()
	if files.Certificate == "" {
		return
	}

	var cert *webcert.Certificate
	if !c.files(subject, []string{cmp.Or(files.Key, files.Certificate)}, []string{files.Certificate}, func() (err error) {
		cert, err = files.Check(now)
		if e, ok := errors.AsType[*webcert.Error](err); ok {
			return failure(e.Cause, e.Remedy)
		}
		return err
	}) {
		return
	}

	u, _ := url.Parse(c.cfg.WebConf.URL) // the configuration is valid
	until := cert.Expires.UTC().Format(time.RFC3339)
	names := strings.Join(cert.Names, ", ")
	switch {
	case !cert.Covers(u.Hostname()):
		c.add(subject, Warning, fmt.Sprintf("it is for %s, so browsers at %s get the node's own certificate", names, c.cfg.WebConf.URL),
			"correct webconf.url, or get a certificate for "+u.Hostname())
	case cert.Due(now):
		c.add(subject, Warning, "it expires at "+until, "renew it")
	case cert.NoIssuer:
		c.add(subject, Warning, "the certificate of its issuer, "+cert.Issuer+", is not in the files",
			"unless browsers trust that issuer directly, append its certificate to "+files.Certificate)
	default:
		c.ok(subject, "it matches its key, and is valid for %s until %s", names, until)
	}
}
