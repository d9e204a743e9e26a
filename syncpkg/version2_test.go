package syncpkg

import (
	"bytes"
	"encoding/hex"
	"testing"

	"github.com/keyferry/keyferry/pki/pubkey"
)

// later are the changes to a key that only version 2 can say.
var later = map[string]func(*Key){
	"exact names": func(k *Key) { k.Exact = &Names{ID: "00ff", Label: []byte("ends in zero bytes\x00\x00")} },
	"parameters":  func(k *Key) { k.Params = []byte{0x13, 5, 'P', '-', '2', '5', '6'} },
	"rules":       func(k *Key) { k.Rules = []string{RuleCopyable, RuleDestroyable, RuleModifiable, RulePrivate} },
	"public key object": func(k *Key) {
		k.PublicObject = &PublicObject{Exact: &Names{Label: []byte("public")}, StartDate: "2026-01-02", Rules: []string{RuleModifiable}}
	},
	"certificate that x509 refuses": func(k *Key) { k.Certificates = []Certificate{{DER: []byte{0x30, 3, 2, 1, 0x80}}} },
	"certificate of its own name": func(k *Key) {
		k.Certificates = []Certificate{{Label: "issuer", DER: []byte{0x30, 0}, Exact: &Names{ID: "01", Label: []byte("issuer")}}}
	},
	"curve": func(k *Key) {
		// The base point of secp256k1 (SEC 2, section 2.4.1).
		point, _ := hex.DecodeString(
			"0479BE667EF9DCBBAC55A06295CE870B07029BFCDB2DCE28D959F2815B16F81798483ADA7726A3C4655DA4FBFC0E1108A8FD17B448A68554199C47D08FFB10D4B8")
		p, err := pubkey.NewEC(pubkey.Params("secp256k1"), point)
		if err != nil {
			panic(err)
		}
		k.Public = p.DER()
		k.Curve = p.Curve
	},
}

// newKeys returns a key for each thing that version 2 can say.
func (w *world) newKeys(t testing.TB) []Key {
	keys := []Key{w.privateKey(t, "p256"), w.privateKey(t, "p384")}
	for _, name := range []string{"exact names", "parameters", "rules", "public key object", "certificate that x509 refuses"} {
		later[name](&keys[0])
	}
	later["curve"](&keys[1])
	mac := w.secretKey(t, TypeAES, "aes256")
	mac.Type = TypeHMACSHA512
	mac.Check = bytes.Repeat([]byte{7}, 64)
	return append(keys, mac)
}

// A package is written in the lowest version that can say what is in it, so that older programs read what they can.
func TestLowestVersion(t *testing.T) {
	w := newWorld(t)
	if k := w.privateKey(t, "p256"); k.Version() != 1 {
		t.Error("an ordinary key takes version 2")
	}

	for name, change := range later {
		k := w.privateKey(t, "p256")
		change(&k)
		if err := k.Validate(); err != nil || k.Version() != 2 {
			t.Errorf("%s: version %d, %v", name, k.Version(), err)
		}
		h := w.header()
		file, err := Seal(h, w.content(t, h, []string{"node3"}, k), w.recipients("node3"), w.source)
		must(t, err)
		p, err := Open(bytes.NewReader(file), w.opener("node3"))
		if err != nil || p.Head.Version != 2 || p.Content.Keys[0].Version() != 2 {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// What brings keys up to date has no key material, and is of version 2.
func TestAttributes(t *testing.T) {
	w := newWorld(t)
	h := w.header()
	file, err := Seal(h, Attributes([]Key{w.privateKey(t, "p256"), w.secretKey(t, TypeAES, "aes256")}), w.recipients("node3"), w.source)
	must(t, err)
	p, err := Open(bytes.NewReader(file), w.opener("node3"))
	must(t, err)
	if p.Head.Version != 2 || p.Content.Scheme != SchemeAttributes || len(p.Content.Keys[0].Wrapped) > 0 {
		t.Errorf("version %d, scheme %q", p.Head.Version, p.Content.Scheme)
	}
	c := Attributes([]Key{w.privateKey(t, "p256")})
	c.Keys[0].Wrapped = make([]byte, 40)
	_, err = Seal(h, c, w.recipients("node3"), w.source)
	wantKind(t, err, ErrContent)
}
