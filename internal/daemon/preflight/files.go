package preflight

import (
	"fmt"
	"os"
	"slices"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/backups"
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
				fmt.Sprintf("chown %s %s && chmod 600 %[2]s", c.Account.User, quoted(path)))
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
	if path := c.cfg.Seal.TPM; path != "" && c.passes("seal.tpm", c.usable(path, change)) {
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
		case c.files(subject, []string{b.CredentialsFile, b.KeyFile}, []string{b.CAFile}, backups.Target(b).CheckFiles):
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
			if err := notEmpty(k.TokenFile); err != nil {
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
