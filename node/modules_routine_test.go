package node

import (
	"encoding/json"
	"path/filepath"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

// TestDailyTestStoresNothing: some HSMs keep each destroyed key, so only a changed policy or the monthly self-test stores test keys.
func TestDailyTestStoresNothing(t *testing.T) {
	t.Parallel()
	delivered := hsmtest.DeviceNamed("securosys")
	var token hsm.TokenInfo
	var service hsmtest.Service
	m := newCluster(t, 1, func(c *Config) {
		var cfg hsm.Config
		cfg, token, service = delivered.StartService(t, filepath.Join(filepath.Dir(c.Dir), "primus"), "payroll")
		c.Modules = append(c.Modules, ModuleConfig{Name: "primus", Path: cfg.Path, Env: cfg.Env})
	})[0]

	slot := slots.NewSlot{Label: "CA", Module: "primus", Serial: token.Serial, Mode: model.Manual, Code: []byte(delivered.Code)}
	if err := m.Slots.Create(t.Context(), console, slot); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "the token is tested", func() bool { return len(m.Modules.KeyLimits()) == 1 })

	// after makes the result older, waits until the node has renewed it, and returns how many keys that has stored.
	name := "primus/" + token.Serial
	after := func(days time.Duration) int {
		type result struct {
			Time    time.Time
			Routine struct{ Checked time.Time }
		}
		before := service.Count(t, "destroyed")
		fields := need(store.Get[map[string]json.RawMessage](m.node.store, store.Modules, name))(t)
		fields["Time"] = need(json.Marshal(time.Now().Add(-days*24*time.Hour - time.Hour)))(t)
		if err := m.node.store.Put(store.Modules, name, fields); err != nil {
			t.Fatal(err)
		}

		m.Modules.Test(t.Context())
		nodetest.Settle(t, m) // the node may be testing, too
		if r := need(store.Get[result](m.node.store, store.Modules, name))(t); min(time.Since(r.Time), time.Since(r.Routine.Checked)) > time.Hour {
			t.Errorf("the result was not renewed: %+v", r)
		}
		return service.Count(t, "destroyed") - before
	}

	if stored := after(1); stored != 0 {
		t.Errorf("a token that sends no keys got %d keys", stored)
	}
	setPolicy(t, m, delivered.Without("keeps-private"))
	if stored := after(1); stored == 0 || len(m.Modules.KeyLimits()) != 0 {
		t.Errorf("key export was allowed: %d keys, %+v", stored, m.Modules.KeyLimits())
	}
	if stored := after(1); stored != 0 {
		t.Errorf("a token that has passed got %d keys", stored)
	}
	if stored := after(30); stored == 0 {
		t.Error("the self-test was not repeated after 30 days, so a policy that the daily check misses would never be noticed")
	}
}
