package certs

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// A party has a name and a key.
type party struct {
	name string
	key  ed25519.PrivateKey
}

func newParty(name string) party {
	_, key, _ := ed25519.GenerateKey(nil)
	return party{name, key}
}

// certifies returns a CA certificate that ends in some days.
func (by party) certifies(t *testing.T, p party, days int, changes ...func(c, issuer *x509.Certificate)) *Certificate {
	t.Helper()
	template := func(p party) *x509.Certificate {
		return &x509.Certificate{
			Subject:               pkix.Name{CommonName: p.name},
			SubjectKeyId:          p.key[32:40],
			NotBefore:             time.Now().AddDate(-1, 0, 0),
			NotAfter:              time.Now().AddDate(0, 0, days),
			IsCA:                  true,
			BasicConstraintsValid: true,
		}
	}

	c := template(p)
	issuer := template(by)
	c.AuthorityKeyId = issuer.SubjectKeyId
	for _, change := range changes {
		change(c, issuer)
	}

	der, err := x509.CreateCertificate(rand.Reader, c, issuer, p.key.Public(), by.key)
	if err != nil {
		t.Fatal(err)
	}
	return workshop{t: t}.parse(der)
}

// TestChains compares the chains that are found, and whether they are complete and valid, with the verdict of OpenSSL.
func TestChains(t *testing.T) {
	w := newWorkshop(t)
	old := newParty("Old")
	root := newParty("Root")
	next := newParty("Root")
	ca := newParty("CA")
	server := newParty("www")
	oldRoot := old.certifies(t, old, -5)
	self := root.certifies(t, root, 900)
	cross := old.certifies(t, root, 2000)
	back := root.certifies(t, old, 900)
	sub := root.certifies(t, ca, 10)
	renewed := root.certifies(t, ca, 500)
	expired := root.certifies(t, ca, -1)
	leaf := ca.certifies(t, server, 5)
	rollover := root.certifies(t, next, 900)
	underNext := next.certifies(t, ca, 100)
	spelled := root.certifies(t, ca, 100, func(_, issuer *x509.Certificate) { issuer.Subject.CommonName = "  ROOT " })
	noCA := root.certifies(t, ca, 100, func(c, _ *x509.Certificate) { c.IsCA = false })
	otherID := root.certifies(t, ca, 100, func(c, _ *x509.Certificate) { c.SubjectKeyId = []byte{1} })
	pinned := ca.certifies(t, server, 5, func(c, _ *x509.Certificate) {
		c.ExtraExtensions = []pkix.Extension{{Id: []int{2, 5, 29, 35}, Value: Authority{Issuer: sub.Issuer, Serial: sub.Serial}.Extension().Value}}
	})

	type list = []*Certificate
	for name, c := range map[string]struct {
		pool, want list
		reason     string
	}{
		"cross-certificate":      {list{oldRoot, cross, self, sub}, list{leaf, sub, self}, ""},
		"only an expired root":   {list{oldRoot, cross, sub}, list{leaf, sub, cross, oldRoot}, ""},
		"loop":                   {list{back, cross, sub}, list{leaf, sub, cross, back}, ""},
		"renewed issuer":         {list{expired, sub, renewed, self}, list{leaf, renewed, self}, ""},
		"expired issuer":         {list{expired, self}, list{leaf, expired, self}, ""},
		"rollover":               {list{self, rollover, underNext}, list{leaf, underNext, rollover, self}, ""},
		"name spelled otherwise": {list{spelled, self}, list{leaf, spelled, self}, ""},
		"issuer named by serial": {list{renewed, sub, self}, list{pinned, sub, self}, ""},
		"other serial":           {list{renewed, self}, list{pinned}, "serial number"},
		"other key":              {list{root.certifies(t, newParty("CA"), 100), self}, list{leaf}, "signature is wrong"},
		"other key identifier":   {list{otherID, self}, list{leaf}, "key identifier"},
		"no CA":                  {list{noCA, self}, list{leaf}, "not a CA certificate"},
	} {
		got := ChainOf(c.want[0], nil, c.pool, time.Now())
		if !slices.Equal(got.Certificates, c.want) || (got.Reason == nil) != (c.reason == "") || !strings.Contains(fmt.Sprint(got.Reason), c.reason) {
			t.Errorf("%s: %d certificates up to %s: %v", name, len(got.Certificates), got.Last().Subject, got.Reason)
		}

		files := map[string]string{"leaf": c.want[0].PEM(), "roots": oldRoot.PEM()}
		for _, one := range c.pool {
			files[map[bool]string{true: "roots", false: "others"}[one.SelfSigned()]] += one.PEM()
		}

		for file, text := range files {
			if err := os.WriteFile(filepath.Join(w.dir, file), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}

		good := got.Complete && !slices.ContainsFunc(got.Certificates, func(c *Certificate) bool { return c.Expired(time.Now()) })
		if out, err := w.try("verify -no-CApath -no-CAstore -CAfile roots -untrusted others leaf"); good != (err == nil) {
			t.Errorf("%s: good: %t, but OpenSSL says %s", name, good, out)
		}
	}

	if got := ChainOf(leaf, list{sub}, list{renewed, self}, time.Now()); got.Certificates[1] != sub {
		t.Error("the preferred issuer is not taken")
	}
	if rollover.SelfSigned() || !rollover.SelfIssued() {
		t.Error("a rollover certificate counts as self-signed")
	}
}

// Twelve CAs that all certify each other have millions of paths.
func TestChainSearchIsBounded(t *testing.T) {
	var parties []party
	var pool []*Certificate
	for n := range 12 {
		parties = append(parties, newParty(fmt.Sprint("CA ", n)))
		for _, p := range parties[:n] {
			pool = append(pool, p.certifies(t, parties[n], 10), parties[n].certifies(t, p, 10))
		}
	}
	if got := ChainOf(pool[0], nil, pool, time.Now()); got.Complete || len(got.Certificates) > maxChain {
		t.Errorf("%d certificates, complete: %t", len(got.Certificates), got.Complete)
	}
}

func TestOldRootInPKCS7(t *testing.T) {
	w := newWorkshop(t)
	w.run("req -new -newkey ec -pkeyopt ec_paramgen_curve:brainpoolP256r1 -nodes -subj /CN=Root -keyout root.key -out root.csr")
	if _, err := w.try("req -x509v1 -config /dev/null -subj /CN=Root -key root.key -set_serial -5 -out root.pem"); err != nil {
		w.run("x509 -req -in root.csr -key root.key -set_serial -5 -out root.pem") // before OpenSSL 3.2, version 1 is the default
	}

	w.run("req -new -newkey ed25519 -nodes -subj /CN=www -keyout www.key -out www.csr")
	w.run("x509 -req -in www.csr -CA root.pem -CAkey root.key -out www.pem")
	w.run("crl2pkcs7 -nocrl -certfile www.pem -certfile root.pem -outform DER -out der")
	w.run("cms -sign -stream -nodetach -in www.csr -signer root.pem -inkey root.key -certfile www.pem -outform DER -out ber")
	block, _ := pem.Decode(w.read("www.pem"))
	if !bytes.HasPrefix(w.read("ber"), []byte{0x30, 0x80}) {
		t.Fatal("the file has no indefinite length")
	}

	for _, name := range []string{"der", "ber"} {
		file := w.read(name)
		found, err := InPKCS7(file)
		if err != nil || len(found) != 2 {
			t.Fatalf("%s: %d certificates: %v", name, len(found), err)
		}

		chain := ChainOf(w.parse(block.Bytes), nil, []*Certificate{w.parse(found[0]), w.parse(found[1])}, time.Now())
		if !chain.Complete || chain.Last().Serial.Cmp(big.NewInt(-5)) != 0 {
			t.Errorf("%s: %d certificates: %v", name, len(chain.Certificates), chain.Reason)
		}

		for n := range file {
			if _, err := InPKCS7(file[:n]); err == nil {
				t.Errorf("%s: its first %d bytes are accepted", name, n)
			}
		}
	}
}

func FuzzChain(f *testing.F) {
	p := newParty("Root")
	template := &x509.Certificate{Subject: pkix.Name{CommonName: p.name}, IsCA: true, BasicConstraintsValid: true}
	der, err := x509.CreateCertificate(rand.Reader, template, template, p.key.Public(), p.key)
	if err != nil {
		f.Fatal(err)
	}

	f.Add(slices.Concat([]byte{0x30, 0x80}, signedData.der(), []byte{0xa0, 0x80, 0x30, 0x80, 2, 1, 1, 0x31, 0, 0x30, 0, 0xa0, 0x80}, der, make([]byte, 8)))
	f.Fuzz(func(t *testing.T, file []byte) {
		found, _ := InPKCS7(file)
		var pool []*Certificate
		for _, der := range found {
			if c, err := Parse(der); err == nil {
				pool = append(pool, c)
			}
		}
		for _, c := range pool {
			if chain := ChainOf(c, nil, pool, time.Now()); chain.Certificates[0] != c {
				t.Fatal("the chain is that of another certificate")
			}
		}
	})
}
