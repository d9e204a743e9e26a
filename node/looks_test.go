package node

import (
	"encoding/hex"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

// TestLooks: the cluster learns what another program does to a token, by itself.
func TestLooks(t *testing.T) {
	t.Parallel()
	var softhsm ModuleConfig
	m := newCluster(t, 1, func(cfg *Config) { softhsm = cfg.Modules[0] })[0]
	if err := m.Slots.Create(t.Context(), console, slots.NewSlot{Label: "pki", Mode: model.Manual, Code: []byte(manualCode)}); err != nil {
		t.Fatal(err)
	}
	other := hsmtest.NewForeign(t, hsm.Config{Path: softhsm.Path, Env: softhsm.Env}, "pki", manualCode)
	byID := func(id string) (model.Held, bool) {
		for h := range m.State().Keys["pki"][m.Name()].List().Values() {
			if h.ID == hex.EncodeToString([]byte(id)) {
				return h, true
			}
		}
		return model.Held{}, false
	}
	sees := func(what, id string, f func(model.Held) bool) model.Held {
		t.Helper()
		began := time.Now()
		nodetest.Eventually(t, what, func() bool { h, ok := byID(id); return ok && f(h) })
		t.Logf("%s after %v", what, time.Since(began).Round(time.Millisecond))
		h, _ := byID(id)
		return h
	}
	other.Make([]byte("one"), "first", 1)
	made := sees("a new key", "one", func(h model.Held) bool { return h.Label == "first" && h.Obstacle == "" })
	other.Make([]byte("two"), "second", 1)
	sees("another", "two", func(h model.Held) bool { return h.Obstacle == "" })
	other.Relabel([]byte("one"), "renamed")
	sees("a new label", "one", func(h model.Held) bool { return h.Label == "renamed" })
	other.SetID([]byte("one"), []byte("uno"))
	if h := sees("a new ID", "uno", func(h model.Held) bool { return h.Obstacle == "" }); h.Fingerprint != made.Fingerprint {
		t.Error("with another ID it counts as another key")
	}
	other.AllowDerive([]byte("uno"))
	if _, err := m.Sync.Here(t.Context(), "pki"); err != nil { // without this it takes some glances more
		t.Fatal(err)
	}
	allowed := sees("another usage", "uno", func(h model.Held) bool { // of the private key, which may be changed last
		return strings.Fields(h.Traits)[0] != strings.Fields(made.Traits)[0]
	})
	if got := coverage.Differences([]coverage.KeyCopy{{Node: "node1", Held: allowed}, {Node: "node2", Held: made}}); len(got) < 3 ||
		got[2].Attribute != "usages" || !strings.Contains(got[2].Values["node1"], "derive") || strings.Contains(got[2].Values["node2"], "derive") {
		t.Errorf("beside what it was: %+v", got)
	}
	other.Certify([]byte("uno"), []byte{0x30, 0})
	first := sees("a certificate", "uno", func(h model.Held) bool { return h.Certificates == 1 })
	other.Certify([]byte("uno"), []byte{0x31, 0})
	if h := sees("a second one", "uno", func(h model.Held) bool { return h.Certificates == 2 }); string(h.Certs) == string(first.Certs) {
		t.Error("the digest of the certificates is the same as before")
	}
	other.Delete([]byte("uno"))
	nodetest.Eventually(t, "a deleted key is gone", func() bool { _, there := byID("uno"); return !there })
	if _, there := byID("two"); !there {
		t.Error("the other key is gone too")
	}
}
