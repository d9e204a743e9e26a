package coverage_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// TestUnkept: what is told of a key that is not on the token as it was promised, and of one that differs between nodes.
func TestUnkept(t *testing.T) {
	date := time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)
	promised := hsm.Key{Class: hsm.PrivateKey, Type: "EC", ID: []byte{1}, Label: "ca", Public: []byte{1}, Usage: hsm.UseSign,
		Sensitive: true, Extractable: true, Start: date, Subject: []byte{0x30, 0}, Mechanisms: []uint32{0x1041},
		PublicObject: true, PublicUsage: hsm.UseVerify, PublicStored: hsm.Stored{ID: []byte{1}, Label: "ca"}}
	held := func(k hsm.Key, u hsm.Unkept) model.Held {
		return keyforms.Held(hsm.Objects{Keys: []hsm.Key{k}, Unkept: u})[keyforms.Fingerprint(k)]
	}

	first := coverage.KeyCopy{Node: "node1", Held: held(promised, hsm.Unkept{})}
	for _, c := range []struct {
		name        string
		change      func(*hsm.Key)
		module      hsm.Unkept
		lost, never string
		unlike      string // between a node with the promised key and this one
	}{
		{"as promised", func(*hsm.Key) {}, hsm.Unkept{}, "", "", ""},
		{"as promised, by luck", func(k *hsm.Key) {}, hsm.Unkept{Usages: true, Dates: true}, "", "", ""},
		{"no date", func(k *hsm.Key) { k.Start = time.Time{} }, hsm.Unkept{}, "start date", "", "start date: 2026-01-02, none"},
		{"no date, where there are none", func(k *hsm.Key) { k.Start = time.Time{} }, hsm.Unkept{Dates: true}, "", "start date", ""},
		{"another date", func(k *hsm.Key) { k.End = date }, hsm.Unkept{}, "end date", "", "end date: none, 2026-01-02"},
		{"more usages", func(k *hsm.Key) { k.Usage |= hsm.UseDecrypt }, hsm.Unkept{}, "usages", "", "usages: sign, sign, decrypt"},
		{"more usages, as always there", func(k *hsm.Key) { k.Usage |= hsm.UseDecrypt; k.PublicUsage = 0 }, hsm.Unkept{Usages: true},
			"", "usages, usages of the public key", ""},
		{"no public key object", func(k *hsm.Key) { k.PublicObject = false }, hsm.Unkept{},
			"public key object, usages of the public key", "", "public key object: yes, no; usages of the public key: verify, none"},
		{"another subject", func(k *hsm.Key) { k.Subject = []byte{0x30, 1} }, hsm.Unkept{},
			"subject", "", "subject: one with the digest e4f60d, one with the digest f54f96"},
		{"any mechanism", func(k *hsm.Key) { k.Mechanisms = nil }, hsm.Unkept{},
			"allowed mechanisms", "", "allowed mechanisms: one with the digest 5eaa5c, none"},
		{"names", func(k *hsm.Key) {
			k.ID = nil
			k.Label = "CA"
			k.PublicStored = hsm.Stored{Label: "CA"}
		}, hsm.Unkept{},
			"label, ID", "", "label: ca, CA; ID: 01, none"},
		{"name of the public key object", func(k *hsm.Key) { k.PublicStored.Label = "public" }, hsm.Unkept{},
			"public key object", "", "public key object: yes, yes, with names of its own (digest 3a8486)"},
		{"rules", func(k *hsm.Key) { k.Rules = hsm.NotCopyable }, hsm.Unkept{}, "rules", "", "rules: none, not-copyable"},
		{"sealed", func(k *hsm.Key) {
			k.Extractable = false
			k.Sensitive = false
		}, hsm.Unkept{},
			"extractable, sensitive", "", "extractable: yes, no; sensitive: yes, no"},
	} {
		k := promised
		c.change(&k)
		lost, never := coverage.Unkept(held(promised, hsm.Unkept{}), held(k, c.module))
		if l, n := strings.Join(lost, ", "), strings.Join(never, ", "); l != c.lost || n != c.never {
			t.Errorf("%s: lost %q, never kept %q", c.name, l, n)
		}
		var differ []string
		for _, u := range coverage.Differences([]coverage.KeyCopy{first, {Node: "node2", Held: held(k, c.module)}}) {
			differ = append(differ, fmt.Sprintf("%s: %s, %s", u.Attribute, u.Values["node1"], u.Values["node2"]))
		}
		if got := strings.Join(differ, "; "); got != c.unlike {
			t.Errorf("%s: between nodes %q, want %q", c.name, got, c.unlike)
		}
	}

	silent := coverage.KeyCopy{Node: "node2", Held: model.Held{ID: "01", Label: "ca", Sensitive: true, Extractable: true}}
	if got := coverage.Differences([]coverage.KeyCopy{first, silent}); len(got) != 0 {
		t.Errorf("of a node that has told nothing: %+v", got)
	}

	plain := hsm.Key{Class: hsm.PrivateKey, Usage: hsm.UseSign, PublicObject: true, PublicUsage: hsm.UseVerify}
	if usual := held(plain, hsm.Unkept{Dates: true}).Traits; usual != "u1 p4 b~ e~ k0" {
		t.Errorf("a usual key has %q", usual)
	}
}

// TestUnkeptByModules imports a key with a date and few usages into each real module, which keep not the same of it.
func TestUnkeptByModules(t *testing.T) {
	from := hsmtest.NewToken(t, hsmtest.Start(t, hsmtest.SoftHSM(t, t.TempDir())), "source")
	key, err := from.Generate(t.Context(), hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte{1}, Label: "ca", Usage: hsm.UseSign, Extractable: true})
	if err != nil {
		t.Fatal(err)
	}

	key.Start = time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		cfg   hsm.Config
		never string
	}{
		{hsmtest.SoftHSM(t, t.TempDir()), "start date"},
		{hsmtest.NSS(t, t.TempDir()), "usages"},
	} {
		to := hsmtest.NewToken(t, hsmtest.Start(t, c.cfg), "target")
		carry(t, from, to, key)
		o, err := to.Objects(t.Context(), 0, false)
		if err != nil {
			t.Fatal(err)
		}
		fp := keyforms.Fingerprint(key)
		lost, never := coverage.Unkept(keyforms.Held(hsm.Objects{Keys: []hsm.Key{key}})[fp], keyforms.Held(o)[fp])
		if got := strings.Join(never, ", "); len(lost) > 0 || got != c.never {
			t.Errorf("%s lost %q, and never keeps %q; want %q", c.cfg.Name, lost, got, c.never)
		}
	}
}

// carry brings a key from one token to another.
func carry(t *testing.T, from, to *hsm.Token, key hsm.Key) {
	t.Helper()
	transport, err := to.Generate(t.Context(), hsm.KeySpec{Type: "EC", Curve: "P-521", ID: []byte("transport"), Label: "transport", Usage: hsm.UseDerive})
	if err != nil {
		t.Fatal(err)
	}

	agreement, err := to.Agreement(transport)
	if err != nil {
		t.Fatal(err)
	}

	exp, err := from.Export(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer exp.Close()

	bound := make([]byte, 32)
	packageKey, err := exp.Address(t.Context(), hsm.Receiver{Transport: agreement.PublicKey().Bytes(), Context: bound})
	if err != nil {
		t.Fatal(err)
	}

	wrapped, err := exp.Wrap(t.Context(), []hsm.Ref{key.Ref})
	if err != nil || wrapped[0].Err != nil {
		t.Fatal(err, wrapped)
	}

	imp, err := to.Import(t.Context(), hsm.Envelope{Transport: transport.Ref, Ephemeral: exp.Ephemeral, Context: bound, PackageKey: packageKey})
	if err != nil {
		t.Fatal(err)
	}
	defer imp.Close()

	if arrived, err := imp.Unwrap(t.Context(), bound, []hsm.Incoming{{Key: key, Blob: wrapped[0].Blob}}); err != nil || arrived[0].Err != nil {
		t.Fatal(err, arrived)
	}
}
