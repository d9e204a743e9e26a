package keysync

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/reconcile"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage/entries"
	"github.com/keyferry/keyferry/pki/pubkey"
)

func TestSubjectFollowsTheCurrentCertificate(t *testing.T) {
	public, signer, _ := ed25519.GenerateKey(nil)
	bare := hsm.Incoming{Key: hsm.Key{Class: hsm.PrivateKey, ID: []byte{1}, PublicObject: true, PublicStored: hsm.Stored{ID: []byte{1}}}}
	bare.Public, _ = x509.MarshalPKIXPublicKey(public)
	certified := func(name string, year int) hsm.Incoming {
		c := &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotAfter: time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)}
		der, err := x509.CreateCertificate(rand.Reader, c, c, public, signer)
		if err != nil {
			t.Fatal(err)
		}

		names, _ := pubkey.CertificateNames(der)
		k := bare
		k.PublicStored.Subject = names.Subject
		k.Certificates = []hsm.Certificate{{ID: k.ID, Label: name, DER: der}}
		return k
	}

	earlier := certified("earlier", 2040)
	later := certified("later", 2041)
	labeled := bare
	labeled.PublicStored.Label = "a program's own"
	for name, c := range map[string]struct {
		have, in hsm.Incoming
		version  reconcile.Version // of the public key object on the token
		follows  bool
	}{
		"the first certificate":  {bare, later, 0, true},
		"a later certificate":    {earlier, later, 0, true},
		"an earlier certificate": {later, earlier, 0, false},
		"another label too":      {labeled, later, 0, false},
		"a reported change":      {bare, later, 7, false},
	} {
		mine := entries.Of(c.have.Key, c.have.Certificates)
		object := mine.Object(reconcile.Public)
		object.Label.Version = c.version
		mine.Put(object)

		u := update{offered: entries.Of(c.in.Key, c.in.Certificates)}
		u.goal = reconcile.Merge(reconcile.Copy{Entry: mine}, reconcile.Copy{Entry: u.offered})
		u.to = u.goal.Follow(mine, u.offered)
		u.followSubject(c.have, c.in, mine)
		if written := entries.Adaptation(c.have, c.in, mine, u.to).Like.PublicObject; written != c.follows {
			t.Errorf("%s: the public key object is written: %t", name, written)
		}
	}
}
