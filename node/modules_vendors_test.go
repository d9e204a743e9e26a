package node

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/sha256"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/hsm/hsmtest/await"
	"github.com/keyferry/keyferry/node/slots"
)

// vendors gives each node the HSM of a maker: "luna", or "luna, open" where private keys may leave. It returns the nodes in a
// cluster, with a slot of which the HSMs are part.
func vendors(t *testing.T, label string, makers ...string) []*Member {
	t.Helper()
	devices := map[string]hsmtest.Device{}
	serials := map[string]string{}
	members := newCluster(t, len(makers), func(c *Config) {
		name := makers[len(devices)]
		i := slices.IndexFunc(hsmtest.Devices, func(d hsmtest.Device) bool { return name == d.Name || name == d.Name+", open" })
		d := hsmtest.Devices[i]
		if name != d.Name {
			d = d.Without("keeps-private")
		}
		cfg, token := d.Start(t, filepath.Join(filepath.Dir(c.Dir), d.Name), label)
		devices[c.Name] = d
		serials[c.Name] = token.Serial
		c.Modules = append(c.Modules, ModuleConfig{Name: d.Name, Path: cfg.Path, Env: cfg.Env})
	})

	for _, m := range members {
		d := devices[m.Name()]
		if err := m.Slots.Create(t.Context(), console,
			slots.NewSlot{Label: label, Module: d.Name, Serial: serials[m.Name()], Mode: model.Manual, Code: []byte(d.Code)}); err != nil {
			t.Fatal(err)
		}
	}
	return members
}

// TestThreeMakers has a cluster with HSMs of three makers, one of which wraps keys in another way than the others. A key that is
// created on any node signs on all.
func TestThreeMakers(t *testing.T) {
	t.Parallel()
	const slot = "ManagementCA"
	members := vendors(t, slot, "luna, open", "nshield", "cloudhsm")
	signEverywhere(t, members, slot)
	state := members[0].State()
	if seat := state.Slots[slot].Seats["node3"]; seat.Sends != hsm.SchemeRSA+" "+hsm.SchemeWhole || seat.Opens != seat.Sends {
		t.Errorf("node3 sends by %q and receives by %q", seat.Sends, seat.Opens)
	}
}

// TestOneStepWrapping has a cluster with an HSM that wraps keys by CKM_RSA_AES_KEY_WRAP only, and has no session objects.
func TestOneStepWrapping(t *testing.T) {
	t.Parallel()
	const slot = "ManagementCA"
	members := vendors(t, slot, "yubihsm2", "cloudhsm")
	signEverywhere(t, members, slot)
	if seat := members[1].State().Slots[slot].Seats["node1"]; seat.Sends != hsm.SchemeWhole {
		t.Errorf("node1 sends by %q", seat.Sends)
	}
}

// signEverywhere creates a key on each node, and has it sign on all.
func signEverywhere(t *testing.T, members []*Member, slot string) {
	t.Helper()
	travellers(t, members[0], slot, model.SyncPolicy{Mode: model.Automatic})
	made := map[string]hsm.Key{}
	for _, m := range members {
		made[m.Name()] = newKey(t, m, slot, ecKey("made on "+m.Name()))
	}

	// Each token first runs its self-test and generates an RSA transport key, which can take more than a minute on a busy machine.
	await.Until(t, 5*time.Minute, "each node has all keys", func() bool {
		held := members[0].State().Keys[slot]
		return !slices.ContainsFunc(members, func(m *Member) bool { return held[m.Name()].List().Len() < len(members) })
	})
	travelled(t, members, slot, len(members))

	digest := sha256.Sum256([]byte("a certificate"))
	for _, m := range members {
		token, err := m.Slots.Token(slot)
		if err != nil {
			t.Fatal(err)
		}

		objects, err := token.Objects(t.Context(), 0, false)
		if err != nil {
			t.Fatal(err)
		}

		for from, want := range made {
			i := slices.IndexFunc(objects.Keys, func(k hsm.Key) bool { return string(k.ID) == string(want.ID) })
			if i < 0 {
				t.Fatalf("the key made on %s is not on %s", from, m.Name())
			}
			signer, err := token.Signer(objects.Keys[i])
			if err != nil {
				t.Fatal(err)
			}
			signature, err := signer.Sign(rand.Reader, digest[:], crypto.SHA256)
			public, _ := want.PublicKey()
			if err != nil || !ecdsa.VerifyASN1(public.(*ecdsa.PublicKey), digest[:], signature) {
				t.Errorf("the key made on %s does not sign on %s: %v", from, m.Name(), err)
			}
		}
	}

	for _, p := range members[0].State().Packages {
		if len(p.Refusals) > 0 {
			t.Errorf("the package from %s: %+v", p.Source, p.Refusals)
		}
	}
}
