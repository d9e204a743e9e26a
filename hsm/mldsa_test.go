package hsm_test

import (
	"bytes"
	"crypto"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/pki/keyfile"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// A sharedToken is a token, and another program that uses it.
type sharedToken struct {
	name string
	receiver
	other *hsmtest.Foreign
}

// mldsaTokens returns a token of each module that has ML-DSA.
func mldsaTokens(t *testing.T) []sharedToken {
	nss := hsmtest.NewerNSS(t, t.TempDir())
	ock := hsmtest.OpenCryptoki(t, "pq")
	return []sharedToken{
		{"NSS", newRSAReceiver(t, hsmtest.NewToken(t, hsmtest.Start(t, nss), "pq")), hsmtest.NewForeign(t, nss, "NSS Certificate DB", hsmtest.Code)},
		{"openCryptoki", newRSAReceiver(t, openCryptokiToken(t, ock, "pq")), hsmtest.NewForeign(t, ock, "pq", hsmtest.OpenCryptokiCode)},
	}
}

// listed returns the key with a label, once the module shows what the other program has created.
func (p sharedToken) listed(t *testing.T, label string) hsm.Key {
	t.Helper()
	keys := objects(t, p.tok).Keys
	i := slices.IndexFunc(keys, func(k hsm.Key) bool { return k.Label == label })
	if i < 0 {
		t.Fatalf("%s does not list %s", p.name, label)
	}
	return keys[i]
}

// verifiedByOpenSSL lets a key sign, and another implementation than ours verify.
func verifiedByOpenSSL(t *testing.T, tok *hsm.Token, k hsm.Key) {
	t.Helper()
	signer, err := tok.Signer(k)
	if err != nil {
		t.Fatal(err)
	}

	message := bytes.Repeat([]byte("message "), 4096)
	signature, err := signer.Sign(nil, message, crypto.Hash(0))
	if err != nil {
		t.Fatal(err)
	}

	dir := t.TempDir()
	for name, data := range map[string][]byte{"key": k.Public, "message": message, "signature": signature} {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}

	verify := hsmtest.NewerCommand(t, "openssl", "pkeyutl", "-verify", "-rawin", "-pubin", "-inkey", "key", "-in", "message", "-sigfile", "signature")
	verify.Dir = dir
	if out, err := verify.CombinedOutput(); err != nil {
		t.Errorf("%s: %v: %s", k.Kind(), err, out)
	}
}

// TestMLDSATravels copies keys that another program has created, in both directions.
func TestMLDSATravels(t *testing.T) {
	places := mldsaTokens(t)
	for i, from := range places {
		to := places[1-i]
		var keys []hsm.Key
		for n, typ := range append(pubkey.MLDSATypes(), pubkey.MLDSA44) {
			from.other.GenerateMLDSA(typ, fmt.Sprint(from.name, n), fmt.Sprint(from.name, n))
		}

		for n, typ := range append(pubkey.MLDSATypes(), pubkey.MLDSA44) {
			k := from.listed(t, fmt.Sprint(from.name, n))
			if k.Kind() != typ || k.Unverified.Code != 0 || !k.PublicObject || k.PublicStored.Label != k.Label {
				t.Fatalf("%s: %s is listed as %s with the public key %q: %s", k.Label, typ, k.Kind(), k.PublicStored.Label, k.Unverified)
			}
			keys = append(keys, k)
		}

		envelope, incoming := send(t, from.tok, to.receiver, keys...)
		swapped := incoming[0]
		swapped.Blob = incoming[3].Blob
		if a := receive(t, to.receiver, envelope, []hsm.Incoming{swapped})[0]; a.Err == nil || a.Err.Code != hsm.NotProved {
			t.Errorf("%s accepts another key than the promised one: %v", to.name, a.Err)
		}

		for n, a := range receive(t, to.receiver, envelope, incoming) {
			if a.Err != nil || !a.Final || hsm.VerifyProof(keys[n].Public, challenge, a.Proof) != nil {
				t.Fatalf("%s to %s: %v", keys[n].Kind(), to.name, a.Err)
			}
			copied := to.listed(t, keys[n].Label)
			if !bytes.Equal(copied.Public, keys[n].Public) || !copied.PublicObject || !copied.Extractable || !copied.Sensitive {
				t.Errorf("%s differs on %s", keys[n].Kind(), to.name)
			}
			verifiedByOpenSSL(t, to.tok, copied)
		}
	}
}

// TestMLDSAUnderOneID runs on openCryptoki, because NSS does not create a second key with an ID.
func TestMLDSAUnderOneID(t *testing.T) {
	cfg := hsmtest.OpenCryptoki(t, "pq")
	p := sharedToken{"openCryptoki", receiver{tok: openCryptokiToken(t, cfg, "pq")}, hsmtest.NewForeign(t, cfg, "pq", hsmtest.OpenCryptokiCode)}
	labels := []string{"one", "two", "three"}
	for _, label := range labels {
		p.other.GenerateMLDSA(pubkey.MLDSA44, "same", label)
	}

	for _, label := range labels {
		k := p.listed(t, label)
		if k.Unverified.Code != 0 || k.PublicStored.Label != label {
			t.Fatalf("%s has the public key of %q: %s", label, k.PublicStored.Label, k.Unverified)
		}
		verifiedByOpenSSL(t, p.tok, k)
		if d := destroy(t, p.tok, k)[0]; d.Err != nil || d.Removed != 2 {
			t.Errorf("%d objects are removed with %s: %v", d.Removed, label, d.Err)
		}
	}
}

// bring imports a key file that OpenSSL wrote.
func bring(t *testing.T, to receiver, file string, k hsm.Incoming) *hsm.Error {
	t.Helper()
	key, err := keyfile.Read(file, "", nil)
	if err != nil {
		t.Fatal(err)
	}
	carried, err := hsm.Carry(to.point, key.Private, key.Public.DER())
	if err != nil {
		t.Fatal(err)
	}
	k.Class, k.Type, k.Public, k.Usage, k.Extractable, k.Blob = hsm.PrivateKey, key.Public.Type, key.Public.DER(), hsm.UseSign, true, carried.Blob
	envelope := hsm.Envelope{
		Transport:  to.transport.Ref,
		Ephemeral:  carried.Ephemeral,
		PackageKey: carried.PackageKey,
		Scheme:     to.scheme,
		Context:    hsm.CarriedContext(to.point, carried.Ephemeral, k.Public),
	}
	return receive(t, to, envelope, []hsm.Incoming{k})[0].Err
}

// TestMLDSAFromFile imports a key that only its certificate identifies, and one that nothing does.
func TestMLDSAFromFile(t *testing.T) {
	tok := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.NewerNSS(t, t.TempDir())), "pq")
	p := sharedToken{name: "NSS", receiver: newReceiver(t, tok)}
	text, err := os.ReadFile("../testdata/mldsa/ML-DSA-65.crt")
	if err != nil {
		t.Fatal(err)
	}

	block, _ := pem.Decode(text)
	certified := hsm.Incoming{Key: hsm.Key{ID: []byte{1}, Label: "certified"}, Certificates: []hsm.Certificate{{ID: []byte{1}, Label: "ca", DER: block.Bytes}}}
	if err := bring(t, p.receiver, "../testdata/mldsa/ML-DSA-65.seed.key", certified); err != nil {
		t.Fatal(err)
	}

	k := p.listed(t, "certified")
	if k.PublicObject || k.Unverified.Code != 0 || !bytes.Contains(block.Bytes, k.Public) || k.Alias != "ca" {
		t.Errorf("the key is not identified by its certificate: %s", k.Unverified)
	}

	verifiedByOpenSSL(t, tok, k)
	for i, form := range []string{"seed", "priv-only"} {
		if err := bring(t, p.receiver, "../testdata/mldsa/ML-DSA-44."+form+".key", hsm.Incoming{Key: hsm.Key{ID: []byte{2, byte(i)}, Label: form}}); err != nil {
			t.Fatalf("%s: %v", form, err)
		}
		if k := p.listed(t, form); k.Kind() != pubkey.MLDSA44 || k.Public != nil || k.Unverified.Code != hsm.UnverifiedPublic {
			t.Errorf("%s without a public key: %s", k.Kind(), k.Unverified)
		}
	}
}

// TestMLDSAFromFileByRSA imports each form of a key into an HSM without ECDH.
func TestMLDSAFromFileByRSA(t *testing.T) {
	p := sharedToken{name: "openCryptoki", receiver: newRSAReceiver(t, openCryptokiToken(t, hsmtest.OpenCryptoki(t, "pq"), "pq"))}
	for _, form := range []string{"seed", "priv-only"} {
		k := hsm.Key{ID: []byte(form), Label: form, PublicObject: true, PublicStored: hsm.Stored{ID: []byte(form)}}
		if err := bring(t, p.receiver, "../testdata/mldsa/ML-DSA-44."+form+".key", hsm.Incoming{Key: k}); err != nil {
			t.Fatalf("%s: %v", form, err)
		}
		verifiedByOpenSSL(t, p.tok, p.listed(t, form))
	}
}

// TestModuleWithoutMLDSA: the refusal names the cause, and nothing is left on the token.
func TestModuleWithoutMLDSA(t *testing.T) {
	to := newReceiver(t, hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "old"))
	err := bring(t, to, "../testdata/mldsa/ML-DSA-44.seed.key", hsm.Incoming{Key: hsm.Key{ID: []byte{1}, PublicObject: true}})
	if err == nil || err.Code != hsm.Unsupported || !strings.Contains(err.Detail, "no ML-DSA") || len(objects(t, to.tok).Keys) != 1 {
		t.Errorf("the key is not refused for its type: %v", err)
	}
}

// TestMLKEMOnNewerNSS: such a key has its name, and the worker does not wrap it.
func TestMLKEMOnNewerNSS(t *testing.T) {
	cfg := hsmtest.NewerNSS(t, t.TempDir())
	p := sharedToken{name: "NSS", receiver: receiver{tok: hsmtest.NewToken(t, hsmtest.Start(t, cfg), "pq")}}
	hsmtest.NewForeign(t, cfg, "NSS Certificate DB", hsmtest.Code).GeneratePair(0xF, hsmtest.Template{pkcs11.CKA_TOKEN: true, 0x61D: 2}, // ML-KEM-768
		hsmtest.Template{pkcs11.CKA_TOKEN: true, pkcs11.CKA_LABEL: "kem", pkcs11.CKA_SENSITIVE: true, pkcs11.CKA_EXTRACTABLE: true})
	k := p.listed(t, "kem")
	if err := wrapError(t, p.tok, k); k.Kind() != "ML-KEM" || err == nil || !strings.Contains(err.Detail, "ML-KEM key cannot sign") {
		t.Errorf("a key of the type %s: %v", k.Kind(), err)
	}
}
