package node

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

// TestKeyLimits: a Luna partition as it is delivered takes keys and sends none. The node says so, with what can be done, until an
// administrator has switched the policy on.
func TestKeyLimits(t *testing.T) {
	t.Parallel()
	var token hsm.TokenInfo
	var tool hsm.Config
	device, with := besides(t, "luna", &token, &tool)
	m := newCluster(t, 1, with)[0]
	ctx := t.Context()
	if err := m.Slots.Create(ctx, console, slots.NewSlot{
		Label:  "CA",
		Module: "luna",
		Serial: token.Serial,
		Mode:   model.Manual,
		Code:   []byte(device.Code),
	}); err != nil {
		t.Fatal(err)
	}

	m.Modules.Test(ctx)
	limits := m.Modules.KeyLimits()
	if len(limits) != 1 || limits[0].Way != hsm.OnlySend || limits[0].Slot != "CA" ||
		!strings.Contains(limits[0].Why, "CKR_KEY_NOT_WRAPPABLE") || !strings.Contains(limits[0].Remedy, "partition policy 1") {
		t.Fatalf("%+v", limits)
	}

	writePolicy(t, m, device.Without("keeps-private"))
	m.Modules.Test(ctx)
	if len(m.Modules.KeyLimits()) != 1 {
		t.Error("the test shows nothing: the changed policy was noticed without it")
	}
	if v, err := m.Modules.TestSlot(ctx, console, "CA"); err != nil || len(v.Limits) > 0 || len(v.Abilities) == 0 || time.Since(v.Tested) > time.Minute {
		t.Errorf("after the policy was switched on: %+v, %v", v, err)
	}
	if limits := m.Modules.KeyLimits(); len(limits) > 0 {
		t.Errorf("after the policy was switched on: %+v", limits)
	}
	if err := m.Slots.Deactivate(ctx, console, "CA"); err != nil {
		t.Fatal(err)
	}

	if _, err := m.Modules.TestSlot(ctx, console, "CA"); !acts.IsRefusal(err) || !strings.Contains(err.Error(), "activate the slot first") {
		t.Errorf("a closed slot: %v", err)
	}
}

func TestUnfinishedSelfTestPromisesNothing(t *testing.T) {
	t.Parallel()
	var token hsm.TokenInfo
	var tool hsm.Config

	var works atomic.Bool
	device, with := besides(t, "luna", &token, &tool)
	m := newCluster(t, 1, with, func(c *Config) {
		c.SelfTest = func(string, func() ([]hsm.Ability, error)) ([]hsm.Ability, error) {
			if !works.Load() {
				return nil, errors.New("it is full")
			}
			return []hsm.Ability{{Name: hsm.AgreeInside, OK: true}}, nil
		}
	})[0]

	ctx := t.Context()
	if err := m.Slots.Create(ctx, console, slots.NewSlot{
		Label:  "CA",
		Module: "luna",
		Serial: token.Serial,
		Mode:   model.Manual,
		Code:   []byte(device.Code),
	}); err != nil {
		t.Fatal(err)
	}

	m.Modules.Test(ctx)
	if w := m.Modules.Wrapping(ctx, "luna", token.Serial); w.Sends != coverage.Untested || w.Opens != coverage.Untested ||
		m.Modules.Unfinished()["CA"] != "it is full" {
		t.Errorf("%+v, %q", w, m.Modules.Unfinished())
	}

	works.Store(true)
	nodetest.Eventually(t, "a test that has ended counts", func() bool { // the node's own test may still store its failure
		m.Modules.Test(ctx)
		return m.Modules.Wrapping(ctx, "luna", token.Serial).Sends != coverage.Untested && len(m.Modules.Unfinished()) == 0
	})
}

// A test that a person asks for does not interrupt the one that the node has begun.
func TestRequestedTestWaitsForEarlierOne(t *testing.T) {
	t.Parallel()
	var token hsm.TokenInfo
	var tool hsm.Config

	finish := make(chan struct{})
	device, with := besides(t, "luna", &token, &tool)
	m := newCluster(t, 1, with, func(c *Config) {
		softHSM := c.SelfTest
		c.SelfTest = func(library string, test func() ([]hsm.Ability, error)) ([]hsm.Ability, error) {
			if filepath.Base(library) != "device.so" {
				return softHSM(library, test)
			}
			select {
			case <-finish:
			case <-t.Context().Done():
			}
			return []hsm.Ability{{Name: hsm.AgreeInside, OK: true}}, nil
		}
	})[0]

	ctx := t.Context()
	slot := slots.NewSlot{Label: "CA", Module: "luna", Serial: token.Serial, Mode: model.Manual, Code: []byte(device.Code)}
	if err := m.Slots.Create(ctx, console, slot); err != nil {
		t.Fatal(err)
	}

	isAt := func(stage string) bool {
		jobs, _ := m.Jobs.List()
		return slices.ContainsFunc(jobs, func(j acts.Job) bool { return j.State == acts.JobRunning && j.Stage() == stage })
	}

	var round sync.WaitGroup
	t.Cleanup(round.Wait)
	round.Go(func() { m.Modules.Test(ctx) }) // the node's own round may have begun before the slot existed, and then shows no job
	nodetest.Eventually(t, "the first test runs", func() bool { return isAt("Preparing the test") })

	ended := make(chan error, 1)
	go func() {
		_, err := m.Modules.TestSlot(ctx, console, "CA")
		ended <- err
	}()
	nodetest.Eventually(t, "the second test waits", func() bool { return isAt("Waiting for an earlier test") })

	close(finish)
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// TestEarlierSelfTestIsRenewed: earlier versions said yes without an import, so their results count for nothing.
func TestEarlierSelfTestIsRenewed(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	m.Modules.Test(t.Context())
	type result struct {
		Version   string
		Abilities []hsm.Ability
		Time      time.Time
	}
	name := m.node.modules[0].Name()
	old := need(store.Get[result](m.node.store, store.Modules, name))(t)
	old.Abilities = []hsm.Ability{{Name: hsm.AgreeInside, OK: true}}
	if err := m.node.store.Put(store.Modules, name, old); err != nil {
		t.Fatal(err)
	}

	m.Modules.Test(t.Context())
	if now := need(store.Get[result](m.node.store, store.Modules, name))(t); len(now.Abilities) < 8 {
		t.Errorf("the result is still %+v", now)
	}
}

// setPolicy changes what the HSM of a node allows, as its administrator does.
func setPolicy(t *testing.T, m *Member, device hsmtest.Device) {
	t.Helper()
	writePolicy(t, m, device)
	if err := m.node.modules[1].Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// writePolicy is setPolicy before the module has noticed it.
func writePolicy(t *testing.T, m *Member, device hsmtest.Device) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(filepath.Dir(m.node.cfg.Modules[1].Path), "limits"), []byte(device.Limits), 0o600); err != nil {
		t.Fatal(err)
	}
}

// TestPolicyOffBetweenPackages: an administrator switches off between two packages that private keys may leave an HSM. The second key waits,
// with the reason, and is copied once the policy is on again.
func TestPolicyOffBetweenPackages(t *testing.T) {
	t.Parallel()
	members := vendors(t, "CA", "luna, open", "nshield")
	one := members[0]
	luna := hsmtest.Devices[slices.IndexFunc(hsmtest.Devices, func(d hsmtest.Device) bool { return d.Name == "luna" })]
	travellers(t, one, "CA", model.SyncPolicy{Mode: model.Automatic})
	newKey(t, one, "CA", ecKey("first"))
	waitFor(t, one, "first", "node2", coverage.Present)
	setPolicy(t, one, luna)
	newKey(t, one, "CA", ecKey("second"))

	nodetest.Eventually(t, "coverage says why the second key stays", func() bool {
		return slices.ContainsFunc(one.Keys.Coverage(), func(k coverage.KeyCoverage) bool {
			return k.Key.Label == "second" && k.Nodes["node2"] == coverage.Missing && strings.Contains(k.Reasons["node2"], "CKR_KEY_NOT_WRAPPABLE")
		})
	})
	setPolicy(t, one, luna.Without("keeps-private"))
	waitFor(t, one, "second", "node2", coverage.Present)
}
