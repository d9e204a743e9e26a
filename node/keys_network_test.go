package node

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/inventory"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// addNetworkHSM gives a node a simulated network HSM with one token, which another program has open.
func addNetworkHSM(t *testing.T, c *Config, slot string) (_ *hsmtest.Network, _ *hsmtest.Foreign, serial string) {
	dir := hsmtest.InMemory(t)
	soft := hsmtest.SoftHSM(t, dir)
	cfg, network := hsmtest.NewNetwork(t, dir, soft)
	serial = hsmtest.NewToken(t, hsmtest.Start(t, soft), slot).Serial
	c.Modules = append(c.Modules, ModuleConfig{Name: "network", Path: cfg.Path, Env: cfg.Env})
	return network, hsmtest.NewForeign(t, soft, slot, hsmtest.Code), serial
}

func takeNetworkToken(t *testing.T, m *Member, slot, serial string) {
	t.Helper()
	n := slots.NewSlot{Label: slot, Module: "network", Serial: serial, Mode: model.Manual, Code: []byte(hsmtest.Code)}
	if err := m.Slots.Create(t.Context(), console, n); err != nil {
		t.Fatal(err)
	}
}

// TestNetworkHSMs has two nodes with large tokens across a simulated network.
func TestNetworkHSMs(t *testing.T) {
	t.Parallel()
	const slot, pairs = "ca", 250
	var networks []*hsmtest.Network

	var programs []*hsmtest.Foreign
	var serials []string
	members := newCluster(t, 2, func(c *Config) {
		network, program, serial := addNetworkHSM(t, c, slot)
		networks = append(networks, network)
		programs = append(programs, program)
		serials = append(serials, serial)
	})

	programs[0].Make([]byte("old"), "old", pairs)
	for i, m := range members {
		takeNetworkToken(t, m, slot, serials[i])
	}

	source := members[0]
	receiver := members[1]
	await.Until(t, 3*time.Minute, "the large token is tested", func() bool { // on a busy machine, that alone can take a minute
		return source.State().Slots[slot].Seats[source.Name()].Sends != coverage.Untested
	})
	travellers(t, source, slot, model.SyncPolicy{Mode: model.Automatic})
	travelled(t, members, slot, pairs)

	// Periodic looks add calls, so one key with few is enough.
	var calls []int
	for len(calls) == 0 || slices.Min(calls) >= pairs {
		if len(calls) == 15 {
			t.Fatalf("receiving a key among %d objects takes these calls: %v", 2*pairs, calls)
		}
		label := fmt.Sprint("new ", len(calls))
		newKey(t, source, slot, ecKey(label))
		networks[1].Take()
		if r, err := source.Keys.Ready(t.Context(), coverage.Wanted{Slot: slot, Label: label}, time.Minute); !r.Ready {
			t.Fatal(r, err)
		}
		calls = append(calls, networks[1].Take().Calls)
	}

	late := ecKey("late")
	late.Curve = "P-521"
	newKey(t, source, slot, late)
	travelled(t, members, slot, pairs+len(calls)+1)
	client, err := receiver.Signing.Add(t.Context(), console, signing.NewClient{Name: "app", Slot: slot, AllKeys: true, Uses: model.KeyKinds()})
	if err != nil {
		t.Fatal(err)
	}

	for _, m := range members { // so that no other node can sign
		if err := m.Slots.Deactivate(t.Context(), console, slot); err != nil {
			t.Fatal(err)
		}
	}

	networks[1].Delay(80 * time.Millisecond)
	defer networks[1].Delay(0)
	if err := receiver.Slots.Activate(t.Context(), console, slot, []byte(hsmtest.Code)); err != nil {
		t.Fatal(err)
	}

	token, err := receiver.Slots.Token(slot)
	if err != nil {
		t.Fatal(err)
	}

	request := signing.Request{Key: "new 0", Mechanism: signing.ECDSA, Hash: "sha256", Digest: base64.StdEncoding.EncodeToString(make([]byte, 32))}
	if _, err := receiver.Signing.Sign(t.Context(), signing.Credential{Token: client.Token}, request); err != nil || !token.Unread() {
		t.Errorf("the first signature has failed, or has waited for the listing: %v", err)
	}

	request.Key = late.Label
	if _, err := receiver.Signing.Sign(t.Context(), signing.Credential{Token: client.Token}, request); !strings.Contains(fmt.Sprint(err), "still reading") {
		t.Errorf("a key that needs the listing: %v", err)
	}
	networks[1].Delay(0)
	nodetest.Eventually(t, "the token is listed", func() bool { return !token.Unread() })
}

// A large token is compared only now and then, so each way of naming a key has to search for what another program has just renamed.
func TestNamesTakenOnLargeToken(t *testing.T) {
	t.Parallel()
	const pairs = 150
	var other *hsmtest.Foreign
	var serial string
	members := newCluster(t, 1, func(c *Config) { _, other, serial = addNetworkHSM(t, c, objectSlot) })
	m := members[0]
	other.Make([]byte("old"), "old", pairs)
	takeNetworkToken(t, m, objectSlot, serial)
	if err := m.Keys.Report(t.Context(), objectSlot); err != nil {
		t.Fatal(err)
	}

	p := newPKCS11Program(t, members, model.Client{Name: "app", Uses: model.KeyKinds(),
		Rights: []string{"sign", "create", "create-single", "certificates", "rename"}})
	own := p.create("own")
	n := 0
	next := func() []byte { n++; return hsmtest.MadeID([]byte("old"), n) }
	id := func(to string) string { other.SetID(next(), []byte(to)); return to }
	label := func(to string) string { other.Relabel(next(), to); return to }

	refused := func(words string, err error) {
		t.Helper()
		if !acts.IsRefusal(err) || !strings.Contains(err.Error(), words) {
			t.Errorf("got %v, want a refusal with %q", err, words)
		}
	}

	_, err := m.Issuing.Create(t.Context(), console, objectSlot, issuing.NewKey{Label: "new", ID: fmt.Sprintf("%x", id("a"))})
	refused("ID 61 already exists", err)
	_, err = m.Issuing.Create(t.Context(), console, objectSlot, issuing.NewKey{Label: label("b")})
	refused(`label "b" already exists`, err)
	denied(p, p11client.Conflict, `ID "63"`, p11client.OpGenerate, p256("newer", id("c")))
	denied(p, p11client.Conflict, `ID "64"`, p11client.OpRename, renaming(own, "own", id("d")))
	denied(p, p11client.Conflict, `ID "65"`, p11client.OpStore, storing(certificateFor(t, own.Value, "own", "issuer", false), "own", id("e")))
	refused(`has the label "f"`, m.Keys.Rename(t.Context(), console, objectSlot, own.Ref, inventory.NewNames{Label: label("f")}))
}
