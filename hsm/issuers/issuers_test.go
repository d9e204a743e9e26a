package issuers

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/hsm"
)

// certificate returns a certificate for a new key, and that key. Its signature does not matter.
func certificate(t *testing.T, subject, issuer string) (der, public []byte) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}

	named := func(name string) *x509.Certificate { return &x509.Certificate{Subject: pkix.Name{CommonName: name}} }
	der, err = x509.CreateCertificate(rand.Reader, named(subject), named(issuer), key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}

	public, err = x509.MarshalPKIXPublicKey(key.Public())
	if err != nil {
		t.Fatal(err)
	}
	return der, public
}

func TestCheckID(t *testing.T) {
	ca, _ := certificate(t, "ca", "ca")
	lost, lostKey := certificate(t, "mail", "ca")
	leaf, leafKey := certificate(t, "www", "ca")
	stored := []hsm.Certificate{{ID: []byte("ca"), DER: ca}, {ID: []byte("mail"), DER: lost}, {ID: []byte("www"), DER: leaf}, {DER: ca}}
	for _, der := range [][]byte{leaf, ca} {
		stored = append(stored, hsm.Certificate{ID: []byte("chain"), DER: der}, hsm.Certificate{ID: []byte("mixed"), DER: der})
	}
	stored = append(stored, hsm.Certificate{ID: []byte("mixed"), DER: lost})

	for name, c := range map[string]struct {
		public  []byte
		id      string
		refused bool
	}{
		"a free ID":                        {leafKey, "free", false},
		"the ID of its CA":                 {leafKey, "ca", true},
		"the ID of another certificate":    {leafKey, "mail", true},
		"the ID of its own certificate":    {lostKey, "mail", false},
		"the ID of its whole chain":        {leafKey, "chain", false},
		"its chain, and that of another":   {leafKey, "mixed", true},
		"a new key with the ID of a CA":    {nil, "ca", true},
		"a new key whose device has no ID": {nil, "", false},
	} {
		if err := CheckID(stored, c.public, []byte(c.id)); (err != nil) != c.refused {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestChainOf(t *testing.T) {
	root, _ := certificate(t, "root", "root")
	ca, _ := certificate(t, "ca", "root")
	crossed, _ := certificate(t, "root", "ca")
	sibling, _ := certificate(t, "mail", "ca")
	leaf, leafKey := certificate(t, "www", "ca")
	newRoot, newRootKey := certificate(t, "root", "root")

	for name, c := range map[string]struct {
		public      []byte
		given, want Chain
	}{
		"a chain in any order":          {leafKey, Chain{root, sibling, leaf, ca}, Chain{leaf, ca, root}},
		"a chain with a gap":            {leafKey, Chain{leaf, root}, Chain{leaf}},
		"the chain of another key":      {leafKey, Chain{sibling, ca, root}, nil},
		"a secret key":                  {nil, Chain{leaf, ca, root}, nil},
		"an earlier root with its name": {newRootKey, Chain{root, newRoot}, Chain{newRoot}},
		"CAs that certify each other":   {leafKey, Chain{leaf, ca, crossed}, Chain{leaf, ca, crossed}},
		"something unreadable":          {leafKey, Chain{[]byte("junk"), leaf, ca}, Chain{leaf, ca}},
	} {
		if got := ChainOf(c.public, c.given); !slices.EqualFunc(got, c.want, bytes.Equal) {
			t.Errorf("%s: got %d certificates, which are not the %d expected ones", name, len(got), len(c.want))
		}
	}
}
