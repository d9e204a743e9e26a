package node

import (
	"crypto/elliptic"
	"encoding/hex"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/inventory"
	"github.com/keyferry/keyferry/node/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/miekg/pkcs11"
)

// TestLingers: a key counts as destroyed only when nothing on the token may still be it.
func TestLingers(t *testing.T) {
	ordered := time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)
	key := hsm.Key{Class: hsm.PrivateKey, Type: "EC", Curve: "P-256", ID: []byte{1}, Label: "ca", Public: []byte{1}}
	inDoubt := hsm.Key{Class: hsm.PrivateKey, Type: "EC", Curve: "P-256", ID: []byte{2}, Label: "other", Doubt: hsm.Doubt{Code: hsm.DoubtAsks}}
	nameless := key
	nameless.Public = nil
	for name, c := range map[string]struct {
		fp      string
		objects hsm.Objects
		since   time.Time // of the key in doubt, in the cluster's state
		says    string
	}{
		"nothing is there":            {keyforms.Fingerprint(key), hsm.Objects{}, time.Time{}, ""},
		"it is there":                 {keyforms.Fingerprint(key), hsm.Objects{Keys: []hsm.Key{key}}, time.Time{}, "still on the token"},
		"one in doubt came":           {keyforms.Fingerprint(key), hsm.Objects{Keys: []hsm.Key{inDoubt}}, time.Time{}, "may be it"},
		"one in doubt came after":     {keyforms.Fingerprint(key), hsm.Objects{Keys: []hsm.Key{inDoubt}}, ordered.Add(1), "may be it"},
		"one in doubt was beside it":  {keyforms.Fingerprint(key), hsm.Objects{Keys: []hsm.Key{inDoubt}}, ordered.Add(-1), ""},
		"one of another kind":         {keyforms.Fingerprint(key), hsm.Objects{Keys: []hsm.Key{{Class: hsm.PrivateKey, Type: "EC", Curve: "P-384", Doubt: inDoubt.Doubt}}}, time.Time{}, ""},
		"it was ordered by its names": {keyforms.Fingerprint(nameless), hsm.Objects{Keys: []hsm.Key{key}}, time.Time{}, "fingerprint " + acts.Short(keyforms.Fingerprint(key))},
		"an object cannot be read":    {keyforms.Fingerprint(key), hsm.Objects{Loose: 2, Unread: 1}, time.Time{}, "fails to read 1 object"},
		"an object is half made":      {keyforms.Fingerprint(key), hsm.Objects{Loose: 1}, time.Time{}, ""},
	} {
		d := cluster.Destruction{Slot: "ca", Time: ordered, Key: cluster.Held{Fingerprint: c.fp, Class: cluster.PrivateKey, Type: "EC P-256"}}
		s := &cluster.State{Destroyed: map[string]cluster.Destruction{d.Name(): d}, Keys: map[string]map[string]cluster.Inventory{}}
		if !c.since.IsZero() {
			s.Keys["ca"] = map[string]cluster.Inventory{"node1": {Keys: map[string]cluster.Held{keyforms.Fingerprint(inDoubt): {Since: c.since}}}}
		}
		if got := inventory.Lingers(s, "ca", "node1", c.fp, c.objects); !strings.Contains(got, c.says) || (got == "") != (c.says == "") {
			t.Errorf("%s: %q, want %q", name, got, c.says)
		}
	}
}

// TestCoverageInDoubt: that a node is in doubt counts where another one has the key for certain.
func TestCoverageInDoubt(t *testing.T) {
	for what, c := range map[string]struct {
		first, second string // traits
		want          coverage.Presence
	}{
		"both certain": {"k0", "k0", coverage.Present}, "one in doubt": {"k0", "k3", coverage.Unknown}, "an older program": {"k0", "u1", coverage.Present},
	} {
		seat := cluster.Seat{State: cluster.Active}
		inventory := func(traits string) cluster.Inventory {
			return cluster.Inventory{Reported: time.Now(), Keys: map[string]cluster.Held{"a": {Fingerprint: "a", Class: cluster.PrivateKey, Traits: traits}}}
		}
		s := &cluster.State{Nodes: map[string]cluster.Node{"node1": {}, "node2": {}},
			Keys: map[string]map[string]cluster.Inventory{"ca": {"node1": inventory(c.first), "node2": inventory(c.second)}}}
		slot := cluster.Slot{Label: "ca", Seats: map[string]cluster.Seat{"node1": seat, "node2": seat}}
		k := coverage.OneKey(s, slot, "a", func(string) acts.Seen { return acts.Seen{Answers: true} }, time.Now())
		if k.Nodes["node1"] != coverage.Present || k.Nodes["node2"] != c.want || (k.Reasons["node2"] == "") != (c.want == coverage.Present) {
			t.Errorf("%s: %v, because %q", what, k.Nodes, k.Reasons)
		}
	}
}

// TestKeysInDoubt: coverage says why it is not certain which key an object is. Until that is known nobody changes it, and
// nobody says that it is destroyed.
func TestKeysInDoubt(t *testing.T) {
	t.Parallel()
	var softhsm ModuleConfig
	m := newCluster(t, 1, func(cfg *Config) { softhsm = cfg.Modules[0] })[0]
	newSlot(t, []*Member{m}, "pki", cluster.Manual)
	other := hsmtest.NewForeign(t, hsm.Config{Path: softhsm.Path, Env: softhsm.Env}, "pki", manualCode)
	called := func(label string) cluster.Held {
		for _, h := range m.State().Keys["pki"][m.Name()].Keys {
			if h.Label == label {
				return h
			}
		}
		return cluster.Held{}
	}
	appears := func(label string) cluster.Held {
		t.Helper()
		nodetest.Eventually(t, label+" is listed", func() bool { return called(label).Fingerprint != "" })
		return called(label)
	}
	private, _ := hsmtest.NewECPair(t, elliptic.P256()).Halves("asks", "asks")
	other.Create(private.With(pkcs11.CKA_ALWAYS_AUTHENTICATE, true))
	other.Create(hsmtest.Object{pkcs11.CKA_CLASS: hsmtest.Number(pkcs11.CKO_SECRET_KEY), pkcs11.CKA_KEY_TYPE: hsmtest.Number(pkcs11.CKK_GENERIC_SECRET),
		pkcs11.CKA_ID: "short", pkcs11.CKA_LABEL: "short", pkcs11.CKA_VALUE: "short"}) // too short for a check value
	asks, short := appears("asks"), appears("short")
	if says := coverage.ObstacleWords(asks.Obstacle); !strings.Contains(says, "asks for its code") || !strings.Contains(says, "tools of your HSM") {
		t.Errorf("what is in the way of a key in doubt: %q", says)
	}
	ctx := t.Context()
	for what, c := range map[string]struct {
		err  error
		says string
	}{
		"destroy":          {m.Keys.Destroy(ctx, console, "pki", asks.Fingerprint, "asks", ""), "asks for its code"},
		"remove":           {m.Keys.RemoveHere(ctx, console, "pki", asks.Fingerprint, "asks", true), "asks for its code"},
		"rename":           {m.Keys.Rename(ctx, console, "pki", asks.Fingerprint, inventory.NewNames{Label: "new"}), "asks for its code"},
		"destroy by names": {m.Keys.Destroy(ctx, console, "pki", short.Fingerprint, "short", ""), "remove it on each node"},
	} {
		if c.err == nil || !acts.IsRefusal(c.err) || !strings.Contains(c.err.Error(), c.says) {
			t.Errorf("%s: %v", what, c.err)
		}
	}
	if err := m.Keys.RemoveHere(ctx, console, "pki", short.Fingerprint, "short", true); err != nil {
		t.Errorf("on one token its names are enough: %v", err)
	}

	testDoomedInDoubt(t, m, other, appears)
}

// testDoomedInDoubt has another program take from a key what it proves itself by, while the slot is closed and the key is ordered
// to be destroyed.
func testDoomedInDoubt(t *testing.T, m *Member, other *hsmtest.Foreign, appears func(label string) cluster.Held) {
	t.Helper()
	ctx := t.Context()
	pair := hsmtest.NewECPair(t, elliptic.P256())
	private, _ := pair.Halves("doomed", "doomed")
	other.Create(private)
	doomed := appears("doomed")
	if err := m.Slots.Deactivate(ctx, console, "pki"); err != nil {
		t.Fatal(err)
	}
	if err := m.Keys.Destroy(ctx, console, "pki", doomed.Fingerprint, "doomed", ""); err != nil {
		t.Fatal(err)
	}
	other.Delete([]byte("doomed"))
	other.Create(private.With(pkcs11.CKA_ALWAYS_AUTHENTICATE, true))
	if err := m.Slots.Activate(ctx, console, "pki", []byte(manualCode)); err != nil {
		t.Fatal(err)
	}
	word := func() cluster.Destroyed {
		d, _ := m.State().Destruction("pki", doomed.Fingerprint)
		return d.Nodes[m.Name()]
	}
	nodetest.Eventually(t, "the node says what became of the order", func() bool { return word() != cluster.Destroyed{} })
	if w := word(); !w.Time.IsZero() || !strings.Contains(w.Problem, hex.EncodeToString([]byte("doomed"))) || !strings.Contains(w.Problem, "asks for its code") {
		t.Errorf("of a key that is still there: %+v", w)
	}
	if len(other.Objects()) < 2 {
		t.Error("a key in doubt was destroyed")
	}
	other.Delete([]byte("doomed"))
	nodetest.Eventually(t, "it counts as destroyed once it is gone", func() bool { return !word().Time.IsZero() })
}
