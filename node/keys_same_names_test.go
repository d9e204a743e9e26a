package node

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/miekg/pkcs11"
)

// TestSameNamesAreNoCopy puts different keys with the same names on two tokens, of types that only their names identify.
func TestSameNamesAreNoCopy(t *testing.T) {
	t.Parallel()
	var modules []ModuleConfig
	members := newCluster(t, 2, func(c *Config) { modules = append(modules, c.Modules[0]) })
	newSlot(t, members, "pki", model.Manual)

	for i, module := range modules {
		program := hsmtest.NewForeign(t, hsm.Config{Path: module.Path, Env: module.Env}, "pki", manualCode)
		value := string([]byte{byte(i + 2), 1, 2, 3, 4})
		program.Create(hsmtest.Object{pkcs11.CKA_CLASS: hsmtest.Number(pkcs11.CKO_SECRET_KEY), pkcs11.CKA_KEY_TYPE: hsmtest.Number(pkcs11.CKK_GENERIC_SECRET),
			pkcs11.CKA_ID: "short", pkcs11.CKA_LABEL: "short", pkcs11.CKA_VALUE: value})
		program.Create(hsmtest.Object{pkcs11.CKA_CLASS: hsmtest.Number(pkcs11.CKO_PRIVATE_KEY), pkcs11.CKA_KEY_TYPE: hsmtest.Number(pkcs11.CKK_DH),
			pkcs11.CKA_ID: "dh", pkcs11.CKA_LABEL: "dh", pkcs11.CKA_PRIME: string(bytes.Repeat([]byte{0xff}, 128)), pkcs11.CKA_BASE: "\x02", pkcs11.CKA_VALUE: value})
	}

	m := members[0]
	var keys []coverage.KeyCoverage
	nodetest.Eventually(t, "both nodes list both keys", func() bool {
		keys = m.Keys.Coverage()
		return len(keys) == 2 && len(keys[0].Holders) == 2 && len(keys[1].Holders) == 2
	})

	if dh := keys[0]; dh.Key.Type != "Diffie-Hellman" || !dh.Stuck() || !strings.Contains(dh.WhyStays(), "cannot identify or test Diffie-Hellman keys") {
		t.Errorf("a key of type %s stays because %s", dh.Key.Type, dh.WhyStays())
	}
	if l, err := m.Slots.RemovalPreview("pki"); err != nil || len(l.Alone) != 2 {
		t.Errorf("lost with the slot: %v, %v", l.Alone, err)
	}

	for _, k := range keys {
		if k.Nodes["node1"] != coverage.Unknown || k.Nodes["node2"] != coverage.Unknown || !slices.Equal(k.Unverified, k.Holders) {
			t.Errorf("%s: %v", k.Key.Label, k.Nodes)
		}
		if err := m.Keys.RemoveHere(t.Context(), console, "pki", k.Key.Fingerprint, k.Key.Label); !acts.IsRefusal(err) ||
			!strings.Contains(err.Error(), "node2 matches by name only") {
			t.Errorf("%s, without confirmation: %v", k.Key.Label, err)
		}
		if err := nodetest.RemoveKey(t.Context(), m.Keys, console, "pki", k.Key.Fingerprint, k.Key.Label); err != nil {
			t.Errorf("%s, as the last copy: %v", k.Key.Label, err)
		}
	}
}

// The source has both keys, but not under one ID. So the receiver must not get them under one either.
func TestRenameMeetsNewKey(t *testing.T) {
	t.Parallel()
	p := newPrograms(t, 1, newCluster(t, 2))
	source := p.members[0]
	receiver := p.members[1]
	p.expect(p.newEntry("first"), p.newEntry("second"), p.newEntry("third"))
	p.synchronize(model.ByHand)

	action := func(label string) string {
		t.Helper()
		p.report(0)
		job, err := source.Sync.Build(t.Context(), console, "demo", []string{receiver.Name()}, label)
		built, err := finish(t, source, job, err)
		if err != nil {
			t.Fatal(err)
		}

		p.catchUp(0)
		file, _ := source.Sync.Get(built.Result)
		staged, _ := receiver.Sync.Stage(t.Context(), console.Actor, bytes.NewReader(bytesOf(t, source, file)))
		preview, err := receiver.Sync.Preview(t.Context(), console.Actor, staged.SHA256)
		if err != nil {
			t.Fatal(err)
		}
		return preview.Keys[0].Action
	}

	resume := receiver.Keys.Pause("demo")
	p.others[1].SetID([]byte("first"), []byte("unreported"))
	p.others[0].Make([]byte("unreported"), "one", 1)
	got := action("one")
	resume()
	if got != keysync.ActionConflict {
		t.Errorf("beside a change that is not reported yet: %s", got)
	}

	p.others[1].SetID([]byte("second"), []byte("reported"))
	p.report(1)
	p.others[0].Make([]byte("reported"), "two", 1)
	if got, k := action("two"), p.covered("two"); got != keysync.ActionConflict || len(k.Others) != 1 {
		t.Errorf("beside a reported change: %s, in conflict with %v", got, k.Others)
	}

	p.others[0].SetID([]byte("third"), []byte("retired"))
	p.report(0)
	p.others[0].Make([]byte("third"), "successor", 1)
	if got, k := action("successor"), p.covered("successor"); got != keysync.ActionImport || len(k.Others) != 0 {
		t.Errorf("beside a key whose new ID will follow: %s, in conflict with %v", got, k.Others)
	}
}
