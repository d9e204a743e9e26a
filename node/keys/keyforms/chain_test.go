package keyforms

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"testing"

	"github.com/keyferry/keyferry/cluster/reconcile"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage/entries"
)

// An issuer is copied with a key also if the key's certificate spells its name differently, or has that name itself.
func TestIssuersGoWithTheirKey(t *testing.T) {
	_, rootKey, _ := ed25519.GenerateKey(nil)
	public, _, _ := ed25519.GenerateKey(nil)
	named := func(name string, id byte) *x509.Certificate {
		return &x509.Certificate{Subject: pkix.Name{CommonName: name}, SubjectKeyId: []byte{id}, AuthorityKeyId: []byte{1}}
	}

	signed := func(c *x509.Certificate, issuer string, public ed25519.PublicKey) hsm.Certificate {
		der, err := x509.CreateCertificate(rand.Reader, c, named(issuer, 1), public, rootKey)
		if err != nil {
			t.Fatal(err)
		}
		return hsm.Certificate{ID: c.SubjectKeyId, DER: der}
	}

	root := signed(named("Root", 1), "Root", rootKey.Public().(ed25519.PublicKey))
	key := hsm.Key{Class: hsm.PrivateKey, ID: []byte{2}}
	key.Public, _ = x509.MarshalPKIXPublicKey(public)
	for name, own := range map[string]hsm.Certificate{
		"spelling": signed(named("Issuing", 2), "ROOT ", public),
		"rollover": signed(named("Root", 2), "Root", public),
	} {
		list := NewCertificateIndex(hsm.Objects{Keys: []hsm.Key{key}, Certificates: []hsm.Certificate{root, own}}).Of(key)
		with := entries.Of(key, list)
		without := entries.Of(key, []hsm.Certificate{own})
		if to := reconcile.Merge(reconcile.Copy{Entry: with}, reconcile.Copy{Entry: without}).Follow(without, with); !to.HasIssuer(entries.Digest(root.DER)) {
			t.Errorf("%s: %d certificates go with the key, and another node gets the issuers %v", name, len(list), to.Issuers)
		}
	}
}

func TestStrayCertificateIsNotCopied(t *testing.T) {
	key := hsm.Key{Class: hsm.PrivateKey, ID: []byte{1}}
	public, signer, _ := ed25519.GenerateKey(nil)
	key.Public, _ = x509.MarshalPKIXPublicKey(public)
	signed := func(subject, issuer string, public ed25519.PublicKey) hsm.Certificate {
		named := func(name string) *x509.Certificate { return &x509.Certificate{Subject: pkix.Name{CommonName: name}} }
		der, err := x509.CreateCertificate(rand.Reader, named(subject), named(issuer), public, signer)
		if err != nil {
			t.Fatal(err)
		}
		return hsm.Certificate{ID: key.ID, Label: subject, DER: der}
	}

	other, _, _ := ed25519.GenerateKey(nil)
	o := hsm.Objects{Keys: []hsm.Key{key},
		Certificates: []hsm.Certificate{signed("stranger", "CA", other), signed("CA", "Root", other), signed("www", "CA", public)}}
	if list := NewCertificateIndex(o).Packaged(key); len(list) != 2 || list[0].Label != "www" || list[1].Label != "CA" {
		t.Errorf("the package has %+v", list)
	}
	if h := Held(o)[Fingerprint(key)]; h.Certificates != 2 || len(h.Summaries.Items()) != 3 {
		t.Errorf("the report has %d certificates, and the summaries %+v", h.Certificates, h.Summaries.Items())
	}
}

// Each of these certificates has the ID of a key, and is neither for that key nor in its chain. It is reported, and not copied.
func TestOtherStrayCertificates(t *testing.T) {
	public, signer, _ := ed25519.GenerateKey(nil)
	neighbor, _, _ := ed25519.GenerateKey(nil)
	lost, _, _ := ed25519.GenerateKey(nil)
	keyOf := func(id byte, public ed25519.PublicKey) hsm.Key {
		der, _ := x509.MarshalPKIXPublicKey(public)
		return hsm.Key{Ref: hsm.Ref{Handle: uint(id)}, Class: hsm.PrivateKey, ID: []byte{id}, Public: der}
	}

	key := keyOf(1, public)
	signed := func(subject string, keyID byte, public ed25519.PublicKey) hsm.Certificate {
		c := &x509.Certificate{Subject: pkix.Name{CommonName: subject}, SubjectKeyId: []byte{keyID}}
		ca := &x509.Certificate{Subject: pkix.Name{CommonName: "CA"}, SubjectKeyId: []byte{9}}
		der, err := x509.CreateCertificate(rand.Reader, c, ca, public, signer)
		if err != nil {
			t.Fatal(err)
		}
		return hsm.Certificate{ID: key.ID, Label: subject, DER: der}
	}

	ed448 := signed("lost", 7, lost)
	ed448.DER = bytes.Replace(ed448.DER, []byte("\x2b\x65\x70\x03\x21"), []byte("\x2b\x65\x71\x03\x21"), 1)
	for name, stray := range map[string]hsm.Certificate{
		"for a key of an unknown kind": ed448,
		"for an earlier key of the CA": signed("CA", 8, lost),
		"for another key on the token": signed("neighbor", 2, neighbor),
	} {
		o := hsm.Objects{Keys: []hsm.Key{key, keyOf(2, neighbor)}, Certificates: []hsm.Certificate{stray, signed("www", 1, public)}}
		if list := NewCertificateIndex(o).Packaged(key); len(list) != 1 || list[0].Label != "www" {
			t.Errorf("%s: the package has %d certificates", name, len(list))
		}
		if list := Held(o)[Fingerprint(key)].Summaries.Items(); len(list) != 2 || !list[1].Foreign {
			t.Errorf("%s: the report has the summaries %+v", name, list)
		}
	}
}
