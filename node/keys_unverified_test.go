package node

import (
	"crypto/elliptic"
	"encoding/hex"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/inventory"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/miekg/pkcs11"
)

// TestKeysInDoubt: coverage says why it is not certain which key an object is. Until that is known nobody changes it, and
// nobody says that it is destroyed.
func TestKeysInDoubt(t *testing.T) {
	t.Parallel()
	var softhsm ModuleConfig
	m := newCluster(t, 1, func(cfg *Config) { softhsm = cfg.Modules[0] })[0]
	newSlot(t, []*Member{m}, "pki", model.Manual)
	other := hsmtest.NewForeign(t, hsm.Config{Path: softhsm.Path, Env: softhsm.Env}, "pki", manualCode)

	called := func(label string) model.Held {
		for h := range m.State().Keys["pki"][m.Name()].List().Values() {
			if h.Label == label {
				return h
			}
		}
		return model.Held{}
	}

	appears := func(label string) model.Held {
		t.Helper()
		nodetest.Eventually(t, label+" is listed", func() bool { return called(label).Fingerprint != "" })
		return called(label)
	}

	private, _ := hsmtest.NewECPair(t, elliptic.P256()).Halves("asks", "asks")
	other.Create(private.With(pkcs11.CKA_ALWAYS_AUTHENTICATE, true))
	other.Create(hsmtest.Object{pkcs11.CKA_CLASS: hsmtest.Number(pkcs11.CKO_SECRET_KEY), pkcs11.CKA_KEY_TYPE: hsmtest.Number(pkcs11.CKK_GENERIC_SECRET),
		pkcs11.CKA_ID: "short", pkcs11.CKA_LABEL: "short", pkcs11.CKA_VALUE: "short"}) // too short for a check value
	asks := appears("asks")
	short := appears("short")
	if says := coverage.ObstacleWords(asks.Obstacle); !strings.Contains(says, "asks for its authentication code") || !strings.Contains(says, "tools of your HSM") {
		t.Errorf("what is in the way of a key in doubt: %q", says)
	}

	ctx := t.Context()
	for what, c := range map[string]struct {
		err  error
		says string
	}{
		"destroy":          {m.Keys.Destroy(ctx, console, "pki", asks.Fingerprint, "asks", ""), "asks for its authentication code"},
		"remove":           {nodetest.RemoveKey(ctx, m.Keys, console, "pki", asks.Fingerprint, "asks"), "asks for its authentication code"},
		"rename":           {m.Keys.Rename(ctx, console, "pki", asks.Fingerprint, inventory.NewNames{Label: "new"}), "asks for its authentication code"},
		"destroy by names": {m.Keys.Destroy(ctx, console, "pki", short.Fingerprint, "short", ""), "remove it on each node"},
	} {
		if c.err == nil || !acts.IsRefusal(c.err) || !strings.Contains(c.err.Error(), c.says) {
			t.Errorf("%s: %v", what, c.err)
		}
	}

	if err := nodetest.RemoveKey(ctx, m.Keys, console, "pki", short.Fingerprint, "short"); err != nil {
		t.Errorf("on one token its names are enough: %v", err)
	}

	testDoomedInDoubt(t, m, other, appears)
}

// testDoomedInDoubt has another program take from a key what it proves itself by, while the slot is closed and the key is ordered
// to be destroyed.
func testDoomedInDoubt(t *testing.T, m *Member, other *hsmtest.Foreign, appears func(label string) model.Held) {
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

	word := func() model.Destroyed {
		d, _ := m.State().Destruction("pki", doomed.Fingerprint)
		return d.Nodes[m.Name()]
	}

	nodetest.Eventually(t, "the node says what became of the order", func() bool { return word() != model.Destroyed{} })
	if w := word(); !w.Time.IsZero() || !strings.Contains(w.Problem, hex.EncodeToString([]byte("doomed"))) || !strings.Contains(w.Problem,
		"asks for its authentication code") {
		t.Errorf("of a key that is still there: %+v", w)
	}
	if len(other.Objects()) < 2 {
		t.Error("a key in doubt was destroyed")
	}
	other.Delete([]byte("doomed"))
	nodetest.Eventually(t, "it counts as destroyed once it is gone", func() bool { return !word().Time.IsZero() })
}
