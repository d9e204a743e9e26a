package keyforms

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"reflect"
	"slices"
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
	for i, change := range []func(){
		func() { o.Keys[0].Label = "named" },
		func() { o.Keys[0].Extractable = true },
		func() { o.Certificates = append(o.Certificates, certificate("key", "CA")) },
		func() { o.Certificates = append(o.Certificates, certificate("CA", "CA")) },
		func() { o.Certificates[0].Label = "alias" },
		func() { o.Certificates[0] = certificate("key", "CA") },
		func() {
			o.Keys = append(o.Keys, hsm.Key{Ref: hsm.Ref{Epoch: 1}, Class: hsm.PrivateKey, Type: "Ed25519", ID: []byte("twin"), Public: spki})
		},
		func() { o.Keys = o.Keys[:1] },
		func() { o.Certificates = append(o.Certificates, certificate("astray", "CA")) },
		func() { o.Certificates = o.Certificates[:2] },
		func() { o.Keys = nil },
	} {
		before := memo.Held(o)
		change()
		if got, want := memo.Held(o), Held(o); !reflect.DeepEqual(got, want) || reflect.DeepEqual(got, before) {
			t.Errorf("change %d: from %+v to %+v, want %+v", i, before, got, want)
		}
		for fp := range before {
			if !slices.Contains(memo.Changed(), fp) {
				t.Errorf("change %d is not noted", i)
			}
		}
	}
}

func TestMemoNotesOnlyTheNewKey(t *testing.T) {
	var memo Memo
	var o hsm.Objects
	for i := range 3 {
		o.Keys = append(o.Keys, hsm.Key{Ref: hsm.Ref{Epoch: uint64(i)}, Class: hsm.PrivateKey, ID: []byte{byte(i)}, Public: []byte{byte(i)}})
		memo.Held(o)
		if want := []string{Fingerprint(o.Keys[i])}; !slices.Equal(memo.Changed(), want) {
			t.Errorf("with key %d, %v have changed, want %v", i, memo.Changed(), want)
		}
	}
}
