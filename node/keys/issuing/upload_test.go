package issuing

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/nodetest"
)

// TestUpload imports private keys that were wrapped elsewhere, and none that is not what was said of it.
func TestUpload(t *testing.T) {
	t.Parallel()
	i, token := newIssuing(t)
	if _, err := i.Receiver(t.Context(), "CA"); err == nil || !acts.IsRefusal(err) {
		t.Errorf("a token that receives nothing: %v", err)
	}
	if _, err := tokens.EnsureTransport(t.Context(), token, "node1"); err != nil {
		t.Fatal(err)
	}

	transport, err := i.Receiver(t.Context(), "CA")
	if err != nil {
		t.Fatal(err)
	}

	carried := func(label string, key, said crypto.Signer) UploadedKey {
		t.Helper()
		private, err := x509.MarshalPKCS8PrivateKey(key)
		if err != nil {
			t.Fatal(err)
		}
		u := UploadedKey{NewKey: NewKey{Label: label}}
		if u.Public, err = x509.MarshalPKIXPublicKey(said.Public()); err != nil {
			t.Fatal(err)
		}
		if u.Carried, err = hsm.Carry(transport, private, u.Public); err != nil {
			t.Fatal(err)
		}
		return u
	}

	ec, err := ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}

	other, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}

	for label, key := range map[string]crypto.Signer{"ec": ec, "rsa": other} {
		made, err := i.Upload(t.Context(), nodetest.Console, "CA", carried(label, key, key))
		if err != nil {
			t.Fatal(err)
		}
		if !slices.ContainsFunc(i.h.State().Audit, func(e model.Entry) bool { return e.Act == "key.import" && e.Keys == model.ListOf(made.Fingerprint) }) {
			t.Errorf("%s: no audit entry of the import has the key", label)
		}
		if err := i.Issue(t.Context(), nodetest.Console, "CA", made.Fingerprint,
			CertifyRequest{CertificateSpec: CertificateSpec{Use: ForCA, Name: label}}); err != nil {
			t.Errorf("%s: %v", label, err)
		}
	}

	if _, err := i.Upload(t.Context(), nodetest.Console, "CA", carried("ec", ec, ec)); err == nil ||
		!strings.Contains(err.Error(), `already in slot "CA", with the label "ec"`) {
		t.Errorf("the same key again: %v", err)
	}

	third, err := ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}

	fourth, err := ecdsa.GenerateKey(elliptic.P384(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := i.Upload(t.Context(), nodetest.Console, "CA", carried("lie", third, fourth)); err == nil {
		t.Error("a key that is not the one announced was imported")
	}

	changed := carried("changed", third, third)
	changed.Blob[3] ^= 1
	if _, err := i.Upload(t.Context(), nodetest.Console, "CA", changed); err == nil || !strings.Contains(err.Error(), "did not accept this EC P-384 key") {
		t.Errorf("a key that was changed on the way: %v", err)
	}
	if o, err := token.Objects(t.Context(), 0, true); err != nil || len(o.Keys) != 3 || o.Loose != 0 {
		t.Errorf("%d keys and %d incomplete objects are on the token, %v", len(o.Keys), o.Loose, err)
	}
}

func TestDestroyedKeyIsNotImported(t *testing.T) {
	order := model.Destruction{Time: time.Date(2027, 1, 31, 23, 0, 0, 0, time.UTC)}
	s := &state.State{Destroyed: map[string]model.Destruction{model.DestructionName("CA", "old"): order}}
	if err := checkNotDestroyed(s, "CA", "old"); !acts.IsRefusal(err) || !strings.Contains(err.Error(), "forget-destroyed --before 2027-02-01") {
		t.Errorf("a destroyed key: %v", err)
	}
	if err := errors.Join(checkNotDestroyed(s, "CA", "new"), checkNotDestroyed(s, "web", "old")); err != nil {
		t.Errorf("another key, or another slot: %v", err)
	}
}
