package node

import (
	"encoding/json"
	"path/filepath"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/store"
)

// TestDailyTestStoresNothing: some HSMs keep each destroyed key, so only a changed policy may lead to new test keys on the token.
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
	slot := slots.NewSlot{Label: "CA", Module: "primus", Serial: token.Serial, Mode: cluster.Manual, Code: []byte(delivered.Code)}
	if err := m.Slots.Create(t.Context(), console, slot); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "the token is tested", func() bool { return len(m.Modules.KeyLimits()) == 1 })

	// nextDay makes the result older, waits until the node has renewed it, and returns how many keys that has stored.
	name := "primus/" + token.Serial
	nextDay := func() int {
		type result struct {
			Time    time.Time
			Routine struct{ Checked time.Time }
		}
		before := service.Count(t, "destroyed")
		fields := need(store.Get[map[string]json.RawMessage](m.node.store, store.Modules, name))(t)
		fields["Time"] = need(json.Marshal(time.Now().Add(-25 * time.Hour)))(t)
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

	if stored := nextDay(); stored != 0 {
		t.Errorf("a token that sends no keys got %d keys", stored)
	}
	setPolicy(t, m, delivered.Without("keeps-private"))
	if stored := nextDay(); stored == 0 || len(m.Modules.KeyLimits()) != 0 {
		t.Errorf("key export was allowed: %d keys, %+v", stored, m.Modules.KeyLimits())
	}
	if stored := nextDay(); stored != 0 {
		t.Errorf("a token that has passed got %d keys", stored)
	}
}
