package hsm_test

import (
	"bytes"
	"context"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/pki/pubkey"
)

func createKey(t testing.TB, token *hsm.Token, label string, spec hsm.KeySpec) hsm.Key {
	t.Helper()
	spec.ID = []byte(label)
	spec.Label = label
	key, err := token.Generate(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

var (
	signingEC     = hsm.KeySpec{Type: "EC", Curve: "P-256", Usage: hsm.UseSign}
	decryptingRSA = hsm.KeySpec{Type: "RSA", Bits: 2048, Usage: hsm.UseSign | hsm.UseDecrypt}
)

// signOnce signs with an EC key, and verifies the signature.
func signOnce(ctx context.Context, token *hsm.Token, key hsm.Key) error {
	digest := []byte(rand.Text())
	signature, err := token.Sign(ctx, key, hsm.Method{Mechanism: hsm.ECDSA}, digest)
	if err != nil {
		return err
	}
	if public, err := pubkey.Parse(key.Public); err != nil || !public.VerifyDigest(digest, signature) {
		return errors.New("the signature is not valid")
	}
	return nil
}

func TestDecrypt(t *testing.T) {
	t.Parallel()
	for name, module := range map[string]func(testing.TB, string) hsm.Config{"SoftHSM": hsmtest.SoftHSM, "NSS": hsmtest.NSS} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cfg, faulty := hsmtest.NewFaulty(t, t.TempDir(), module(t, t.TempDir()))
			token := hsmtest.NewToken(t, hsmtest.Start(t, cfg), "mail")
			key := createKey(t, token, "key", decryptingRSA)
			other := createKey(t, token, "other", decryptingRSA)

			plain := []byte("a content key")
			encrypt := func(to hsm.Key, m hsm.Method) []byte {
				public, err := to.PublicKey()
				if err != nil {
					t.Fatal(err)
				}
				//lint:ignore SA1019 programs still send it
				ciphertext, err := rsa.EncryptPKCS1v15(rand.Reader, public.(*rsa.PublicKey), plain)
				if m.Mechanism == hsm.RSAOAEP {
					ciphertext, err = rsa.EncryptOAEPWithOptions(rand.Reader, public.(*rsa.PublicKey), plain,
						&rsa.OAEPOptions{Hash: m.Hash, MGFHash: m.MGFHash, Label: m.Label})
				}
				if err != nil {
					t.Fatal(err)
				}
				return ciphertext
			}

			oaep := hsm.Method{Mechanism: hsm.RSAOAEP, Hash: crypto.SHA1, MGFHash: crypto.SHA1}
			for _, c := range []struct {
				hsm.Method
				inAll bool // SoftHSM has it too
			}{
				{hsm.Method{Mechanism: hsm.RSAPKCS1}, true},
				{oaep, true},
				{hsm.Method{Mechanism: hsm.RSAOAEP, Hash: crypto.SHA1, MGFHash: crypto.SHA1, Label: []byte("label")}, false},
				{hsm.Method{Mechanism: hsm.RSAOAEP, Hash: crypto.SHA256, MGFHash: crypto.SHA1}, false},
				{hsm.Method{Mechanism: hsm.RSAOAEP, Hash: crypto.SHA512, MGFHash: crypto.SHA512, Label: []byte("label")}, false},
			} {
				got, err := token.Decrypt(t.Context(), key, c.Method, encrypt(key, c.Method))
				if name == "SoftHSM" && !c.inAll {
					if !errors.Is(err, hsm.Unsupported) {
						t.Errorf("%+v: %q, %v", c, got, err)
					}
				} else if err != nil || !bytes.Equal(got, plain) {
					t.Errorf("%+v: %q, %v", c, got, err)
				}
			}

			replaced := key
			replaced.Ref = other.Ref
			if got, err := token.Decrypt(t.Context(), replaced, oaep, encrypt(other, oaep)); !errors.Is(err, hsm.NoKey) || got != nil {
				t.Errorf("the handle of another key: %q, %v", got, err)
			}

			good := encrypt(key, oaep)
			want := hsm.BadCiphertext.String()
			for what, ciphertext := range map[string][]byte{"zeros": make([]byte, len(good)), "another padding": encrypt(key, hsm.Method{})} {
				if _, err := token.Decrypt(t.Context(), key, oaep, ciphertext); err == nil || err.Error() != want {
					t.Errorf("%s: %v", what, err)
				}
			}

			const encryptedDataInvalid, deviceError = 0x40, 0x30
			faulty.Set(t, hsmtest.Fault{Call: "C_Decrypt", Do: hsmtest.Return, Value: deviceError})
			if _, err := token.Decrypt(t.Context(), key, oaep, good); !errors.Is(err, hsm.Device) {
				t.Errorf("a failure of the device: %v", err)
			}

			faulty.Set(t, hsmtest.Fault{Call: "C_Decrypt", Do: hsmtest.Return, Value: encryptedDataInvalid})
			if _, err := token.Decrypt(t.Context(), key, oaep, good); err == nil || err.Error() != want {
				t.Errorf("a module that names the cause: %v", err)
			}
		})
	}
}

// TestSignsWhileCreating has the creation of a key never end, with a listing and a write waiting for it.
func TestSignsWhileCreating(t *testing.T) {
	t.Parallel()
	for name, module := range map[string]func(testing.TB, string) hsm.Config{"in the session": hsmtest.SoftHSM, "on the token": hsmtest.NSS} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cfg, faulty := hsmtest.NewFaulty(t, t.TempDir(), module(t, t.TempDir()))
			m := hsmtest.Start(t, cfg)
			tokens := []*hsm.Token{hsmtest.NewToken(t, m, "first")}
			if m.Profile().OneToken == "" {
				tokens = append(tokens, hsmtest.NewToken(t, m, "second"))
			}

			var keys []hsm.Key
			for _, token := range tokens {
				keys = append(keys, createKey(t, token, "key", signingEC))
			}

			faulty.Set(t, hsmtest.Fault{Call: "C_GenerateKeyPair", Do: hsmtest.Hang, Once: true})
			var waiting sync.WaitGroup
			defer waiting.Wait()
			defer syscall.Kill(m.PID(), syscall.SIGKILL)

			waiting.Go(func() { tokens[0].Generate(t.Context(), decryptingRSA) })
			await.Until(t, time.Minute, "the creation has begun", faulty.Happened)
			waiting.Go(func() { tokens[0].Glance(t.Context(), 0) })
			waiting.Go(func() { tokens[0].Destroy(t.Context(), keys[0].Ref) })
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()

			for range 20 {
				for i, token := range tokens {
					if err := signOnce(ctx, token, keys[i]); err != nil {
						t.Fatal(err)
					}
					if random, err := token.Random(ctx, 1500); err != nil || len(random) != 1500 {
						t.Fatalf("%d random bytes, %v", len(random), err)
					}
				}
			}
		})
	}
}

// TestSignsBesideListings has one signature never end. Listings must not wait for it, or all other signatures would wait for them.
func TestSignsBesideListings(t *testing.T) {
	t.Parallel()
	cfg, faulty := hsmtest.NewFaulty(t, t.TempDir(), hsmtest.SoftHSM(t, t.TempDir()))
	m := hsmtest.Start(t, cfg)
	token := hsmtest.NewToken(t, m, "code")
	key := createKey(t, token, "key", signingEC)
	faulty.Set(t, hsmtest.Fault{Call: "C_Sign", Do: hsmtest.Hang, Once: true})
	var waiting sync.WaitGroup
	defer waiting.Wait()
	defer syscall.Kill(m.PID(), syscall.SIGKILL)

	waiting.Go(func() { signOnce(t.Context(), token, key) })
	await.Until(t, time.Minute, "the signature has begun", faulty.Happened)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()

	if _, err := token.Glance(ctx, 0); err != nil {
		t.Fatal(err)
	}
	if err := signOnce(ctx, token, key); err != nil {
		t.Fatal(err)
	}
}

// TestCreatesWhileSigning creates keys while others sign and list, and another process writes. Each key must be there once, and work.
func TestCreatesWhileSigning(t *testing.T) {
	t.Parallel()
	cfg := hsmtest.SoftHSM(t, t.TempDir())
	m := hsmtest.Start(t, cfg)
	token := hsmtest.NewToken(t, m, "code")
	first := createKey(t, token, "first", signingEC)
	program := hsmtest.NewForeign(t, cfg, "code", hsmtest.Code)
	var done atomic.Bool
	var others sync.WaitGroup
	stop := func() { done.Store(true); others.Wait() }
	defer stop()

	meanwhile := func(f func() error) {
		others.Go(func() {
			for ; !done.Load(); time.Sleep(100 * time.Microsecond) {
				if err := f(); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}

	meanwhile(func() error { return signOnce(t.Context(), token, first) })
	meanwhile(func() error { return signOnce(t.Context(), token, first) })
	meanwhile(func() error { _, err := token.Glance(t.Context(), 0); return err })

	const keys = 10
	for i := range keys {
		foreign := make(chan error, 1)
		go func() { foreign <- program.TryMake(fmt.Appendf(nil, "foreign-%d", i), "foreign") }()
		key := createKey(t, token, fmt.Sprint("new-", i), signingEC)
		if err := <-foreign; err != nil {
			t.Errorf("the other process: %v", err)
		}
		if err := signOnce(t.Context(), token, key); err != nil || !key.Local || !key.PublicObject || !key.Sensitive || key.Extractable {
			t.Errorf("%+v, %v", key, err)
		}
	}

	stop()
	for _, process := range []string{"the same worker", "the next one"} {
		o, err := token.Objects(t.Context(), 0, true)
		if err != nil {
			t.Fatal(err)
		}

		own := 0
		for _, k := range o.Keys {
			if bytes.HasPrefix(k.ID, []byte("new-")) {
				own++
			}
		}

		if own != keys || o.Loose != 0 {
			t.Errorf("%s lists %d of %d new keys, and %d unfinished objects", process, own, keys, o.Loose)
		}
		if err := m.Restart(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

// BenchmarkSignInWorker measures a P-256 signature with the way to the worker and back.
func BenchmarkSignInWorker(b *testing.B) {
	token := hsmtest.NewToken(b, hsmtest.Start(b, hsmtest.SoftHSM(b, b.TempDir())), "code")
	key := createKey(b, token, "key", signingEC)
	digest := []byte(rand.Text())
	b.ReportAllocs()
	for b.Loop() {
		if _, err := token.Sign(b.Context(), key, hsm.Method{Mechanism: hsm.ECDSA}, digest); err != nil {
			b.Fatal(err)
		}
	}
}
