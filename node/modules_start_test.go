package node

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/hsms/libraries"
	"github.com/keyferry/keyferry/node/hsms/modules"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

func TestNewModuleShowsItsDefaultBudget(t *testing.T) {
	t.Parallel()
	luna := hsmtest.Devices[slices.IndexFunc(hsmtest.Devices, func(d hsmtest.Device) bool { return d.Name == "luna" })]
	cfg, _ := luna.Start(t, t.TempDir(), "payroll")
	m := newCluster(t, 1, func(c *Config) {
		c.LibraryOwner = os.Getuid()
		c.Libraries = []libraries.Listed{{Name: "luna", Path: cfg.Path, Env: cfg.Env}}
	})[0]

	added := need(m.Modules.Register(t.Context(), console, modules.NewEntry{Library: "luna", Nickname: "Luna"}))(t)
	if added.EffectiveCallBudget != 5 {
		t.Errorf("the module is added as %+v", added)
	}
}

// On an HSM with policies, the result of the first token does not delay the test of the second.
func TestSecondSlotIsTestedAtOnce(t *testing.T) {
	t.Parallel()
	var first hsm.TokenInfo
	var tool hsm.Config
	var second hsm.TokenInfo
	device, with := besides(t, "luna", &first, &tool)
	m := newCluster(t, 1, with, func(c *Config) {
		soft := hsm.Start(tool)
		defer soft.Close()
		second = need(soft.InitToken(t.Context(), "second", []byte(hsmtest.OfficerCode), []byte(device.Code)))(t)

		softHSM := c.SelfTest
		c.SelfTest = func(library string, test func() ([]hsm.Ability, error)) ([]hsm.Ability, error) {
			if filepath.Base(library) != "device.so" {
				return softHSM(library, test)
			}
			return []hsm.Ability{{Name: hsm.AgreeInside, OK: true}}, nil
		}
	})[0]

	// The node's own round comes once a minute.
	deadline := time.Now().Add(55 * time.Second)
	for label, serial := range map[string]string{"CA": first.Serial, "TLS": second.Serial} {
		slot := slots.NewSlot{Label: label, Module: "luna", Serial: serial, Mode: model.Manual, Code: []byte(device.Code)}
		if err := m.Slots.Create(t.Context(), console, slot); err != nil {
			t.Fatal(err)
		}
		nodetest.Eventually(t, "slot "+label+" is tested", func() bool {
			_, err := store.Get[struct{}](m.node.store, store.Modules, "luna/"+serial)
			return err == nil
		})
	}
	if time.Now().After(deadline) {
		t.Error("a test has waited for the next round")
	}
}
