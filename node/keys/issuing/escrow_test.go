package issuing

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest/wraptest"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/keys/keywrap"
	"github.com/keyferry/keyferry/node/nodetest"
)

// full is an escrow that takes no key.
type full struct{ kept int }

func (*full) Prepare(string, *acts.Act) error { return nil }
func (f *full) Keep(_ context.Context, _ acts.Act, _ string, _ *hsm.Token, key hsm.Key, _ string) error {
	f.kept++
	if len(key.Public)+len(key.Check) == 0 {
		return nil
	}
	return acts.Refuse("the escrow slot was closed")
}

// TestNoKeyWithoutEscrow: where a key cannot be kept in escrow, none stays on the token, neither a new one nor one from a file.
func TestNoKeyWithoutEscrow(t *testing.T) {
	t.Parallel()
	i, token := newIssuing(t)
	escrow := &full{}
	i.Escrow = escrow
	_, created := i.Create(t.Context(), nodetest.Console, "CA", NewKey{Label: "new", Escrow: true})

	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}

	der, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}

	u := UploadedKey{NewKey: NewKey{Label: "old", Escrow: true}}
	if u.Public, err = x509.MarshalPKIXPublicKey(private.Public()); err != nil {
		t.Fatal(err)
	}

	transport, err := tokens.EnsureTransport(t.Context(), token, "node1")
	if err != nil {
		t.Fatal(err)
	}
	if u.Carried, err = hsm.Carry(transport, der, u.Public); err != nil {
		t.Fatal(err)
	}

	_, imported := i.Upload(t.Context(), nodetest.Console, "CA", u)
	for what, err := range map[string]error{"created": created, "imported": imported} {
		if !acts.IsRefusal(err) || !strings.Contains(err.Error(), "there is no new key: the escrow slot was closed") {
			t.Errorf("%s: %v", what, err)
		}
	}

	o, err := token.Objects(t.Context(), 0, true)
	if err != nil || len(o.Keys) != 1 || escrow.kept != 2 { // the transport key
		t.Errorf("%d keys are on the token, %d were to be kept, %v", len(o.Keys), escrow.kept, err)
	}

	// The owner's certificate would be destroyed with the key.
	cert, err := x509.CreateCertificate(rand.Reader, new(x509.Certificate), new(x509.Certificate), private.Public(), private)
	if err == nil {
		err = token.StoreCertificates(t.Context(), []hsm.Certificate{{ID: []byte{7}, Label: "old", DER: cert}})
	}
	if err != nil {
		t.Fatal(err)
	}
	u.ID = "07"
	_, imported = i.Upload(t.Context(), nodetest.Console, "CA", u)
	if o, err = token.Objects(t.Context(), 0, true); err != nil || len(o.Certificates) != 1 || imported == nil ||
		!strings.Contains(imported.Error(), "not in escrow") {
		t.Errorf("%d certificates are left after %v; %v", len(o.Certificates), imported, err)
	}
}

// TestNoSecretKeyWithoutEscrow is TestNoKeyWithoutEscrow for AES keys.
func TestNoSecretKeyWithoutEscrow(t *testing.T) {
	t.Parallel()
	i, token := newIssuing(t)
	i.Escrow = &full{}
	importKey := newImportKey(t, i, token)
	secret, checkValue := wraptest.NewAES(t, 32)
	wrapped := keywrap.WrappedKey{Wrapped: wraptest.Wrap(t, []byte(importKey.PublicKey), secret, crypto.SHA1), CheckValue: checkValue}

	_, created := i.Create(t.Context(), nodetest.Console, "CA", NewKey{Label: "new", Type: "aes-256", Escrow: true})
	_, imported := i.UploadWrapped(t.Context(), nodetest.Console, "CA", NewKey{Label: "old", Escrow: true}, wrapped)
	for what, err := range map[string]error{"created": created, "imported": imported} {
		if !acts.IsRefusal(err) || !strings.Contains(err.Error(), "there is no new key: the escrow slot was closed") {
			t.Errorf("%s: %v", what, err)
		}
	}

	if keys := listed(t, token).Keys; len(keys) != 1 { // the import key
		t.Errorf("%d keys are on the token, want 1", len(keys))
	}
}
