package worker

import (
	"bytes"
	"encoding/pem"
	"os"
	"testing"

	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// TestPairMLDSA finds public keys for the signatures that OpenSSL made, among objects that all have one ID. No module is asked;
// `make test-devices` has real ones.
func TestPairMLDSA(t *testing.T) {
	read := func(name string) []byte {
		b, err := os.ReadFile("../../testdata/mldsa/" + name)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}

	stored := func(class uint, a ...*pkcs11.Attribute) object {
		o := object{class: class, values: map[uint][]byte{pkcs11.CKA_ID: {1}}}
		for _, one := range a {
			o.values[one.Type] = one.Value
		}
		o.pairing = o.ownPairing()
		return o
	}

	publicObject := func(spki []byte) object {
		kt, a, err := publicAttributes(spki, nil)
		if err != nil {
			t.Fatal(err)
		}
		return stored(pkcs11.CKO_PUBLIC_KEY, append(a, attr(pkcs11.CKA_KEY_TYPE, kt))...)
	}

	for _, typ := range pubkey.MLDSATypes() {
		_, other, err := softwareMLDSA(typ)
		if err != nil {
			t.Fatal(err)
		}

		own := read(typ + ".pub")
		certificate, _ := pem.Decode(read(typ + ".crt"))
		private := stored(pkcs11.CKO_PRIVATE_KEY, attr(pkcs11.CKA_KEY_TYPE, keyTypeMLDSA), parameterSet(typ))
		private.proof = proof{message: read("message"), signature: read(typ + ".sig")}
		if private.typeName() != typ {
			t.Errorf("an %s key is called %s", typ, private.typeName())
		}

		for name, c := range map[string]struct {
			beside object
			want   []byte
		}{
			"its public key":     {publicObject(own), own},
			"its certificate":    {stored(pkcs11.CKO_CERTIFICATE, attr(pkcs11.CKA_VALUE, certificate.Bytes)), own},
			"nothing of its own": {},
		} {
			found := new(worker).identify(0, 1, private, publicKeys(objectMap{1: private, 2: publicObject(other), 3: c.beside}))
			if !bytes.Equal(found.public, c.want) || (found.doubt.Code == 0) != (c.want != nil) {
				t.Errorf("%s beside %s: another public key, or the doubt %q", typ, name, found.doubt)
			}
		}
	}

	if o := stored(pkcs11.CKO_PRIVATE_KEY, attr(pkcs11.CKA_KEY_TYPE, keyTypeMLDSA)); o.typeName() != "0x4A" || o.kind != "" {
		t.Errorf("a key without a parameter set is called %s", o.typeName())
	}
}
