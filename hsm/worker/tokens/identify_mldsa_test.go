package tokens

import (
	"bytes"
	"encoding/pem"
	"os"
	"testing"

	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// TestPairMLDSA finds public keys for the signatures that OpenSSL made, among objects that all have one ID. No module is asked;
// `make test-devices` has real ones.
func TestPairMLDSA(t *testing.T) {
	read := func(name string) []byte {
		b, err := os.ReadFile("../../../testdata/mldsa/" + name)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}

	stored := func(class uint, a ...*pkcs11.Attribute) p11.Object {
		o := p11.Object{Class: class, Values: map[uint][]byte{pkcs11.CKA_ID: {1}}}
		for _, one := range a {
			o.Values[one.Type] = one.Value
		}
		o.Pairing = o.OwnPairing()
		return o
	}

	publicObject := func(spki []byte) p11.Object {
		kt, a, err := p11.PublicAttributes(spki, nil)
		if err != nil {
			t.Fatal(err)
		}
		return stored(pkcs11.CKO_PUBLIC_KEY, append(a, p11.Attr(pkcs11.CKA_KEY_TYPE, kt))...)
	}

	for _, typ := range pubkey.MLDSATypes() {
		_, other, err := p11.SoftwareMLDSA(typ)
		if err != nil {
			t.Fatal(err)
		}

		own := read(typ + ".pub")
		certificate, _ := pem.Decode(read(typ + ".crt"))
		private := stored(pkcs11.CKO_PRIVATE_KEY, p11.Attr(pkcs11.CKA_KEY_TYPE, p11.KeyTypeMLDSA), p11.ParameterSet(typ))
		private.Proof = p11.Proof{Message: read("message"), Signature: read(typ + ".sig")}
		if TypeNameOf(private) != typ {
			t.Errorf("an %s key is called %s", typ, TypeNameOf(private))
		}

		for name, c := range map[string]struct {
			beside p11.Object
			want   []byte
		}{
			"its public key":     {publicObject(own), own},
			"its certificate":    {stored(pkcs11.CKO_CERTIFICATE, p11.Attr(pkcs11.CKA_VALUE, certificate.Bytes)), own},
			"nothing of its own": {},
		} {
			found := new(Worker).Identify(0, 1, private, PublicKeys(p11.ObjectMap{1: private, 2: publicObject(other), 3: c.beside}))
			if !bytes.Equal(found.Public, c.want) || (found.Unverified.Code == 0) != (c.want != nil) {
				t.Errorf("%s beside %s: another public key, or the doubt %q", typ, name, found.Unverified)
			}
		}
	}

	if o := stored(pkcs11.CKO_PRIVATE_KEY, p11.Attr(pkcs11.CKA_KEY_TYPE, p11.KeyTypeMLDSA)); TypeNameOf(o) != "0x4A" || o.Kind != "" {
		t.Errorf("a key without a parameter set is called %s", TypeNameOf(o))
	}
}
