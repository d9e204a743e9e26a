package node

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/signing"
)

// TestNetworkHSMs has two nodes with large tokens across a simulated network.
func TestNetworkHSMs(t *testing.T) {
	t.Parallel()
	const slot, pairs = "ca", 250
	var networks []*hsmtest.Network
	var programs []*hsmtest.Foreign
	var serials []string
	members := newCluster(t, 2, func(c *Config) {
		dir := hsmtest.InMemory(t)
		soft := hsmtest.SoftHSM(t, dir)
		cfg, network := hsmtest.NewNetwork(t, dir, soft)
		serials = append(serials, hsmtest.NewToken(t, hsmtest.Start(t, soft), slot).Serial)
		networks, programs = append(networks, network), append(programs, hsmtest.NewForeign(t, soft, slot, hsmtest.Code))
		c.Modules = append(c.Modules, ModuleConfig{Name: "network", Path: cfg.Path, Env: cfg.Env})
	})
	programs[0].Make([]byte("old"), "old", pairs)
	for i, m := range members {
		if err := m.Slots.Create(t.Context(), console, NewSlot{Label: slot, Module: "network", Serial: serials[i], Mode: cluster.Manual, Code: []byte(hsmtest.Code)}); err != nil {
			t.Fatal(err)
		}
	}
	source, receiver := members[0], members[1]
	travellers(t, source, slot, cluster.SyncPolicy{Mode: cluster.Automatic})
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
	client, err := receiver.Signing.Add(t.Context(), console, signing.NewClient{Name: "app", Slot: slot, Uses: cluster.KeyKinds()})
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
