package hsm_test

import (
	"bytes"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/wraptest"
	"github.com/keyferry/keyferry/internal/testenv"
)

var softRSA = sync.OnceValue(func() *rsa.PrivateKey {
	key, _ := rsa.GenerateKey(rand.Reader, 2048) // it fails only for other sizes
	return key
})

// An outsideKey is a key of another system.
type outsideKey struct {
	hsm.Key
	plain      []byte
	checkValue []byte
}

func outsideKeys(t *testing.T) []outsideKey {
	rsaKey := outsideKey{Key: hsm.Key{Class: hsm.PrivateKey, Type: "RSA", Bits: 2048}}
	rsaKey.plain, rsaKey.Public = wraptest.Encode(t, softRSA())
	ecKey := outsideKey{Key: hsm.Key{Class: hsm.PrivateKey, Type: "EC", Curve: "P-256"}}
	ecKey.plain, ecKey.Public = wraptest.Encode(t, wraptest.NewEC(t))

	keys := []outsideKey{rsaKey, ecKey}
	for _, size := range []int{16, 32} {
		plain, digits := wraptest.NewAES(t, size)
		checkValue, _ := hex.DecodeString(digits)
		keys = append(keys, outsideKey{hsm.Key{Class: hsm.SecretKey, Type: hsm.AES, Bits: 8 * size}, plain, checkValue})
	}
	return keys
}

func newImportKey(t *testing.T, tok *hsm.Token) (hsm.Key, []crypto.Hash) {
	t.Helper()
	key, err := tok.Generate(t.Context(), hsm.KeySpec{Type: "RSA", Bits: 2048, ID: []byte("import"), Label: "import", Usage: hsm.UseUnwrap})
	if err != nil {
		t.Fatal(err)
	}
	hashes, err := tok.ImportHashes(t.Context(), key)
	if err != nil {
		t.Fatal(err)
	}
	return key, hashes
}

// importWrapped stores the key of a file with the label and ID name, and returns it as the token lists it.
func importWrapped(t *testing.T, tok *hsm.Token, importKey hsm.Key, hash crypto.Hash, file []byte, k outsideKey, name string) (hsm.Key, error) {
	t.Helper()
	opened, in, err := tok.OpenWrapped(t.Context(), importKey, hash, file, k.checkValue)
	if err != nil {
		return hsm.Key{}, err
	}
	defer opened.Close()

	if k.checkValue == nil {
		in.Key = k.Key
	}
	in.ID = []byte(name)
	in.Label = name
	in.Usage = hsm.UseSign
	in.Extractable = true
	arrived, err := opened.Unwrap(t.Context(), challenge, []hsm.Incoming{in})
	if err != nil {
		return hsm.Key{}, err
	}
	if arrived[0].Err != nil {
		return hsm.Key{}, arrived[0].Err
	}
	return keyLabeled(t, tok, name), nil
}

func keyLabeled(t *testing.T, tok *hsm.Token, label string) hsm.Key {
	t.Helper()
	keys := objects(t, tok).Keys
	i := slices.IndexFunc(keys, func(k hsm.Key) bool { return k.Label == label })
	if i < 0 {
		t.Fatalf("the token has no key %q", label)
	}
	return keys[i]
}

// sameKey compares two AES keys, or two private keys in PKCS #8, which has optional parts.
func sameKey(a, b []byte) bool {
	one, err := x509.ParsePKCS8PrivateKey(a)
	if err != nil {
		return bytes.Equal(a, b)
	}
	other, err := x509.ParsePKCS8PrivateKey(b)
	return err == nil && one.(interface{ Equal(crypto.PrivateKey) bool }).Equal(other)
}

// TestWrappedWithOpenSSL moves each type of key in and out again, with each hash that a module has.
func TestWrappedWithOpenSSL(t *testing.T) {
	t.Parallel()
	private, recipient := wraptest.Encode(t, softRSA())
	each(t, func(t *testing.T, _ *hsm.Module, tok *hsm.Token) {
		importKey, hashes := newImportKey(t, tok)
		exportHashes, err := tok.ExportHashes(t.Context())
		if err != nil || !slices.Contains(hashes, crypto.SHA1) || !slices.Equal(hashes, exportHashes) {
			t.Fatalf("it imports with %v, and exports with %v: %v", hashes, exportHashes, err)
		}
		t.Log("hashes:", hashes)

		for n, k := range outsideKeys(t) {
			hash := hashes[n%len(hashes)]
			stored, err := importWrapped(t, tok, importKey, hash, wraptest.Wrap(t, importKey.Public, k.plain, hash), k, k.Kind())
			if err != nil || stored.Type != k.Type || !stored.Sensitive {
				t.Fatalf("%s with %s: %+v, %v", k.Kind(), hash, stored, err)
			}

			file, checkValue, err := tok.WrapFor(t.Context(), stored, recipient, hash)
			if err != nil {
				t.Fatalf("%s with %s: %v", k.Kind(), hash, err)
			}
			if !sameKey(k.plain, wraptest.Unwrap(t, private, file, hash)) || !bytes.Equal(checkValue, k.checkValue) {
				t.Errorf("%s with %s: OpenSSL finds another key, or the check value %x is not %x", k.Kind(), hash, checkValue, k.checkValue)
			}
		}
	})
}

func TestWrappedIsRefused(t *testing.T) {
	t.Parallel()
	tok := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "refuses")
	importKey, hashes := newImportKey(t, tok)
	keys := outsideKeys(t)
	others := outsideKeys(t)
	_, recipient := wraptest.Encode(t, softRSA())
	good := wraptest.Wrap(t, importKey.Public, keys[1].plain, crypto.SHA1)
	damaged := bytes.Clone(good)
	damaged[len(damaged)-1] ^= 1

	for name, c := range map[string]struct {
		file []byte
		key  outsideKey
		want hsm.Code
	}{
		"another import key":  {wraptest.Wrap(t, recipient, keys[1].plain, crypto.SHA1), keys[1], hsm.BadCiphertext},
		"another hash":        {wraptest.Wrap(t, importKey.Public, keys[1].plain, crypto.SHA256), keys[1], hsm.BadCiphertext},
		"damaged":             {damaged, keys[1], hsm.BadWrapped},
		"another type":        {good, keys[0], hsm.BadWrapped},
		"private key as AES":  {good, keys[3], hsm.BadWrapped},
		"another public key":  {good, others[1], hsm.NotProved},
		"another check value": {wraptest.Wrap(t, importKey.Public, keys[3].plain, crypto.SHA1), others[3], hsm.NotProved},
	} {
		if _, err := importWrapped(t, tok, importKey, crypto.SHA1, c.file, c.key, name); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
	if o := objects(t, tok); len(o.Keys) != 1 || o.Loose != 0 {
		t.Errorf("the failures have left objects: %+v", o)
	}

	key := generate(t, tok, kinds[0], 1)
	swapped := generate(t, tok, kinds[0], 2)
	swapped.Ref = key.Ref
	for want, k := range map[hsm.Code]hsm.Key{hsm.NotExtractable: importKey, hsm.InDoubt: swapped} {
		if file, _, err := tok.WrapFor(t.Context(), k, recipient, crypto.SHA1); !errors.Is(err, want) || file != nil {
			t.Errorf("export of %s: %v, want %v", k.Name(), err, want)
		}
	}

	// The worker does not make up for a hash that the module lacks.
	_, _, err := tok.WrapFor(t.Context(), key, recipient, crypto.SHA256)
	if lacks := errors.Is(err, hsm.Unsupported) && strings.Contains(err.Error(), "Choose SHA-1"); lacks == slices.Contains(hashes, crypto.SHA256) {
		t.Errorf("export with SHA-256 from a module with %v: %v", hashes, err)
	}
}

// TestWrappedCrash ends the worker in each call that creates or wraps a key, on a token that stores even session objects.
func TestWrappedCrash(t *testing.T) {
	t.Parallel()
	testenv.Extended(t)
	s := newStoring(t, "stores-session-keys all\n")
	importKey, hashes := newImportKey(t, s.Token)
	generate(t, s.Token, kinds[0], 1)
	_, recipient := wraptest.Encode(t, softRSA())
	k := outsideKeys(t)[1]
	file := wraptest.Wrap(t, importKey.Public, k.plain, hashes[0])
	before := stored(s.tool())

	crashInEach := func(call string, do func() error) {
		for n := 1; ; n++ {
			s.faulty.Set(t)
			if err := s.Login(t.Context(), []byte(hsmtest.Code), true); err != nil { // a new worker, which counts from 1
				t.Fatal(err)
			}
			objects(t, s.Token) // its first listing removes the leftovers
			s.wantsOnly(t, fmt.Sprintf("a crash in call %d of %s", n-1, call), before)

			s.faulty.Set(t, hsmtest.Fault{Call: call, Every: n, Do: hsmtest.Crash, Once: true})
			if err := do(); err == nil && n > 1 {
				return
			} else if !errors.Is(err, hsm.Down) {
				t.Fatalf("call %d of %s: %v, want a crash", n, call, err)
			}
		}
	}

	crashInEach("C_WrapKey", func() error {
		_, _, err := s.WrapFor(t.Context(), keyLabeled(t, s.Token, "key EC P-256"), recipient, hashes[0])
		return err
	})
	crashInEach("C_UnwrapKey", func() error {
		_, err := importWrapped(t, s.Token, keyLabeled(t, s.Token, "import"), hashes[0], file, k, "new")
		return err
	})
	s.wantsOnly(t, "the import", slices.Sorted(slices.Values(append(before, `new, "new"`))))
}

// TestImportKeyCrash ends the worker after it has stored the public half of an import key, which no listing would show.
func TestImportKeyCrash(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	cfg, faulty := hsmtest.NewFaulty(t, dir, hsmtest.SoftHSM(t, dir))
	tok := hsmtest.NewToken(t, hsmtest.Start(t, cfg), "crashes")
	spec := hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte("import"), Label: "import", Usage: hsm.UseSign, UniqueID: true}

	faulty.Set(t, hsmtest.Fault{Call: "C_CopyObject", Every: 2, Do: hsmtest.Crash, Once: true})
	if _, err := tok.Generate(t.Context(), spec); !errors.Is(err, hsm.Down) {
		t.Fatalf("%v, want a crash", err)
	}

	faulty.Set(t)
	if err := tok.Login(t.Context(), []byte(hsmtest.Code), true); err != nil {
		t.Fatal(err)
	}
	private := objects(t, tok).Keys // the first listing removes the leftovers
	public, err := tok.Public(t.Context())
	if err != nil || len(private)+len(public.Keys) > 0 {
		t.Errorf("%d private and %d public keys are left: %v", len(private), len(public.Keys), err)
	}
}

// TestWrappedInOneStep imports a key on a token that has only CKM_RSA_AES_KEY_WRAP, and no session objects.
func TestWrappedInOneStep(t *testing.T) {
	t.Parallel()
	device := hsmtest.Devices[slices.IndexFunc(hsmtest.Devices, func(d hsmtest.Device) bool { return d.Name == "yubihsm2" })]
	cfg, info := device.Start(t, t.TempDir(), "payroll")
	tok := hsmtest.Start(t, cfg).Token(info.Serial)
	if err := tok.Login(t.Context(), []byte(device.Code), false); err != nil {
		t.Fatal(err)
	}

	importKey, hashes := newImportKey(t, tok)
	if !slices.Equal(hashes, []crypto.Hash{crypto.SHA256}) {
		t.Fatalf("hashes: %v", hashes)
	}

	k := outsideKeys(t)[1]
	k.PublicObject = true
	k.PublicUsage = hsm.UseVerify
	k.PublicStored = hsm.Stored{ID: []byte("new"), Label: "new"}

	otherHash := wraptest.Wrap(t, importKey.Public, k.plain, crypto.SHA1)
	opened, in, err := tok.OpenWrapped(t.Context(), importKey, crypto.SHA256, otherHash, nil)
	if err != nil || len(in.Head) == 0 {
		t.Fatalf("the caller cannot tell that the first part is not open yet: %v", err)
	}
	opened.Close()
	if _, err := importWrapped(t, tok, importKey, crypto.SHA256, otherHash, k, "new"); !errors.Is(err, hsm.BadWrapped) {
		t.Errorf("a file with another hash: %v", err)
	}

	stored, err := importWrapped(t, tok, importKey, crypto.SHA256, wraptest.Wrap(t, importKey.Public, k.plain, crypto.SHA256), k, "new")
	if err != nil || !bytes.Equal(stored.Public, k.Public) {
		t.Fatalf("%+v, %v", stored, err)
	}
	if keys := objects(t, tok).Keys; len(keys) != 2 {
		t.Errorf("the token has %d keys, want the import key and the new one", len(keys))
	}
}
