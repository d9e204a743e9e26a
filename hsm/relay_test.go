package hsm_test

import (
	"bytes"
	"errors"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// TestRelay has each module pass a package key from either scheme to either. NSS is at both ends, so its RSA-OAEP checks what the
// worker does for SoftHSM.
func TestRelay(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	nss := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.NSS(t, t.TempDir())), "ends")
	soft := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "relay")

	key := generate(t, nss, kinds[0], 1)
	receivers := []receiver{newReceiver(t, nss), newRSAReceiver(t, nss)}
	for name, tok := range map[string]*hsm.Token{"NSS": nss, "SoftHSM": soft} {
		before := len(objects(t, tok).Keys)
		for scheme, context := range map[string][]byte{hsm.Scheme: challenge, hsm.SchemeRSA: nil} {
			relay, err := tok.Relay(ctx, scheme)
			if err != nil {
				t.Fatal(name, scheme, err)
			}

			sent, keys := send(t, nss, receiver{point: relay.Public, context: context, scheme: scheme}, key)
			exp, err := relay.UnwrapForRewrap(ctx, sent)
			if err != nil {
				t.Fatal(name, scheme, err)
			}

			for _, to := range receivers {
				wrapped, err := exp.Address(ctx, hsm.Receiver{Transport: to.point, Context: to.context})
				if err != nil {
					t.Fatal(name, scheme, to.scheme, err)
				}
				imp, err := nss.Import(ctx, hsm.Envelope{
					Transport:  to.transport.Ref,
					Ephemeral:  exp.Ephemeral,
					Context:    to.context,
					PackageKey: wrapped,
					Scheme:     to.scheme,
				})
				if err != nil {
					t.Fatal(name, scheme, to.scheme, err)
				}
				tried, err := imp.Try(ctx, challenge, keys)
				if err != nil || tried[0].Err != nil || hsm.VerifyProof(key.Public, challenge, tried[0].Proof) != nil {
					t.Errorf("%s, from %s to %q: %+v, %v", name, scheme, to.scheme, tried, err)
				}
				imp.Close()
			}

			exp.Close()
			sent.PackageKey[len(sent.PackageKey)-1] ^= 1
			if _, err := relay.UnwrapForRewrap(ctx, sent); !errors.Is(err, hsm.BadWrapped) {
				t.Errorf("%s, %s: a changed package key: %v", name, scheme, err)
			}
			relay.Close()
		}

		if after := len(objects(t, tok).Keys); after != before {
			t.Errorf("%s had %d keys, and has %d", name, before, after)
		}
	}

	t.Run("bond", func(t *testing.T) {
		bond := func(exp *hsm.Export, context []byte) []byte {
			b, err := exp.Bond(ctx, context)
			if err != nil {
				t.Fatal(err)
			}
			return b
		}

		exp, err := nss.ExportBy(ctx, hsm.SchemeRSA)
		if err != nil {
			t.Fatal(err)
		}
		defer exp.Close()

		to := receivers[1]
		wrapped, err := exp.Address(ctx, hsm.Receiver{Transport: to.point})
		if err != nil {
			t.Fatal(err)
		}

		opened, err := nss.Rewrap(ctx, hsm.Envelope{Transport: to.transport.Ref, PackageKey: wrapped, Scheme: hsm.SchemeRSA})
		if err != nil {
			t.Fatal(err)
		}
		defer opened.Close()

		other, err := nss.ExportBy(ctx, hsm.SchemeRSA)
		if err != nil {
			t.Fatal(err)
		}
		defer other.Close()

		want := bond(exp, challenge)
		if !bytes.Equal(bond(opened, challenge), want) || bytes.Equal(bond(opened, make([]byte, 32)), want) || bytes.Equal(bond(other, challenge), want) {
			t.Error("a bond does not depend on exactly the package key and the context")
		}
	})
}
