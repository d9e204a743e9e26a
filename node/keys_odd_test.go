package node

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/inventory"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/syncpkg"
)

// TestOddKeys: a key with names that the cluster cannot list as they are keeps no other from being listed and sent. It travels
// with its names, too, unless they are longer than any package can say: then it says so, and travels once they are shorter.
func TestOddKeys(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	newSlot(t, members, "demo", model.Manual)
	travellers(t, members[0], "demo", model.SyncPolicy{Mode: model.Automatic})
	soft := members[0].node.cfg.Modules[0]
	other := hsmtest.NewForeign(t, hsm.Config{Path: soft.Path, Env: soft.Env}, "demo", manualCode)
	longID := bytes.Repeat([]byte("k"), 300)
	longLabel := strings.Repeat("ü", 300)
	other.Make(longID, "long ID", 1)
	other.Make([]byte("long label"), longLabel, 1)
	other.Make(bytes.Repeat([]byte("k"), syncpkg.MaxExact+1), "longest ID", 1)
	other.Make([]byte("ordinary"), "ordinary", 1)

	for _, m := range members {
		waitFor(t, m, "ordinary", "node2", coverage.Present)
		waitFor(t, m, "long ID", "node2", coverage.Present)
		waitFor(t, m, "longest ID", "node2", coverage.Missing)
	}

	longest := func() coverage.KeyCoverage {
		list := members[1].Keys.Coverage()
		return list[slices.IndexFunc(list, func(k coverage.KeyCoverage) bool { return k.Key.Label == "longest ID" })]
	}()
	if !strings.Contains(longest.Reasons["node2"], "names are longer than 4096 bytes") {
		t.Errorf("node2 says of the key with the longest ID: %q", longest.Reasons["node2"])
	}
	if err := members[0].Keys.Rename(t.Context(), console, "demo", longest.Key.Fingerprint, inventory.NewNames{ID: "0a"}); err != nil {
		t.Fatal(err)
	}

	waitFor(t, members[1], "longest ID", "node2", coverage.Present)
	o, err := members[1].Sync.Here(t.Context(), "demo")
	if err != nil || len(keysNamed(o, longLabel)) != 1 || len(keysNamed(o, "long ID")) != 1 || !bytes.Equal(keysNamed(o, "long ID")[0].ID, longID) {
		t.Errorf("on node2: %+v, %v", o.Keys, err)
	}
}

// Whatever a module says of keys, certificates and data objects, a node makes a report of it that is taken. The values are
// made up: no module shows so many kinds of nonsense.
func TestAnyObjectsAreReported(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 1)
	newSlot(t, members, "demo", model.Manual)

	m := members[0]
	for seed := range uint64(8) {
		r := rand.New(rand.NewPCG(seed, 2))
		some := func() []byte {
			b := make([]byte, []int{0, 1, 8, 64, 255, 256, 300, 5000}[r.IntN(8)])
			for i := range b {
				b[i] = byte(r.Uint32())
				if r.IntN(2) == 0 {
					b[i] = "a<\x00 "[r.IntN(4)]
				}
			}
			return b
		}

		var o hsm.Objects
		for range 200 {
			k := hsm.Key{
				Class:        []hsm.Class{hsm.PrivateKey, hsm.SecretKey}[r.IntN(2)],
				Type:         []string{"EC", "RSA", "0x80000001", "generic"}[r.IntN(4)],
				Curve:        string(some()),
				Bits:         r.Int() >> r.IntN(64),
				ID:           some(),
				Label:        string(some()),
				Alias:        string(some()),
				Public:       some(),
				Check:        some(),
				Subject:      some(),
				Usage:        hsm.Usage(r.Uint32()),
				PublicUsage:  hsm.Usage(r.Uint32()),
				PublicObject: r.IntN(2) == 0,
				Extractable:  r.IntN(2) == 0,
				Mechanisms:   make([]uint32, r.IntN(100)),
			}
			o.Keys = append(o.Keys, k)
			for range r.IntN(30) {
				o.Certificates = append(o.Certificates, hsm.Certificate{ID: k.ID, DER: some()})
			}
			o.Data = append(o.Data, hsm.Data{Application: some(), Label: some(), ObjectID: some(), Value: some(), Size: r.IntN(1 << 17)})
		}

		held := keyforms.Held(o)
		found := func(yield func(model.Held) bool) {
			for _, h := range held {
				if !yield(h) {
					return
				}
			}
		}

		tell := func(c commands.Command) error {
			_, err := m.Cluster.Apply(t.Context(), c, m.self())
			return err
		}

		reports, unlisted := m.State().Report("demo", "node1", found, nil, len(held))
		listed := 0
		for _, c := range reports {
			if err := tell(c); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
			listed += len(c.Put)
			for _, h := range c.Put {
				if h.Traits == "" && held[h.Fingerprint].Traits != "" {
					t.Fatalf("seed %d: the attributes %q are too long", seed, held[h.Fingerprint].Traits)
				}
			}
		}

		if listed != len(held) || unlisted != 0 {
			t.Fatalf("seed %d: %d of %d keys are reported", seed, listed, len(held))
		}

		data := keyforms.DataReport(keyforms.HeldData(o), false, m.State().Keys["demo"]["node1"])
		data.Slot = "demo"
		if err := tell(data); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
	}
}
