package issuing

import (
	"crypto"
	"encoding/base64"
	"encoding/hex"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest/wraptest"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/importkeys"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/keys/keywrap"
	"github.com/keyferry/keyferry/node/nodetest"
)

// newImportKey gives the slot a token in the cluster's state, and creates an import key on it.
func newImportKey(t *testing.T, i *Issuing, token *hsm.Token) keywrap.ImportKey {
	t.Helper()
	seat := &commands.PutSeat{Slot: "CA", Seat: model.Seat{Module: "softhsm2", Serial: token.Serial, Mode: model.Generated, State: model.Active}}
	if err := i.h.Apply(t.Context(), seat, i.h.Self()); err != nil {
		t.Fatal(err)
	}

	i.ImportKeys = importkeys.New(i.h, oneSlot{token})
	key, err := i.ImportKeys.Create(t.Context(), nodetest.Console, "CA", 0, "sha1")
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
	importKey := newImportKey(t, i, token)
	wrap := func(key []byte) []byte { return wraptest.Wrap(t, []byte(importKey.PublicKey), key, crypto.SHA1) }
	private, public := wraptest.Encode(t, wraptest.NewEC(t))
	_, otherPublic := wraptest.Encode(t, wraptest.NewEC(t))
	secret, checkValue := wraptest.NewAES(t, 32)
	_, otherValue := wraptest.NewAES(t, 32)
	ec := wrap(private)
	aes := wrap(secret)
	transit, _ := wraptest.NewAES(t, 16)
	ciphertext := wraptest.TransitCiphertext(t, transit, make([]byte, 16))
	ofOtherText := wraptest.TransitCiphertext(t, transit, []byte("sixteen letters!"))

	audited := len(i.h.State().Audit)
	for says, w := range map[string]keywrap.WrappedKey{
		"or with another hash":       {Wrapped: wraptest.Wrap(t, []byte(importKey.PublicKey), private, crypto.SHA224), Public: public},
		"does not belong to this":    {Wrapped: ec, Public: otherPublic},
		"has another check value":    {Wrapped: aes, CheckValue: otherValue},
		"belong to the same key":     {Wrapped: aes, CheckValue: ciphertext},
		"another check value":        {Wrapped: wrap(transit), CheckValue: ofOtherText},
		"then wrapped by RFC 3394":   {Wrapped: slices.Concat(aes, make([]byte, 8)), CheckValue: checkValue},
		"wrapped as hexadecimal":     {Wrapped: wrap([]byte(hex.EncodeToString(secret) + "\r\n")), CheckValue: checkValue},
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

	for label, w := range map[string]keywrap.WrappedKey{
		"ec":      {Wrapped: ec, Public: public},
		"aes":     {Wrapped: aes, CheckValue: checkValue, Hash: "sha1"},
		"transit": {Wrapped: wrap(transit), CheckValue: ciphertext},
	} {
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

func TestImportKeyListsWhatItOpens(t *testing.T) {
	t.Parallel()
	i, token := newIssuing(t)
	importKey := newImportKey(t, i, token)
	newFile := func(hash crypto.Hash) keywrap.WrappedKey {
		private, public := wraptest.Encode(t, wraptest.NewEC(t))
		return keywrap.WrappedKey{Wrapped: wraptest.Wrap(t, []byte(importKey.PublicKey), private, hash), Public: public}
	}

	made, err := i.UploadWrapped(t.Context(), nodetest.Console, "CA", NewKey{Label: "root"}, newFile(crypto.SHA1))
	if err != nil || made.ImportKeyEnded || len(i.h.State().KeyImportGrants(made.Fingerprint)) != 1 {
		t.Fatalf("%+v, %v, with %+v", made, err, i.h.State().ImportKeys)
	}

	checked, err := i.CheckWrapped(t.Context(), nodetest.Console, "CA", newFile(crypto.SHA1))
	if err != nil || checked.ImportKeyEnded || len(i.h.State().KeyImportGrants(checked.Fingerprint)) != 1 || len(listed(t, token).Keys) != 2 {
		t.Errorf("%+v, %v, with %+v", checked, err, i.h.State().ImportKeys)
	}

	checked, err = i.CheckWrapped(t.Context(), nodetest.Console, "CA", newFile(crypto.SHA224))
	if err != nil || checked.Fingerprint != "" || !strings.Contains(checked.Problem, "opens the file") {
		t.Errorf("a file that does not open: %+v, %v", checked, err)
	}
}
