package keyforms

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"reflect"
	"testing"

	"github.com/keyferry/keyferry/hsm"
)

// After each kind of change, a memo gives the same as a new computation.
func TestMemo(t *testing.T) {
	public, private, _ := ed25519.GenerateKey(nil)
	spki, _ := x509.MarshalPKIXPublicKey(public)
	certificate := func(subject, issuer string) hsm.Certificate {
		named := func(name string) *x509.Certificate { return &x509.Certificate{Subject: pkix.Name{CommonName: name}} }
		der, err := x509.CreateCertificate(rand.Reader, named(subject), named(issuer), public, private)
		if err != nil {
			t.Fatal(err)
		}
		return hsm.Certificate{ID: []byte(subject), DER: der}
	}

	var memo Memo
	o := hsm.Objects{Keys: []hsm.Key{{Class: hsm.PrivateKey, Type: "Ed25519", ID: []byte("key"), Public: spki}}}
	protocol := ProtocolStored
	for i, change := range []func(){
		func() { o.Keys[0].Label = "named" },
		func() { o.Keys[0].Extractable = true },
		func() { o.Certificates = append(o.Certificates, certificate("key", "CA")) },
		func() { o.Certificates = append(o.Certificates, certificate("CA", "CA")) },
		func() { o.Certificates[0].Label = "alias" },
		func() { o.Certificates[0] = certificate("key", "CA") },
		func() { protocol-- },
		func() { o.Keys = nil },
	} {
		before := memo.Held(o, protocol)
		change()
		if got, want := memo.Held(o, protocol), Held(o, protocol); !reflect.DeepEqual(got, want) || reflect.DeepEqual(got, before) {
			t.Errorf("change %d: from %+v to %+v, want %+v", i, before, got, want)
		}
	}
}
