package node

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/testenv"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
)

// travellers make keys of a slot travel by themselves.
func travellers(t testing.TB, m *Member, label string, p model.SyncPolicy) {
	t.Helper()
	if _, err := m.Cluster.Apply(t.Context(), &commands.SetSync{Slot: label, Sync: p}, console); err != nil {
		t.Fatal(err)
	}
}

// travelled waits until each node has so many keys of a slot, and no package of it is under way.
func travelled(t testing.TB, members []*Member, label string, keys int) {
	t.Helper()
	for _, m := range members {
		nodetest.Eventually(t, fmt.Sprintf("%s sees %d keys everywhere", m.Name(), keys), func() bool {
			s := m.State()
			for _, o := range members {
				if s.Keys[label][o.Name()].List().Len() != keys {
					return false
				}
			}
			for _, p := range s.Packages {
				if p.Auto && len(p.Receipts)+len(p.Refusals) < len(p.Receivers) {
					return false
				}
			}
			return true
		})
	}
}

// TestKeysTravel makes keys on two nodes, as other programs do, and nobody does anything else.
func TestKeysTravel(t *testing.T) {
	t.Parallel()
	testenv.Smoke(t)
	members := newCluster(t, 3)
	newSlot(t, members, "demo", model.Generated)
	newKey(t, members[0], "demo", ecKey("before"))
	travellers(t, members[0], "demo", model.SyncPolicy{Mode: model.Automatic})
	travelled(t, members, "demo", 1)
	for i := range 5 {
		newKey(t, members[0], "demo", ecKey(fmt.Sprintf("one-%d", i)))
		newKey(t, members[1], "demo", ecKey(fmt.Sprintf("two-%d", i)))
	}
	travelled(t, members, "demo", 11)
	sent := map[model.Pair]int{}
	for _, p := range members[0].State().Packages {
		for node, r := range p.Receipts {
			if r.Failed+r.Conflicts+r.Present > 0 {
				t.Errorf("package %s on %s: %+v", p.ID, node, r)
			}
			for _, fp := range p.Keys {
				sent[model.Pair{Key: fp, Node: node}]++
			}
		}
		if len(p.Refusals) > 0 {
			t.Errorf("package %s was refused: %+v", p.ID, p.Refusals)
		}
	}
	if len(sent) != 22 {
		t.Errorf("%d trips for 22 missing keys", len(sent))
	}
	for pair, n := range sent {
		if n != 1 {
			t.Errorf("%v travelled %d times", pair, n)
		}
	}
	t.Run("data objects", func(t *testing.T) { testDataTravels(t, members, "demo") })
}

// TestRemovedAndDestroyed seals keys that all nodes have, lets one come back that another program removed, and destroys
// one by order: on a node whose slot is closed once that is open again.
func TestRemovedAndDestroyed(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	newSlot(t, members, "demo", model.Manual)
	travellers(t, members[0], "demo", model.SyncPolicy{Mode: model.Automatic, Seal: true, SkipBackup: true})
	one, two := newKey(t, members[0], "demo", ecKey("one")), newKey(t, members[0], "demo", ecKey("two"))
	travelled(t, members, "demo", 2)
	s := func() *state.State { return members[0].State() }
	t.Run("sealed once all have them", func(t *testing.T) {
		for _, m := range members {
			nodetest.Eventually(t, m.Name()+" has sealed both keys", func() bool {
				for _, fp := range []string{keyforms.Fingerprint(one), keyforms.Fingerprint(two)} {
					if h, ok := s().Keys["demo"][m.Name()].List().Lookup(fp); !ok || h.Extractable {
						return false
					}
				}
				return true
			})
		}
	})
	t.Run("a certificate came to a sealed key", func(t *testing.T) {
		came := giveCertificate(t, members[1], "demo", "one")
		for _, m := range members {
			nodetest.Eventually(t, m.Name()+" has it, too", func() bool {
				return s().Keys["demo"][m.Name()].List().Get(keyforms.Fingerprint(one)).Certs == keyforms.Certs([]hsm.Certificate{came})
			})
		}
	})
	t.Run("removed by another program", func(t *testing.T) {
		travellers(t, members[0], "demo", model.SyncPolicy{Mode: model.Automatic})
		three := newKey(t, members[0], "demo", ecKey("three"))
		fp := keyforms.Fingerprint(three)
		nodetest.Eventually(t, "all have the third key", func() bool {
			for _, m := range members {
				if !s().Keys["demo"][m.Name()].List().Has(fp) {
					return false
				}
			}
			return true
		})
		removeKey(t, members[1], "demo", fp)
		nodetest.Eventually(t, "it counts as removed", func() bool { _, gone := s().Keys["demo"]["node2"].Gone[fp]; return gone })
		for _, w := range coverage.Ways(s(), "demo", s().Slots["demo"].Sync, time.Now()) {
			if w.Key == fp && (w.State != coverage.WayRemoved || w.Reason == "") {
				t.Errorf("the way of the removed key is %+v", w)
			}
		}
		if err := members[2].Keys.Restore(t.Context(), console, "demo", "node2", []string{fp}); err != nil {
			t.Fatal(err)
		}
		nodetest.Eventually(t, "it is back", func() bool { return s().Keys["demo"]["node2"].List().Has(fp) })
	})
	t.Run("destroyed by order", func(t *testing.T) {
		if err := members[1].Slots.Deactivate(t.Context(), console, "demo"); err != nil {
			t.Fatal(err)
		}
		fp := keyforms.Fingerprint(one)
		if err := members[0].Keys.Destroy(t.Context(), console, "demo", fp, "two", ""); err == nil {
			t.Error("a key was destroyed under another name than its own")
		}
		if err := members[0].Keys.Destroy(t.Context(), console, "demo", fp, "one", "a test"); err != nil {
			t.Fatal(err)
		}
		nodetest.Eventually(t, "only the closed slot is left", func() bool { d, _ := s().Destruction("demo", fp); return d.Open() == 1 })
		if err := members[1].Slots.Activate(t.Context(), console, "demo", []byte(manualCode)); err != nil {
			t.Fatal(err)
		}
		nodetest.Eventually(t, "all have destroyed it", func() bool { d, _ := s().Destruction("demo", fp); return d.Open() == 0 })
		for _, m := range members {
			nodetest.Eventually(t, m.Name()+" does not have it", func() bool { return !s().Keys["demo"][m.Name()].List().Has(fp) })
			if len(s().Keys["demo"][m.Name()].Gone) > 0 {
				t.Errorf("%s is asked whether it comes back", m.Name())
			}
		}
	})
}

// removeKey destroys a key on a token, as another program would.
func removeKey(t testing.TB, m *Member, slot, fp string) {
	t.Helper()
	token, err := m.Slots.Token(slot)
	if err != nil {
		t.Fatal(err)
	}
	objects, err := token.Objects(t.Context(), 0, true)
	if err != nil {
		t.Fatal(err)
	}
	for _, k := range objects.Keys {
		if keyforms.Fingerprint(k) == fp {
			if _, err := token.DestroyKeys(t.Context(), []hsm.Key{k}); err != nil {
				t.Fatal(err)
			}
			return
		}
	}
	t.Fatal("the key is not there")
}

// TestPolicyChangedMeanwhile changes the policy of a slot after a package was made and before the cluster knows of it, and
// then right after. Once the policy allows it again, each key is there.
func TestPolicyChangedMeanwhile(t *testing.T) {
	t.Parallel()
	var members []*Member
	var at atomic.Pointer[string] // nil once the policy is changed
	changing := "changing"
	stop := func(step string) {
		if next := at.Load(); next != nil && *next == step && at.CompareAndSwap(next, &changing) {
			travellers(t, members[0], "demo", model.SyncPolicy{Mode: model.ByHand})
			at.Store(nil)
		}
	}
	members = newCluster(t, 2, func(c *Config) { c.Fault = stop })
	newSlot(t, members, "demo", model.Manual)
	for i, step := range []string{"build: kept", "build: recorded"} {
		at.Store(&step)
		travellers(t, members[0], "demo", model.SyncPolicy{Mode: model.Automatic})
		newKey(t, members[0], "demo", ecKey(step))
		nodetest.Eventually(t, "the policy is changed at "+step, func() bool { return at.Load() == nil })
		if step == "build: kept" { // afterwards the receiver may be quicker
			waitFor(t, members[1], step, "node2", coverage.Missing)
		}
		travellers(t, members[0], "demo", model.SyncPolicy{Mode: model.Automatic})
		travelled(t, members, "demo", i+1)
	}
}
