package main

import (
	"bytes"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"os"
	"path/filepath"
	"slices"

	"github.com/keyferry/keyferry/hsm"
)

// releasedDomain is the slot that has a key domain.
const releasedDomain = "guarded"

// field runs a command, and returns the field of its JSON at a path such as "tokens.0.check".
func (n *releasedNode) field(path string, args ...string) string {
	n.t.Helper()
	return exchange{Body: []byte(n.must("", append(args, "-o", "json")...))}.get(path)
}

// checkDomain requires the released domain key on the token, and a signature of the key that it protects.
func (n *releasedNode) checkDomain() {
	n.wait("the token is in the released domain", func() bool {
		return n.field("tokens.0.joined", "domains", "show", releasedDomain) == "true" && n.field("tokens.0.check", "domains", "show", releasedDomain) == n.Domain
	})

	token, objects := n.openToken(releasedDomain)
	i := slices.IndexFunc(objects.Keys, func(k hsm.Key) bool { return k.Label == "protected" && k.WrapTrusted })
	if i < 0 {
		n.t.Fatalf("the domain has no protected key: %+v", objects.Keys)
	}

	signer := noError(token.Signer(objects.Keys[i]))
	digest := sha256.Sum256(nil)
	signature, err := signer.Sign(rand.Reader, digest[:], crypto.SHA256)
	if err == nil {
		err = rsa.VerifyPKCS1v15(signer.Public().(*rsa.PublicKey), crypto.SHA256, digest[:], signature)
	}
	if err != nil {
		n.t.Errorf("the protected key does not sign: %v", err)
	}
}

// checkRevocations compares the stored list, and signs the next one, which adds the revocation that came after it.
func (n *releasedNode) checkRevocations() {
	t := n.t
	download := func(flags ...string) []byte {
		file := filepath.Join(t.TempDir(), "root.crl")
		n.must("", append([]string{"keys", "crl", "show", demoCA, "root", "--file", file}, flags...)...)
		return noError(os.ReadFile(file))
	}

	n.must("", "keys", "crl", "confirm", demoCA, "root") // a restore or a forced recovery may have lost a list
	if !bytes.Equal(download("--outdated"), n.CRL) {
		t.Error("the stored revocation list has changed")
	}

	n.must("", "keys", "crl", "sign", demoCA, "root")
	old := noError(x509.ParseRevocationList(n.CRL))
	next := noError(x509.ParseRevocationList(download()))
	if err := next.CheckSignatureFrom(noError(x509.ParseCertificate(n.Certificates["root"]))); err != nil {
		t.Errorf("the next revocation list: %v", err)
	}

	entries := next.RevokedCertificateEntries
	kept := slices.ContainsFunc(entries, func(e x509.RevocationListEntry) bool { return bytes.Equal(e.Raw, old.RevokedCertificateEntries[0].Raw) })
	if !kept || len(entries) != 2 || next.Number.Cmp(old.Number) <= 0 {
		t.Errorf("list %v follows list %v with the entries %+v", next.Number, old.Number, entries)
	}
}

func (n *releasedNode) checkIsolation() {
	for path, want := range map[string]string{"isolated": "true", "excluded.0": demoUser} {
		if got := n.field(path, "slots", "isolation", "team"); got != want {
			n.t.Errorf("the isolation has %s = %q, want %q", path, got, want)
		}
	}
	if got := n.field("roles.0.slots.0", "people", "show", "ida"); got != "team" {
		n.t.Errorf("the officer of the isolated slot has a role for %q", got)
	}
	if got := n.field("0.act", "policies", "list", "--slot", "team"); got != "key.destroy" {
		n.t.Errorf("the policy of the isolated slot covers %q", got)
	}
}
