package hsm_test

import (
	"bytes"
	"crypto/ecdh"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/miekg/pkcs11"
)

// TestPair: each private key is listed with its own public key, whatever stands beside it, and one that cannot prove which
// that is says so. Nobody changes such a key.
func TestPair(t *testing.T) {
	cfg := hsmtest.SoftHSM(t, t.TempDir())
	tok := hsmtest.NewToken(t, hsmtest.Start(t, cfg), "pairs")
	p := pairs{t, hsmtest.NewForeign(t, cfg, "pairs", hsmtest.Code), map[string]string{}, map[string]hsm.UnverifiedCode{}}
	for name, curve := range map[string]elliptic.Curve{"P-256": elliptic.P256(), "P-384": elliptic.P384(), "P-521": elliptic.P521()} {
		p.onCurve(name, curve)
	}

	p.otherTypes()
	p.otherCurves(tok)
	p.certified()
	p.inDoubt()

	o := objects(t, tok)
	for _, k := range o.Keys {
		if string(k.Public) != p.want[k.Label] {
			t.Errorf("%s has another public key", k.Label)
		}
		if k.Unverified.Code != p.doubts[k.Label] || (k.Unverified.String() != "") != (k.Unverified.Code != 0) {
			t.Errorf("%s: doubt %d, want %d: %s", k.Label, k.Unverified.Code, p.doubts[k.Label], k.Unverified)
		}
		if bare := strings.Contains(k.Label, "alone") || k.Label == "certified"; k.PublicObject == bare && k.Unverified.Code == 0 {
			t.Errorf("%s: a public key stands beside it: %v", k.Label, k.PublicObject)
		}
		if k.Label == "certified" && k.Alias != "old" {
			t.Errorf("it is called %q by a certificate", k.Alias)
		}
	}

	if len(o.Keys) != len(p.want)+1 { // the twins have one label
		t.Errorf("%d keys are listed, want %d", len(o.Keys), len(p.want)+1)
	}

	for _, k := range o.Keys {
		if k.Unverified.Code == 0 || k.Unverified.Code == hsm.UnverifiedNames {
			continue
		}
		d := destroy(t, tok, k)[0]
		sealed, err := tok.Seal(t.Context(), []hsm.Key{k})
		if err != nil {
			t.Fatal(err)
		}
		renamed := tok.Rename(t.Context(), k, []byte("new"), "new")
		if d.Err == nil || d.Err.Code != hsm.InDoubt || sealed[0].Err == nil || sealed[0].Err.Code != hsm.InDoubt || hsm.CodeOf(renamed) != hsm.InDoubt {
			t.Errorf("%s, which is in doubt: destroyed %v, sealed %v, renamed %v", k.Label, d.Err, sealed[0].Err, renamed)
		}
	}

	if after := objects(t, tok); !slices.EqualFunc(o.Keys, after.Keys, func(a, b hsm.Key) bool {
		return a.Label == b.Label && bytes.Equal(a.ID, b.ID) && a.Extractable == b.Extractable
	}) {
		t.Error("a key in doubt was changed")
	}
}

// pairs are key pairs that another program puts on a token, and what is expected of them, by label.
type pairs struct {
	*testing.T
	other  *hsmtest.Foreign
	want   map[string]string // public keys
	doubts map[string]hsm.UnverifiedCode
}

func (p pairs) put(public, label string, objects ...hsmtest.Object) {
	p.Helper()
	p.want[label] = public
	for _, o := range objects {
		p.other.Create(o)
	}
}

// onCurve puts several pairs under one ID and under none, and keys that are alone or do not sign.
func (p pairs) onCurve(name string, curve elliptic.Curve) {
	agrees := []any{pkcs11.CKA_SIGN, false, pkcs11.CKA_DERIVE, true}
	for _, c := range []struct {
		label, id string
		change    []any
	}{
		{"one", "same", nil}, {"two", "same", nil}, {"three", "same", nil}, {"without ID", "", nil}, {"without ID either", "", nil}, {"alone", "alone", nil},
		{"agrees", "agrees", agrees},
		{"agrees, too", "agrees", agrees},
		{"agrees alone", "agrees", agrees},
		{"decrypts", "same", []any{pkcs11.CKA_SIGN, false, pkcs11.CKA_DECRYPT, true}},
	} {
		pair := hsmtest.NewECPair(p, curve)
		label := name + " " + c.label
		private, public := pair.Halves(c.id, label)
		objects := []hsmtest.Object{public, private.With(c.change...)}
		if strings.Contains(label, "alone") {
			objects = objects[1:]
		}
		p.put(pair.DER, label, objects...)
	}
}

func (p pairs) otherTypes() {
	for i := range 2 {
		_, ed, err := ed25519.GenerateKey(rand.Reader)
		edwards := hsmtest.NewPair(p, ed, err)
		x, err := ecdh.X25519().GenerateKey(rand.Reader)
		montgomery := hsmtest.NewPair(p, x, err)
		key, err := rsa.GenerateKey(rand.Reader, 2048)
		for name, pair := range map[string]hsmtest.Pair{"Ed25519": edwards, "X25519": montgomery, "RSA": hsmtest.NewPair(p, key, err)} {
			label := fmt.Sprint(name, " ", i)
			private, public := pair.Halves("same", label)
			p.put(pair.DER, label, public, private.With(pkcs11.CKA_PUBLIC_EXPONENT, nil))
		}
	}

	_, ed, err := ed25519.GenerateKey(rand.Reader)
	private, _ := hsmtest.NewPair(p, ed, err).Halves("alone", "Ed25519 alone")
	p.put("", "Ed25519 alone", private)
	p.doubts["Ed25519 alone"] = hsm.UnverifiedPublic
}

func (p pairs) otherCurves(tok *hsm.Token) {
	for _, curve := range []string{"P-224", "secp256k1", "brainpoolP256r1", "brainpoolP384r1"} {
		for i := range 2 {
			label := fmt.Sprint(curve, " ", i)
			made, err := tok.Generate(p.Context(), hsm.KeySpec{Type: "EC", Curve: curve, ID: []byte("same"), Label: label, Usage: hsm.UseSign, Extractable: true})
			if err != nil {
				p.Fatal(err)
			}
			if _, err := tok.Prove(made, []byte("a challenge")); err != nil {
				p.Errorf("%s: %v", label, err)
			}
			p.want[label] = string(made.Public)
		}
	}
}

// certified puts a key beside its certificates, and beside that of another key, with no public key object.
func (p pairs) certified() {
	pair := hsmtest.NewECPair(p, elliptic.P256())
	private, _ := pair.Halves("certified", "certified")
	p.put(pair.DER, "certified", hsmtest.NewECPair(p, elliptic.P256()).Certificate(p, "certified", "another"), pair.Certificate(p, "certified", "old"),
		pair.Certificate(p, "certified", "renewed"), private)
}

// inDoubt puts keys that cannot prove which they are: one of each under an ID of its own, and two under one ID.
func (p pairs) inDoubt() {
	for label, change := range map[string][]any{
		"asks":       {pkcs11.CKA_ALWAYS_AUTHENTICATE, true},
		"other ways": {pkcs11.CKA_ALLOWED_MECHANISMS, hsmtest.Number(pkcs11.CKM_ECDSA_SHA1)}, // which no proof uses
		"may not":    {pkcs11.CKA_SIGN, false, pkcs11.CKA_COPYABLE, false},
	} {
		pair := hsmtest.NewECPair(p, elliptic.P256())
		private, public := pair.Halves(label, label)
		p.put(pair.DER, label, private.With(change...), public)
		p.doubts[label] = hsm.UnverifiedUnable
		for _, n := range []string{" 1", " 2"} {
			private, public := hsmtest.NewECPair(p, elliptic.P256()).Halves("both "+label, label+n)
			p.put("", label+n, private.With(change...), public)
			p.doubts[label+n] = hsm.UnverifiedUnable
		}
	}

	p.doubts["asks"] = hsm.UnverifiedAsks
	p.doubts["asks 1"] = hsm.UnverifiedAsks
	p.doubts["asks 2"] = hsm.UnverifiedAsks
	for i, label := range []string{"short", "short twins", "short twins"} { // for a check value
		p.put("", label, hsmtest.Object{pkcs11.CKA_CLASS: hsmtest.Number(pkcs11.CKO_SECRET_KEY), pkcs11.CKA_KEY_TYPE: hsmtest.Number(pkcs11.CKK_GENERIC_SECRET),
			pkcs11.CKA_ID: "short", pkcs11.CKA_LABEL: label, pkcs11.CKA_VALUE: strings.Repeat(fmt.Sprint(i), 5)})
	}
	p.doubts["short"] = hsm.UnverifiedNames
	p.doubts["short twins"] = hsm.UnverifiedTwins
}

// TestPairFailing: a key keeps its fingerprint while its HSM fails to sign, and is in doubt until it signs. A key that asks for
// its code at each use is never asked to.
func TestPairFailing(t *testing.T) {
	behind := hsmtest.SoftHSM(t, t.TempDir())
	cfg, faulty := hsmtest.NewFaulty(t, t.TempDir(), behind)
	tok := hsmtest.NewToken(t, hsmtest.Start(t, cfg), "fails")
	other := hsmtest.NewForeign(t, behind, "fails", hsmtest.Code)
	pair := hsmtest.NewECPair(t, elliptic.P256())
	private, public := pair.Halves("key", "key")
	other.Create(public)
	faulty.Set(t, hsmtest.Fault{Call: "C_SignInit", Do: hsmtest.Crash})
	other.Create(private.With(pkcs11.CKA_ALWAYS_AUTHENTICATE, true))
	if k := objects(t, tok).Keys; len(k) != 1 || k[0].Unverified.Code != hsm.UnverifiedAsks || string(k[0].Public) != pair.DER {
		t.Errorf("a key that asks: %+v", k)
	}

	other.Delete([]byte("key"))
	faulty.Set(t, hsmtest.Fault{Call: "C_Sign", Do: hsmtest.Return, Value: pkcs11.CKR_DEVICE_ERROR})
	other.Create(public)
	other.Create(private)
	k := objects(t, tok).Keys
	if len(k) != 1 || k[0].Unverified.Code != hsm.UnverifiedFailed || string(k[0].Public) != pair.DER {
		t.Fatalf("while its HSM fails: %+v", k)
	}
	if d := destroy(t, tok, k[0])[0]; d.Err == nil || d.Err.Code != hsm.InDoubt || !strings.Contains(d.Err.Error(), "CKR_DEVICE_ERROR") {
		t.Errorf("destroyed while its HSM fails: %+v", d)
	}

	faulty.Set(t)
	if o, err := tok.Objects(t.Context(), 0, true); err != nil || len(o.Keys) != 1 || o.Keys[0].Unverified.Code != 0 {
		t.Errorf("after its HSM has failed: %+v, %v", o.Keys, err)
	}
}
