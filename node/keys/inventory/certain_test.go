package inventory

import (
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// TestLingers: a key counts as destroyed only when nothing on the token may still be it.
func TestLingers(t *testing.T) {
	ordered := time.Date(2026, 1, 2, 0, 0, 0, 0, time.UTC)
	key := hsm.Key{Class: hsm.PrivateKey, Type: "EC", Curve: "P-256", ID: []byte{1}, Label: "ca", Public: []byte{1}}
	inDoubt := hsm.Key{Class: hsm.PrivateKey, Type: "EC", Curve: "P-256", ID: []byte{2}, Label: "other",
		Unverified: hsm.UnverifiedReason{Code: hsm.UnverifiedAsks}}

	nameless := key
	nameless.Public = nil
	for name, c := range map[string]struct {
		fp      string
		objects hsm.Objects
		since   time.Time // of the key in doubt, in the cluster's state
		says    string
	}{
		"nothing is there":           {keyforms.Fingerprint(key), hsm.Objects{}, time.Time{}, ""},
		"it is there":                {keyforms.Fingerprint(key), hsm.Objects{Keys: []hsm.Key{key}}, time.Time{}, "still on the token"},
		"one in doubt came":          {keyforms.Fingerprint(key), hsm.Objects{Keys: []hsm.Key{inDoubt}}, time.Time{}, "may be it"},
		"one in doubt came after":    {keyforms.Fingerprint(key), hsm.Objects{Keys: []hsm.Key{inDoubt}}, ordered.Add(1), "may be it"},
		"one in doubt was beside it": {keyforms.Fingerprint(key), hsm.Objects{Keys: []hsm.Key{inDoubt}}, ordered.Add(-1), ""},
		"one of another kind": {keyforms.Fingerprint(key),
			hsm.Objects{Keys: []hsm.Key{{Class: hsm.PrivateKey, Type: "EC", Curve: "P-384", Unverified: inDoubt.Unverified}}}, time.Time{}, ""},
		"it was ordered by its names": {keyforms.Fingerprint(nameless), hsm.Objects{Keys: []hsm.Key{key}}, time.Time{},
			"fingerprint " + acts.Short(keyforms.Fingerprint(key))},
		"an object cannot be read": {keyforms.Fingerprint(key), hsm.Objects{Loose: 2, Unread: 1}, time.Time{}, "fails to read 1 object"},
		"an object is half made":   {keyforms.Fingerprint(key), hsm.Objects{Loose: 1}, time.Time{}, ""},
	} {
		d := model.Destruction{Slot: "ca", Time: ordered, Key: model.Held{Fingerprint: c.fp, Class: model.PrivateKey, Type: "EC P-256"}}
		s := &state.State{Destroyed: map[string]model.Destruction{d.Name(): d}, Keys: map[string]map[string]model.Inventory{}}
		if !c.since.IsZero() {
			s.Keys["ca"] = map[string]model.Inventory{"node1": model.Inventory{}.WithKeys(map[string]model.Held{keyforms.Fingerprint(inDoubt): {Since: c.since}})}
		}
		if got := Lingers(s, "ca", "node1", c.fp, c.objects); !strings.Contains(got, c.says) || (got == "") != (c.says == "") {
			t.Errorf("%s: %q, want %q", name, got, c.says)
		}
	}
}
