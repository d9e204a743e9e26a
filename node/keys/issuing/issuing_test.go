package issuing

import (
	"context"
	"encoding/hex"
	"errors"
	"regexp"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
)

func TestMain(m *testing.M) { hsmtest.Main(m) }

// oneSlot is a node with a single slot that is open.
type oneSlot struct{ token *hsm.Token }

func (s oneSlot) Token(slot string) (*hsm.Token, error) {
	if slot != "CA" {
		return nil, acts.Refuse("slot %q is closed", slot)
	}
	return s.token, nil
}
func (oneSlot) Look(context.Context, string) error { return nil }
func (oneSlot) Intend(_, _ string)                 {}

func newIssuing(t *testing.T) (*Issuing, *hsm.Token) {
	t.Helper()
	token := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "CA")
	return New(nodetest.Host(t), oneSlot{token}), token
}

// TestCreateSecret creates keys that clients can use: they never wrap, and can be copied.
func TestCreateSecret(t *testing.T) {
	t.Parallel()
	i, token := newIssuing(t)
	want := map[string]hsm.Usage{"AES-256": hsm.UseEncrypt | hsm.UseDecrypt, "hmac-384": hsm.UseSign | hsm.UseVerify}
	for name := range want {
		if _, err := i.Create(t.Context(), nodetest.Console, "CA", NewKey{Label: name, Type: name}); err != nil {
			t.Fatal(err)
		}
	}

	for field, n := range map[string]NewKey{
		"use":     {Type: "aes-128", Kind: "ca"},
		"decrypt": {Type: "hmac-256", Decrypt: true},
	} {
		n.Label = field
		if _, err := i.Create(t.Context(), nodetest.Console, "CA", n); Field(err) != field {
			t.Errorf("%+v: %v", n, err)
		}
	}

	o, err := token.Objects(t.Context(), 0, true)
	if err != nil || len(o.Keys) != len(want) {
		t.Fatalf("%d keys, %v", len(o.Keys), err)
	}

	for _, k := range o.Keys {
		if k.Class != hsm.SecretKey || k.Usage != want[k.Label] || !k.Sensitive || keyforms.Obstacle(k) != "" {
			t.Errorf("%+v", k)
		}
	}
}

// TestCreate creates a key as other programs need it, and refuses what would not work.
func TestCreate(t *testing.T) {
	t.Parallel()
	i, token := newIssuing(t)
	types, err := i.Types(t.Context(), "CA")
	if err != nil || types[len(types)-1].Name != "hmac-512" || types[6].Name != "ed25519" || types[0].Stays ||
		types[0].Name != DefaultType || types[4].Name != "rsa-3072" || types[4].Words != "RSA 3072" {
		t.Fatalf("types: %+v, %v", types, err)
	}

	made, err := i.Create(t.Context(), nodetest.Console, "CA", NewKey{Label: `=Größe, "1"`})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := i.Create(t.Context(), nodetest.Console, "CA", NewKey{Label: "tls", Type: "RSA-2048", ID: "a1b2", Decrypt: true, Uncertified: true}); err != nil {
		t.Fatal(err)
	}

	o, err := token.Objects(t.Context(), 0, true)
	if err != nil || len(o.Keys) != 2 {
		t.Fatalf("%d keys, %v", len(o.Keys), err)
	}

	for _, k := range o.Keys {
		want := hsm.UseSign
		waiting := true
		if k.Label == "tls" {
			want = hsm.UseSign | hsm.UseDecrypt | hsm.UseUnwrap
			waiting = false
		} else if keyforms.Fingerprint(k) != made.Fingerprint || string(k.ID) != k.Label {
			t.Errorf("created %+v, and the token has %s with ID %x", made, keyforms.Fingerprint(k), k.ID)
		}
		if k.Usage != want || !k.Extractable || !k.Sensitive || !k.PublicObject || k.PublicStored.Label != k.Label || awaitsCertificate(o, k) != waiting {
			t.Errorf("key %q: usage %s, extractable %v, sensitive %v, public key %v labelled %q, waits %v", k.Label,
				k.Usage, k.Extractable, k.Sensitive, k.PublicObject, k.PublicStored.Label, awaitsCertificate(o, k))
		}
	}

	for name, c := range map[string]struct {
		slot string
		key  NewKey
		says string
		code error
	}{
		"no label":         {"CA", NewKey{}, "enter a label", model.Invalid},
		"long label":       {"CA", NewKey{Label: strings.Repeat("x", 300)}, "300 bytes; at most 255", model.Invalid},
		"unprintable":      {"CA", NewKey{Label: "a\x00b"}, "cannot be printed", model.Invalid},
		"unknown type":     {"CA", NewKey{Label: "x", Type: "dsa-1024"}, "Choose one of ec-p256, ec-p384", model.Invalid},
		"taken label":      {"CA", NewKey{Label: "tls"}, `a key with the label "tls" already exists on node1`, nil},
		"taken ID":         {"CA", NewKey{Label: "x", ID: "A1B2"}, "a key with the ID a1b2 already exists", ErrID},
		"odd ID":           {"CA", NewKey{Label: "x", ID: "abc"}, "hexadecimal", ErrID},
		"ID of a node key": {"CA", NewKey{Label: "x", ID: "6b657966657272793a78"}, "reserved", ErrID},
		"decrypting":       {"CA", NewKey{Label: "x", Type: "ed25519", Decrypt: true}, "for signing only", model.Invalid},
		"closed slot":      {"other", NewKey{Label: "x"}, "is closed", nil},
	} {
		_, err := i.Create(t.Context(), nodetest.Console, c.slot, c.key)
		if err == nil || !acts.IsRefusal(err) || !strings.Contains(err.Error(), c.says) || (c.code != nil && !errors.Is(err, c.code)) {
			t.Errorf("%s: %v", name, err)
		}
	}

	var told []string
	for _, e := range i.h.State().Audit {
		if e.Act == "key.create" {
			told = append(told, e.Result)
		}
	}

	if strings.Join(told, " ") != "started done started done" {
		t.Errorf("the audit log says of the keys: %v", told)
	}
}

func TestDefaultID(t *testing.T) {
	t.Parallel()
	i, token := newIssuing(t)
	if _, err := i.Create(t.Context(), nodetest.Console, "CA", NewKey{Label: "renamed", ID: hex.EncodeToString([]byte("web"))}); err != nil {
		t.Fatal(err)
	}

	for label, want := range map[string]string{"signKey": "signKey", "web": "web-.{5}", "ca": "ca-.{5}", "keyferry:x": "_keyferry:x",
		"a" + strings.Repeat("ä", 20): "aä{6}-.{5}"} {
		if id, err := i.defaultID(t.Context(), token, "CA", label); err != nil || !regexp.MustCompile("^"+want+"$").Match(id) {
			t.Errorf("%s gets the ID %q: %v", label, id, err)
		}
	}

	s := &state.State{Destroyed: map[string]model.Destruction{"a": {Slot: "CA", Key: model.Held{ID: "01"}}, "b": {Slot: "TLS", Key: model.Held{ID: "02"}}},
		Clients: map[string]model.Client{"app": {Slot: "CA", Keys: []string{"03"}}}}
	for id, want := range map[byte]bool{1: true, 2: false, 3: true} {
		if used := isUsed(s, "CA", []byte{id}); used != want {
			t.Errorf("the ID %d is used: %v", id, used)
		}
	}
}

// Each type that a module offers beyond RSA and EC can be created, and signs its own certificate.
func createsOtherTypes(t *testing.T, module hsm.Config, want ...string) {
	i := New(nodetest.Host(t), oneSlot{hsmtest.NewToken(t, hsmtest.Start(t, module), "CA")})
	for _, name := range want {
		made, err := i.CreateWith(t.Context(), nodetest.Console, "CA", NewKey{Label: name, Type: name}, OnDevice{NotExtractable: name == "ed25519"})
		if err == nil {
			err = i.Issue(t.Context(), nodetest.Console, "CA", made.Fingerprint, CertifyRequest{CertificateSpec: CertificateSpec{Use: ForCA, Name: name}})
		}
		if s, _ := i.Status(t.Context(), "CA", made.Fingerprint); err != nil || !s.SelfSigned || !strings.EqualFold(s.Type, name) {
			t.Errorf("%s: %+v, %v", name, s, err)
		}
	}
}

func TestCreateEd25519(t *testing.T) {
	t.Parallel()
	createsOtherTypes(t, hsmtest.SoftHSM(t, t.TempDir()), "ed25519")
}

func TestCreateMLDSA(t *testing.T) {
	t.Parallel()
	createsOtherTypes(t, hsmtest.NewerNSS(t, t.TempDir()), "ml-dsa-44", "ml-dsa-65", "ml-dsa-87")
}

// A module that caches its objects restarts automatically, also between the draft of a certificate and its signature.
func TestSignAfterRestart(t *testing.T) {
	t.Parallel()
	i, token := newIssuing(t)
	key, err := i.Create(t.Context(), nodetest.Console, "CA", NewKey{Label: "root"})
	if err != nil {
		t.Fatal(err)
	}

	h, d, err := i.draftOrder(t.Context(), nodetest.Console.Actor, "CA", key.Fingerprint,
		CertifyRequest{CertificateSpec: CertificateSpec{Use: ForCA, Name: "Root"}})
	if err != nil {
		t.Fatal(err)
	}
	if err := token.Module().Restart(t.Context()); err != nil {
		t.Fatal(err)
	}

	chain, err := d.sign()
	if err != nil {
		t.Fatal(err)
	}
	if err := h.store(t.Context(), chain); err != nil {
		t.Fatal(err)
	}
	if h, err = i.find(t.Context(), "CA", key.Fingerprint); err != nil || !h.has(chain[0]) {
		t.Errorf("the token lacks the certificate: %v", err)
	}
}
