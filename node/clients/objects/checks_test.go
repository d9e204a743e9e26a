package objects

import (
	"encoding/hex"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// namedKeys returns a token with the pairs key-0 to key-3 and the secret key "seal". key-2 is a CA key, and key-3 has no ID.
func namedKeys(t *testing.T) (hsm.Objects, *state.State) {
	o := token(t, 4)
	o.Certificates, o.Keys[3].ID = nil, nil
	o.Keys = append(o.Keys, hsm.Key{Ref: hsm.Ref{Handle: 9}, Class: hsm.SecretKey, Type: "AES", Bits: 256, Label: "seal", ID: []byte("seal")})
	s := agreed(o)
	ca := s.Keys["s"]["node1"].List().Get(keyforms.Fingerprint(o.Keys[2]))
	ca.Use = model.UseCA
	s.Keys["s"]["node1"] = s.Keys["s"]["node1"].WithKey(ca.Fingerprint, ca)
	s.Clients = map[string]model.Client{
		"other":     {Name: "other", Slot: "s", Keys: []string{"key-1", "next"}},
		"elsewhere": {Name: "elsewhere", Slot: "t", Keys: []string{"key-0"}},
	}
	return o, s
}

func TestNamesOfNewKeys(t *testing.T) {
	o, s := namedKeys(t)
	inHex := func(id string) string { return hex.EncodeToString([]byte(id)) }
	limited := func(keys ...string) model.Client {
		return model.Client{Name: "limited", Slot: "s", Uses: model.KeyKinds(), Keys: keys}
	}

	tls := model.Client{Name: "tls", Slot: "s", Uses: []string{model.UseOther}}
	for _, c := range []struct {
		name             string
		client           model.Client
		class, label, id string
		refusal          string
	}{
		{"the label of a pair", program, model.PrivateKey, "key-0", "new", ""},
		{"the same with a random ID", program, model.PrivateKey, "key-0", "", ""},
		{"a label that reads like an ID", program, model.PrivateKey, inHex("key-0"), "new", ""},
		{"the ID of a pair", program, model.PrivateKey, "new", "key-0", "has the ID"},
		{"a fingerprint", program, model.PrivateKey, keyforms.Fingerprint(o.Keys[0]), "new", "has the fingerprint"},
		{"the label of a pair without an ID", program, model.PrivateKey, "key-3", "new", "has the label"},
		{"the label of a secret key", program, model.PrivateKey, "seal", "new", "has the label"},
		{"a secret key like a pair", program, model.SecretKey, "key-0", "new", "has the label"},
		{"a secret key like another", program, model.SecretKey, "seal", "new", "has the label"},
		{"the ID of a secret key", program, model.SecretKey, "new", "seal", "has the ID"},
		{"a label in another client's list", program, model.PrivateKey, "key-1", "new", "is listed for a client"},
		{"the same before its key exists", program, model.PrivateKey, "next", "new", "another client"},
		{"the label of a key for another purpose", tls, model.PrivateKey, "key-2", "new", "has the label"},
		{"the label of a key for its purpose", tls, model.PrivateKey, "key-0", "new", ""},
		{"its own listed label again", limited("key-0"), model.PrivateKey, "key-0", "new", "has the label"},
		{"its listed ID with another key's label", limited(inHex("new")), model.PrivateKey, "key-0", "new", "has the label"},
		{"its listed ID with another client's label", limited(inHex("new")), model.PrivateKey, "next", "new", "another client"},
		{"its listed ID as a label", limited(inHex("key-0")), model.PrivateKey, inHex("key-0"), "new", "is listed for a client"},
		{"a name that both list", limited("next"), model.PrivateKey, "next", "new", ""},
	} {
		s.Clients["limited"] = c.client
		err := node1.newClientView(s, c.client, newObjectIndex(o)).checkNewNames(names{c.label, []byte(c.id)}, c.class)
		if (err == nil) != (c.refusal == "") || (err != nil && !strings.Contains(err.Error(), c.refusal)) {
			t.Errorf("%s: %v, want %q", c.name, err, c.refusal)
		}
	}
}

func TestRenameToSharedLabel(t *testing.T) {
	o, s := namedKeys(t)
	for label, allowed := range map[string]bool{"key-2": true, "key-1": false, "seal": false} {
		after := newObjectIndex(withRename(o, o.Keys[0], names{label, o.Keys[0].ID}))
		if _, err := node1.newClientView(s, program, newObjectIndex(o)).checkEffects(after); (err == nil) != allowed {
			t.Errorf("to %s: %v", label, err)
		}
	}
}

func TestRenameToTheIDOfACertificate(t *testing.T) {
	o := token(t, 2)
	o.Certificates = o.Certificates[1:]
	o.Certificates[0].ID = []byte("waits")
	v := node1.newClientView(agreed(o), program, newObjectIndex(o))
	for i, want := range []p11client.Code{p11client.Conflict, ""} { // only the second key is that of the certificate
		after := newObjectIndex(withRename(o, o.Keys[i], names{o.Keys[i].Label, []byte("waits")}))
		if _, err := v.checkEffects(after); p11client.CodeOf(err) != want {
			t.Errorf("%s: %v", o.Keys[i].Label, err)
		}
	}
}

// Only node2 has the key and the certificates whose IDs a client wants.
func TestIDsOnAnotherNode(t *testing.T) {
	o := token(t, 1)
	s := agreed(o)
	other := s.Keys["s"]["node2"].WithKey("far", model.Held{Fingerprint: "far", Class: model.PrivateKey, ID: hex.EncodeToString([]byte("key"))})
	other.Keyless.Held = map[string]model.Datum{
		keyforms.Digest([]byte("lost")):        keyforms.HeldCertificate(hsm.Certificate{ID: []byte("stray")}),
		keyforms.Digest(o.Certificates[0].DER): keyforms.HeldCertificate(hsm.Certificate{ID: []byte("own")}),
	}
	s.Keys["s"]["node2"] = other

	v := node1.newClientView(s, program, newObjectIndex(o))
	for id, want := range map[string]struct{ create, rename p11client.Code }{
		"key":   {p11client.Conflict, p11client.Conflict},
		"stray": {p11client.Conflict, p11client.Conflict},
		"own":   {p11client.Conflict, ""},
		"free":  {"", ""},
	} {
		if err := v.checkNewNames(names{"new", []byte(id)}, model.PrivateKey); p11client.CodeOf(err) != want.create {
			t.Errorf("a new key with the ID %q: %v", id, err)
		}

		after := newObjectIndex(withRename(o, o.Keys[0], names{o.Keys[0].Label, []byte(id)}))
		if _, err := v.checkEffects(after); p11client.CodeOf(err) != want.rename {
			t.Errorf("a rename to the ID %q: %v", id, err)
		}
	}
}

// A secret key that another program has just created is not in the state yet.
func TestLabelOfUnreportedSecretKey(t *testing.T) {
	o, _ := namedKeys(t)
	v := node1.newClientView(agreed(hsm.Objects{}), program, newObjectIndex(o))
	if v.checkNewNames(names{"seal", nil}, model.PrivateKey) == nil {
		t.Error("a pair gets its label")
	}
}

func TestClaimsOfNewKeys(t *testing.T) {
	o, s := namedKeys(t)
	v := node1.newClientView(s, program, newObjectIndex(o))
	for label, want := range map[string]int{"key-0": 1, "new": 2} {
		if got := v.claimsOfNew(names{label, []byte("id")}, model.PrivateKey); len(got) != want {
			t.Errorf("a pair %q has %d claims, want %d", label, len(got), want)
		}
	}
}
