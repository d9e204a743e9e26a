package hsm_test

import (
	"bytes"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
)

// TestRename: a key goes with its public key and its certificate, and nothing else does.
func TestRename(t *testing.T) {
	each(t, func(t *testing.T, m *hsm.Module, tok *hsm.Token) {
		first, second := generate(t, tok, kinds[0], 1), generate(t, tok, kinds[0], 2)
		secret := generate(t, tok, kinds[4], 3)
		c := certificate(t, tok, first)
		c.Label = first.Label
		if err := tok.StoreCertificates(t.Context(), []hsm.Certificate{c}); err != nil {
			t.Fatal(err)
		}
		if err := tok.Rename(t.Context(), first, []byte{2}, "x"); !errors.Is(err, hsm.BadInput) {
			t.Errorf("to the ID of another key: %v", err)
		}
		mistaken := first
		mistaken.Public = second.Public
		if err := tok.Rename(t.Context(), mistaken, []byte{9}, "x"); !errors.Is(err, hsm.NoKey) {
			t.Errorf("a key that is another by now: %v", err)
		}
		if err := tok.Rename(t.Context(), first, make([]byte, hsm.MaxLabel+1), "x"); !errors.Is(err, hsm.BadInput) {
			t.Errorf("to an ID that is too long: %v", err)
		}
		if got := holds(t, tok); got != "certificate 01, private 01, private 02, public 01, public 02, secret 03" {
			t.Fatalf("before: %s", got)
		}
		if err := tok.Rename(t.Context(), first, []byte{9}, "another name"); err != nil {
			t.Fatal(err)
		}
		if err := tok.Rename(t.Context(), secret, secret.ID, "secret name"); err != nil {
			t.Fatal(err)
		}
		if got := holds(t, tok); got != "certificate 09, private 02, private 09, public 02, public 09, secret 03" {
			t.Errorf("renamed: %s", got)
		}
		names := map[string]string{}
		for _, k := range objects(t, tok).Keys {
			names[fmt.Sprintf("%x", k.ID)] = k.Label
			if fmt.Sprintf("%x", k.ID) == "09" && (string(k.Public) != string(first.Public) || k.Alias != "another name") {
				t.Errorf("the renamed key has another public key, or its certificate another name: %q", k.Alias)
			}
		}
		if names["09"] != "another name" || names["03"] != "secret name" || names["02"] != second.Label {
			t.Errorf("labels: %q", names)
		}
		if err := tok.Rename(t.Context(), first, []byte{10}, "x"); !errors.Is(err, hsm.NoKey) {
			t.Errorf("a key that was renamed meanwhile: %v", err)
		}
		destroy(t, tok, second)
		if err := tok.Rename(t.Context(), second, []byte{10}, "x"); !errors.Is(err, hsm.NoKey) {
			t.Errorf("a key that is gone: %v", err)
		}
	})
}

// A CA's certificate that is stored with the ID of a key goes with it, and keeps its label. It stays if the key cannot be renamed. The
// certificate of an unrelated key always stays.
func TestRenameTakesTheChain(t *testing.T) {
	tok := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "chain")
	key := generate(t, tok, kinds[0], 1)
	ca := generate(t, tok, kinds[1], 2)
	ca.Label = "CA"
	issuer := certificate(t, tok, ca)
	own := hsm.Certificate{ID: key.ID, Label: key.Label, DER: issue(t, tok, key, ca)}
	ca.Label = "unrelated"
	stray := certificate(t, tok, ca)
	stray.ID = key.ID
	issuer.ID = key.ID
	issuer.Label = key.Label
	if err := tok.StoreCertificates(t.Context(), []hsm.Certificate{own, issuer, stray}); err != nil {
		t.Fatal(err)
	}

	if err := tok.Rename(t.Context(), key, []byte{2}, "taken"); !errors.Is(err, hsm.BadInput) {
		t.Fatalf("the ID of another key: %v", err)
	}
	if got := holds(t, tok); got != "certificate 01, certificate 01, certificate 01, private 01, private 02, public 01, public 02" {
		t.Errorf("after a refusal: %s", got)
	}

	if err := tok.Rename(t.Context(), key, []byte{9}, "new"); err != nil {
		t.Fatal(err)
	}
	if got := holds(t, tok); got != "certificate 01, certificate 09, certificate 09, private 02, private 09, public 02, public 09" {
		t.Errorf("after the rename: %s", got)
	}
	for _, c := range objects(t, tok).Certificates {
		if bytes.Equal(c.DER, issuer.DER) && (c.Label != issuer.Label || c.ID[0] != 9) {
			t.Errorf("the CA's certificate has the label %q and the ID %x", c.Label, c.ID)
		}
	}
}

// A token has a CA's certificate under its own ID, and under that of a key. Adapting the key to the first leaves both as they are.
func TestAdaptKeepsASecondCopyOfAnIssuer(t *testing.T) {
	tok := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "twice")
	key := generate(t, tok, kinds[0], 1)
	ca := generate(t, tok, kinds[1], 9)
	issuer := certificate(t, tok, ca)
	own := hsm.Certificate{ID: key.ID, Label: key.Label, DER: issue(t, tok, key, ca)}
	second := hsm.Certificate{ID: key.ID, Label: "chain", DER: issuer.DER}
	if err := tok.StoreCertificates(t.Context(), []hsm.Certificate{own, issuer, second}); err != nil {
		t.Fatal(err)
	}
	before := holds(t, tok)

	like := hsm.Incoming{Key: key, Certificates: []hsm.Certificate{own, issuer}}
	done := need(tok.Adapt(t.Context(), []hsm.Adaptation{{Key: key, Beside: [][]byte{own.DER, second.DER}, Like: like}}))(t)
	if got := holds(t, tok); done[0].Err != nil || got != before {
		t.Errorf("the token had %q, and has %q: %v", before, got, done[0].Err)
	}
}

// TestDestroyTakesTheChain stores the certificate of a CA under the ID of one of its two keys.
func TestDestroyTakesTheChain(t *testing.T) {
	m := hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir()))
	elsewhere := hsmtest.NewToken(t, m, "ca")
	ca := generate(t, elsewhere, kinds[1], 9)
	issuer := certificate(t, elsewhere, ca)

	for name, c := range map[string]struct {
		keys  int
		twice bool // the token also has the certificate under the CA's own ID
		want  string
	}{
		"alone":  {1, false, ""},
		"shared": {2, false, "certificate 01, certificate 02, private 02, public 02"},
		"twice":  {2, true, "certificate 02, certificate 09, private 02, public 02"},
	} {
		tok := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), name)
		var keys []hsm.Key
		stored := []hsm.Certificate{{ID: []byte{1}, Label: "CA", DER: issuer.DER}}
		if c.twice {
			stored = append(stored, issuer)
		}
		for i := range c.keys {
			key := generate(t, tok, kinds[0], byte(1+i))
			keys = append(keys, key)
			stored = append(stored, hsm.Certificate{ID: key.ID, Label: key.Label, DER: issue(t, elsewhere, key, ca)})
		}
		if err := tok.StoreCertificates(t.Context(), stored); err != nil {
			t.Fatal(err)
		}

		need(tok.DestroyKeys(t.Context(), keys[:1]))(t)
		if got := holds(t, tok); got != c.want {
			t.Errorf("%s: the token has %q", name, got)
		}
	}
}

// A key returns with an ID that it had before a rename. Its CA is stored under its ID, and has stayed on the token for another key.
func TestReturningKeyFindsItsChain(t *testing.T) {
	m := hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir()))
	from := hsmtest.NewToken(t, m, "backup")
	ca := generate(t, from, kinds[1], 9)
	issuer := certificate(t, from, ca)
	keys := []hsm.Key{generate(t, from, kinds[0], 1), generate(t, from, kinds[0], 2)}
	tok := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "slot")
	to := newReceiver(t, tok)

	// bring imports a key, with its CA under the ID caID.
	bring := func(key hsm.Key, caID byte) {
		envelope, incoming := send(t, from, to, key)
		incoming[0].Certificates = []hsm.Certificate{
			{ID: key.ID, Label: key.Label, DER: issue(t, from, key, ca)},
			{ID: []byte{caID}, Label: "CA", DER: issuer.DER},
		}
		if arrived := receive(t, to, envelope, incoming); arrived[0].Err != nil {
			t.Fatal(arrived[0].Err)
		}
	}

	first := func() hsm.Key {
		list := objects(t, tok).Keys
		return list[slices.IndexFunc(list, func(k hsm.Key) bool { return bytes.Equal(k.Public, keys[0].Public) })]
	}

	copiesOfCA := func() int { // on the token
		return len(slices.DeleteFunc(slices.Clone(objects(t, tok).Certificates), func(c hsm.Certificate) bool { return c.Label != "CA" }))
	}

	bring(keys[0], 1)
	bring(keys[1], 2)
	if n := copiesOfCA(); n != 2 {
		t.Fatalf("two keys that each have the CA under their ID have brought %d copies", n)
	}

	if err := tok.Rename(t.Context(), first(), []byte{7}, "renamed"); err != nil {
		t.Fatal(err)
	}
	destroy(t, tok, first())
	bring(keys[0], 1)
	if n := copiesOfCA(); n != 2 {
		t.Errorf("after its return, the token has %d copies of the CA: %s", n, holds(t, tok))
	}
}

// issue returns a certificate for a key from a CA. Both have their labels as their names.
func issue(t *testing.T, tok *hsm.Token, key, ca hsm.Key) []byte {
	t.Helper()
	signer, err := tok.Signer(ca)
	if err != nil {
		t.Fatal(err)
	}

	public, err := x509.ParsePKIXPublicKey(key.Public)
	if err != nil {
		t.Fatal(err)
	}

	named := func(k hsm.Key) *x509.Certificate { return &x509.Certificate{Subject: pkix.Name{CommonName: k.Label}} }
	der, err := x509.CreateCertificate(rand.Reader, named(key), named(ca), public, signer)
	if err != nil {
		t.Fatal(err)
	}
	return der
}

// TestRenameOneOfTwo: of two keys with one ID, each takes only what is certainly its own.
func TestRenameOneOfTwo(t *testing.T) {
	m := hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())) // NSS gives no ID to two keys
	tok := hsmtest.NewToken(t, m, "shared")
	ec, rsa := generate(t, tok, kinds[0], 7), generate(t, tok, kinds[3], 7)
	if err := tok.StoreCertificates(t.Context(), []hsm.Certificate{certificate(t, tok, rsa)}); err != nil {
		t.Fatal(err)
	}
	if err := tok.Rename(t.Context(), ec, []byte{8}, "ec"); err != nil {
		t.Fatal(err)
	}
	if got := holds(t, tok); got != "certificate 07, private 07, private 08, public 07, public 08" {
		t.Errorf("after the first: %s", got)
	}
	for _, k := range objects(t, tok).Keys {
		if k.ID[0] == 7 {
			rsa = k
		}
	}
	if err := tok.Rename(t.Context(), rsa, []byte{9}, "rsa"); err != nil {
		t.Fatal(err)
	}
	if got := holds(t, tok); got != "certificate 09, private 08, private 09, public 08, public 09" {
		t.Errorf("after both: %s", got)
	}
}
