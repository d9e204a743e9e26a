package issuing

import (
	"crypto"
	"encoding/base64"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest/wraptest"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/keys/keywrap"
	"github.com/keyferry/keyferry/node/nodetest"
)

func newImportKey(t *testing.T, i *Issuing, period time.Duration) keywrap.ImportKey {
	t.Helper()
	key, err := i.CreateImportKey(t.Context(), nodetest.Console, "CA", period, "sha1")
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func listed(t *testing.T, token *hsm.Token) hsm.Objects {
	t.Helper()
	o, err := token.Objects(t.Context(), 0, true)
	if err != nil {
		t.Fatal(err)
	}
	return o
}

func TestUploadWrapped(t *testing.T) {
	t.Parallel()
	i, token := newIssuing(t)
	importKey := newImportKey(t, i, 0)
	wrap := func(key []byte) []byte { return wraptest.Wrap(t, []byte(importKey.PublicKey), key, crypto.SHA1) }
	private, public := wraptest.Encode(t, wraptest.NewEC(t))
	_, otherPublic := wraptest.Encode(t, wraptest.NewEC(t))
	secret, checkValue := wraptest.NewAES(t, 32)
	_, otherValue := wraptest.NewAES(t, 32)
	ec := wrap(private)
	aes := wrap(secret)

	audited := len(i.h.State().Audit)
	for says, w := range map[string]keywrap.WrappedKey{
		"or with another hash":       {Wrapped: wraptest.Wrap(t, []byte(importKey.PublicKey), private, crypto.SHA224), Public: public},
		"does not belong to this":    {Wrapped: ec, Public: otherPublic},
		"has another check value":    {Wrapped: aes, CheckValue: otherValue},
		"is incomplete":              {Wrapped: ec[:len(ec)-3], Public: public},
		"too long for an AES key":    {Wrapped: ec, CheckValue: checkValue},
		"too short for a private":    {Wrapped: aes, Public: public},
		"is not PKCS #8 in DER":      {Wrapped: wrap([]byte(base64.StdEncoding.EncodeToString(private))), Public: public},
		"this is a key file":         {Wrapped: private, Public: public},
		"give either the public key": {Wrapped: ec},
		"SHA-512":                    {Wrapped: ec, Public: public, Hash: "sha512"},
	} {
		_, err := i.UploadWrapped(t.Context(), nodetest.Console, "CA", NewKey{Label: "wrong"}, w)
		if !acts.IsRefusal(err) || !strings.Contains(err.Error(), says) {
			t.Errorf("%v, want %q", err, says)
		}
	}
	if o := listed(t, token); len(o.Keys) != 1 || o.Loose != 0 || len(i.h.State().Audit) != audited {
		t.Fatalf("refused files have left %d keys, %d parts or an act", len(o.Keys), o.Loose)
	}

	stranger := callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: "nobody"})
	mismatch := keywrap.WrappedKey{Wrapped: ec, Public: otherPublic}
	if _, err := i.UploadWrapped(t.Context(), stranger, "CA", NewKey{Label: "x"}, mismatch); err == nil || Field(err) != "" {
		t.Errorf("a file is opened for somebody without the role: %v", err)
	}

	for label, w := range map[string]keywrap.WrappedKey{"ec": {Wrapped: ec, Public: public}, "aes": {Wrapped: aes, CheckValue: checkValue, Hash: "sha1"}} {
		made, err := i.UploadWrapped(t.Context(), nodetest.Console, "CA", NewKey{Label: label}, w)
		if err != nil {
			t.Fatalf("%s: %v", label, err)
		}

		isIt := func(k hsm.Key) bool {
			return keyforms.Fingerprint(k) == made.Fingerprint && k.Label == label && keyforms.Obstacle(k) == ""
		}
		recorded := func(e model.Entry) bool { return e.Act == "key.import" && e.Keys == model.ListOf(made.Fingerprint) }
		if !slices.ContainsFunc(listed(t, token).Keys, isIt) || !slices.ContainsFunc(i.h.State().Audit, recorded) {
			t.Errorf("%+v is not on the token, or not in the audit log", made)
		}
		if _, err := i.UploadWrapped(t.Context(), nodetest.Console, "CA", NewKey{Label: "again"}, w); err == nil ||
			!strings.Contains(err.Error(), "already in slot") {
			t.Errorf("%s again: %v", label, err)
		}
	}
}

func TestOnlyTheSameKeyAndLabelCountAsImported(t *testing.T) {
	aes := func(label string, check byte) hsm.Key { return hsm.Key{Label: label, Check: []byte{check}} }
	onToken := []hsm.Key{aes("copy", 1), aes("data", 1), aes("other", 2)}
	for name, c := range map[string]struct {
		key     hsm.Key
		refused bool
		reason  acts.Reason
	}{
		"the same":                 {aes("data", 1), true, acts.KeyImported},
		"another key":              {aes("data", 3), false, ""},
		"the key of another label": {aes("data", 2), true, ""},
	} {
		if err := checkNotImported("CA", c.key, onToken); (err != nil) != c.refused || acts.ReasonOf(err) != c.reason {
			t.Errorf("%s: %v, with the reason %q", name, err, acts.ReasonOf(err))
		}
	}
}

// TestImportKeyEnds lets one import key expire while the node is down, and destroys another.
func TestImportKeyEnds(t *testing.T) {
	t.Parallel()
	i, token := newIssuing(t)
	short := newImportKey(t, i, time.Hour)
	long := newImportKey(t, i, 0)
	private, public := wraptest.Encode(t, wraptest.NewEC(t))
	file := keywrap.WrappedKey{Wrapped: wraptest.Wrap(t, []byte(short.PublicKey), private, crypto.SHA1), Public: public}

	wantKeys := func(when string, want int) {
		t.Helper()
		halves, err := token.Public(t.Context())
		if got := len(listed(t, token).Keys); err != nil || got != want || len(halves.Keys) != want {
			t.Fatalf("%s: %d private and %d public keys, want %d: %v", when, got, len(halves.Keys), want, err)
		}
	}

	later := *i.h
	later.Now = func() time.Time { return short.Expires }
	i = New(&later, oneSlot{token})
	if _, err := i.UploadWrapped(t.Context(), nodetest.Console, "CA", NewKey{Label: "late"}, file); err == nil || !strings.Contains(err.Error(), "expired") {
		t.Errorf("an expired key that is still on the token: %v", err)
	}
	wantKeys("before the expiry is noticed", 2)

	i.Saw("CA", listed(t, token))
	if err := i.destroyExpired(t.Context()); err != nil {
		t.Fatal(err)
	}
	wantKeys("after the expiry", 1)
	if left, err := i.ImportKeys(t.Context(), "CA"); err != nil || len(left) != 1 || left[0].Fingerprint != long.Fingerprint {
		t.Errorf("left: %+v, %v", left, err)
	}

	if err := token.Destroy(t.Context(), listed(t, token).Keys[0].Ref); err != nil { // as another program may leave it
		t.Fatal(err)
	}
	if err := i.DestroyImportKeys(t.Context(), nodetest.Console, "CA"); err != nil {
		t.Fatal(err)
	}
	wantKeys("at the end", 0)
}
