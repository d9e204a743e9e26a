package hsm_test

import (
	"bytes"
	"crypto/ecdh"
	"crypto/rand"
	"errors"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// holders are keys that open shares, as cards and recovery codes have them.
func holders(t *testing.T, curves ...ecdh.Curve) (keys []*ecdh.PrivateKey, points [][]byte) {
	t.Helper()
	for _, c := range curves {
		k, err := c.GenerateKey(rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		points = append(points, k.PublicKey().Bytes())
		keys = append(keys, k)
	}
	return keys, points
}

func openLock(t *testing.T, tok *hsm.Token, l hsm.Lock) *hsm.Opening {
	t.Helper()
	o, err := tok.OpenLock(t.Context(), l)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(o.Close)
	return o
}

// TestLock makes backup keys in every module and opens them in every module, with each group of shares that is large enough
// and with none that is too small.
func TestLock(t *testing.T) {
	type made struct {
		keys []*ecdh.PrivateKey
		lock hsm.Lock
	}

	var locks []made
	var tokens []*hsm.Token
	for _, mod := range modules {
		tok := hsmtest.NewToken(t, hsmtest.Start(t, mod.start(t, t.TempDir())), "backup")
		tokens = append(tokens, tok)
		for need, curves := range [][]ecdh.Curve{1: {ecdh.P521()}, 2: {ecdh.P256(), ecdh.P384(), ecdh.P521()}} {
			if need == 0 {
				continue
			}
			keys, points := holders(t, curves...)
			l, err := tok.MakeLock(t.Context(), need, points)
			if err != nil {
				t.Fatal(err)
			}
			locks = append(locks, made{keys, l})
		}
	}

	for _, tok := range tokens {
		for _, m := range locks {
			for n := range m.lock.Need + 1 {
				for _, group := range hsm.Groups(len(m.keys), n) {
					o := openLock(t, tok, m.lock)
					for _, i := range group {
						g, err := o.Ask(i).Give(m.keys[i])
						if err != nil {
							t.Fatal(err)
						}
						for range 2 { // the same share twice is one
							if err := o.Take(t.Context(), i, g); err != nil {
								t.Fatal(err)
							}
						}
					}

					want := error(nil)
					if n < m.lock.Need {
						want = hsm.TooFew
					}
					if err := o.Open(t.Context()); !errors.Is(err, want) {
						t.Errorf("%d of %d shares, of which %d are needed: %v", n, len(m.keys), m.lock.Need, err)
					}
				}
			}
		}

		if o := objects(t, tok); len(o.Keys) != 0 || o.Loose != 0 {
			t.Errorf("%d keys are left on the token", len(o.Keys))
		}
	}
}

// TestLockRefused damages each part of a lock.
func TestLockRefused(t *testing.T) {
	each(t, func(t *testing.T, m *hsm.Module, tok *hsm.Token) {
		keys, points := holders(t, ecdh.P521())
		whole, err := tok.MakeLock(t.Context(), 1, points)
		if err != nil {
			t.Fatal(err)
		}

		other, err := tok.MakeLock(t.Context(), 1, points)
		if err != nil {
			t.Fatal(err)
		}

		flip := func(b *[]byte, at int) { *b = bytes.Clone(*b); (*b)[at] ^= 1 }
		for name, damage := range map[string]func(*hsm.Lock){
			"nothing":                   func(l *hsm.Lock) {},
			"box":                       func(l *hsm.Lock) { flip(&l.Boxes[0].Blob, 40) },
			"box of another key":        func(l *hsm.Lock) { l.Boxes = other.Boxes },
			"share":                     func(l *hsm.Lock) { flip(&l.Shares[0].Holders[0].Wrapped, 20) },
			"share of another key":      func(l *hsm.Lock) { l.Shares = other.Shares },
			"check value":               func(l *hsm.Lock) { flip(&l.Shares[0].Check, 3) },
			"key that locked the share": func(l *hsm.Lock) { l.Shares[0].Holders[0].Ephemeral = points[0] },
			"public half":               func(l *hsm.Lock) { l.Public = other.Public },
			"no point":                  func(l *hsm.Lock) { flip(&l.Public, 50) },
			"no box":                    func(l *hsm.Lock) { l.Boxes = nil },
			"more shares than there are": func(l *hsm.Lock) {
				l.Need = 2
			},
		} {
			l := whole
			l.Boxes = slices.Clone(l.Boxes)
			l.Shares = slices.Clone(l.Shares)
			l.Shares[0].Holders = slices.Clone(l.Shares[0].Holders)
			damage(&l)
			if err := openWith(t, tok, l, keys[0]); (err == nil) != (name == "nothing") {
				t.Errorf("%s: %v", name, err)
			}
		}

		strangers, _ := holders(t, ecdh.P521())
		if err := openWith(t, tok, whole, strangers[0]); !errors.Is(err, hsm.WrongHolder) {
			t.Errorf("a stranger's key: %v", err)
		}
		if o := objects(t, tok); len(o.Keys) != 0 || o.Loose != 0 {
			t.Errorf("%d keys are left on the token", len(o.Keys))
		}
	})
}

func openWith(t *testing.T, tok *hsm.Token, l hsm.Lock, key *ecdh.PrivateKey) error {
	o, err := tok.OpenLock(t.Context(), l)
	if err != nil {
		return err
	}
	defer o.Close()
	if err := o.TakeWith(t.Context(), 0, key.Bytes()); err != nil {
		return err
	}
	return o.Open(t.Context())
}

// TestRewrap takes keys the whole way of a backup between all modules: wrapped for a backup key without any secret, tried, handed
// on to the transport key of a token that did not exist then, and imported there.
func TestRewrap(t *testing.T) {
	for _, a := range modules {
		for _, b := range modules {
			t.Run(a.name+" to "+b.name, func(t *testing.T) {
				from := hsmtest.NewToken(t, hsmtest.Start(t, a.start(t, t.TempDir())), "source")
				secret, points := holders(t, ecdh.P521())
				lock, err := from.MakeLock(t.Context(), 1, points)
				if err != nil {
					t.Fatal(err)
				}
				var keys []hsm.Key
				for i, s := range kinds {
					keys = append(keys, generate(t, from, s, byte(i+1)))
				}
				bound := bytes.Repeat([]byte{7}, 32)
				envelope, incoming := send(t, from, receiver{point: lock.Public, context: bound}, keys...)

				admin := hsmtest.NewToken(t, hsmtest.Start(t, b.start(t, t.TempDir())), "admin")
				to := newReceiver(t, hsmtest.NewToken(t, hsmtest.Start(t, b.start(t, t.TempDir())), "target"))
				o := openLock(t, admin, lock)
				if _, err := o.UnwrapForRewrap(t.Context(), envelope); !errors.Is(err, hsm.TooFew) {
					t.Errorf("handed on by a closed backup key: %v", err)
				}
				if err := o.TakeWith(t.Context(), 0, secret[0].Bytes()); err != nil {
					t.Fatal(err)
				}
				if err := o.Open(t.Context()); err != nil {
					t.Fatal(err)
				}

				damaged := envelope
				damaged.PackageKey = bytes.Clone(damaged.PackageKey)
				damaged.PackageKey[8] ^= 1
				if _, err := o.UnwrapForRewrap(t.Context(), damaged); !errors.Is(err, hsm.BadWrapped) {
					t.Errorf("a damaged package key: %v", err)
				}

				exp, err := o.UnwrapForRewrap(t.Context(), envelope)
				if err != nil {
					t.Fatal(err)
				}
				defer exp.Close()

				o.Close() // the backup key is not needed any more
				packageKey, err := exp.Address(t.Context(), hsm.Receiver{Transport: to.point, Context: to.context})
				if err != nil {
					t.Fatal(err)
				}

				for i, r := range receive(t, to, hsm.Envelope{
					Transport:  to.transport.Ref,
					Ephemeral:  exp.Ephemeral,
					Context:    to.context,
					PackageKey: packageKey,
				}, incoming) {
					if r.Err != nil {
						t.Errorf("%s: %v", incoming[i].Kind(), r.Err)
						continue
					}
					checkArrived(t, b, to.tok, incoming[i], r)
				}
			})
		}
	}
}

// TestTry opens what was just wrapped, and finds blobs that would not open in a restore.
func TestTry(t *testing.T) {
	each(t, func(t *testing.T, m *hsm.Module, tok *hsm.Token) {
		var refs []hsm.Ref
		var incoming []hsm.Incoming
		for i, s := range kinds {
			k := generate(t, tok, s, byte(i+1))
			refs = append(refs, k.Ref)
			incoming = append(incoming, hsm.Incoming{Key: k})
		}

		before := len(objects(t, tok).Keys)
		exp, err := tok.Export(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer exp.Close()

		wrapped, err := exp.Wrap(t.Context(), refs)
		if err != nil {
			t.Fatal(err)
		}

		for i, w := range wrapped {
			incoming[i].Blob = w.Blob
		}

		damaged := incoming[1]
		damaged.Blob = bytes.Clone(damaged.Blob)
		damaged.Blob[20] ^= 1
		another := incoming[0]
		another.Key = generate(t, tok, kinds[0], 99)
		tried, err := exp.Try(t.Context(), challenge, append(incoming, damaged, another))
		if err != nil {
			t.Fatal(err)
		}

		for i, k := range incoming {
			if tried[i].Err != nil {
				t.Errorf("%s: %v", k.Kind(), tried[i].Err)
			} else if k.Class == hsm.PrivateKey {
				if err := hsm.VerifyProof(k.Public, challenge, tried[i].Proof); err != nil {
					t.Errorf("%s: %v", k.Kind(), err)
				}
			}
		}

		for _, r := range tried[len(incoming):] {
			if r.Err == nil {
				t.Error("a damaged blob, or another key's, was found good")
			}
		}

		if o := objects(t, tok); len(o.Keys) != before+1 || o.Loose != 0 {
			t.Errorf("%d keys are on the token, want %d", len(o.Keys), before+1)
		}
	})
}
