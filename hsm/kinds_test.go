package hsm_test

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"reflect"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/miekg/pkcs11"
)

// Keys as other programs make them: each travels from one SoftHSM to another, and is the same there, attribute by attribute.
func TestKindsTravel(t *testing.T) {
	config := hsmtest.SoftHSM(t, t.TempDir())
	module := hsmtest.Start(t, config)
	from := hsmtest.NewToken(t, module, "source")
	to := newReceiver(t, hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "target"))
	other := hsmtest.NewForeign(t, config, "source", hsmtest.Code)
	created := other.CreateKinds()

	keys := objects(t, from).Keys
	if len(keys) != created {
		t.Fatalf("%d keys are listed", len(keys))
	}

	envelope, incoming := send(t, from, to, keys...)
	arrived := receive(t, to, envelope, incoming)
	found := map[string]hsm.Key{}
	for _, k := range objects(t, to.tok).Keys {
		found[string(k.ID)] = k
	}

	for i, k := range keys {
		if arrived[i].Err != nil {
			t.Errorf("%s: %v", k.Name(), arrived[i].Err)
			continue
		}
		if got, want := comparable(found[string(k.ID)]), comparable(k); !reflect.DeepEqual(got, want) {
			t.Errorf("%s was\n%+v and is\n%+v", k.Name(), want, got)
		}
	}
}

// SoftHSM 2.6 fills values up with zeros when it wraps them. HMAC does so too, but not with long ones.
func TestFilled(t *testing.T) {
	config := hsmtest.SoftHSM(t, t.TempDir())
	tok := hsmtest.NewToken(t, hsmtest.Start(t, config), "filled")
	other := hsmtest.NewForeign(t, config, "filled", hsmtest.Code)
	for _, size := range []int{63, 64, 65, 72} {
		other.CreateFrom(hsmtest.Template{pkcs11.CKA_TOKEN: true, pkcs11.CKA_CLASS: pkcs11.CKO_SECRET_KEY, pkcs11.CKA_KEY_TYPE: pkcs11.CKK_GENERIC_SECRET,
			pkcs11.CKA_ID: []byte{byte(size)}, pkcs11.CKA_EXTRACTABLE: true, pkcs11.CKA_VALUE: bytes.Repeat([]byte{1}, size)})
	}
	fills := !hsmtest.SoftHSM27(t)
	for _, k := range objects(t, tok).Keys {
		if k.Filled != (fills && k.ID[0] == 65) {
			t.Errorf("a secret of %d bytes: filled up %v", k.ID[0], k.Filled)
		}
	}
}

// comparable is a key without what differs from token to token.
func comparable(k hsm.Key) hsm.Key {
	k.Ref = hsm.Ref{}
	k.Local = false
	k.Start = time.Time{}
	k.End = time.Time{}
	if k.Class == hsm.SecretKey {
		k.Bits = 0 // SoftHSM forgets it
	}
	return k
}

// What a template guards must not be open elsewhere: such keys are known by it, and stay.
func TestTemplates(t *testing.T) {
	config := hsmtest.SoftHSM(t, t.TempDir())
	tok := hsmtest.NewToken(t, hsmtest.Start(t, config), "templates")
	other := hsmtest.NewForeign(t, config, "templates", hsmtest.Code)
	other.GenerateGuarded([]byte("kek"), hsmtest.Template{pkcs11.CKA_SENSITIVE: true, pkcs11.CKA_EXTRACTABLE: false})
	other.GenerateKey(pkcs11.CKM_AES_KEY_GEN, hsmtest.Template{pkcs11.CKA_TOKEN: true, pkcs11.CKA_VALUE_LEN: 32, pkcs11.CKA_ID: "free"})
	for _, k := range objects(t, tok).Keys {
		if k.Templates != (string(k.ID) == "kek") {
			t.Errorf("%s: templates %v", k.Name(), k.Templates)
		}
	}
}

// A secret is recognized by its check value, so that must not change when SoftHSM is upgraded.
func TestCheckValuesOfShortSecrets(t *testing.T) {
	config := hsmtest.SoftHSM(t, t.TempDir())
	tok := hsmtest.NewToken(t, hsmtest.Start(t, config), "short")
	other := hsmtest.NewForeign(t, config, "short", hsmtest.Code)
	for size := 9; size <= 33; size++ {
		other.CreateFrom(hsmtest.Template{pkcs11.CKA_TOKEN: true, pkcs11.CKA_CLASS: pkcs11.CKO_SECRET_KEY, pkcs11.CKA_KEY_TYPE: pkcs11.CKK_GENERIC_SECRET,
			pkcs11.CKA_ID: []byte{byte(size)}, pkcs11.CKA_EXTRACTABLE: true, pkcs11.CKA_VALUE: bytes.Repeat([]byte{1}, size)})
	}

	checks := make([][]byte, 34)
	for _, k := range objects(t, tok).Keys {
		checks[k.ID[0]] = k.Check
		if len(k.Check) == 0 {
			t.Errorf("a secret of %d bytes has no check value", k.ID[0])
		}
	}

	const want = "4acbce112fc5d4fae352a649d00acb7f54aaedce300c2ce52420783787231609" // from SoftHSM 2.6.1
	if got := fmt.Sprintf("%x", sha256.Sum256(bytes.Join(checks, nil))); got != want {
		t.Errorf("the check values have the digest %s", got)
	}
}
