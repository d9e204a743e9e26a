package node

import (
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/slots/custody"
)

// besides gives a node a vendor's HSM, with a token that the maker's tools have created.
func besides(t *testing.T, name string, token *hsm.TokenInfo, tool *hsm.Config) (hsmtest.Device, func(*Config)) {
	t.Helper()
	d := hsmtest.Devices[slices.IndexFunc(hsmtest.Devices, func(d hsmtest.Device) bool { return d.Name == name })]
	return d, func(c *Config) {
		dir := filepath.Join(filepath.Dir(c.Dir), name)
		var cfg hsm.Config
		cfg, *token = d.Start(t, dir, "payroll")
		*tool = hsmtest.SoftHSM(t, dir)
		c.Modules = append(c.Modules, ModuleConfig{Name: name, Path: cfg.Path, Env: cfg.Env})
	}
}

// TestKeptCode takes tokens of HSMs whose codes only the makers' tools can change. Their codes stay, and the slots open after a
// restart all the same, until somebody has changed the code.
func TestKeptCode(t *testing.T) {
	t.Parallel()
	for name, reason := range map[string]string{"nshield": "C_SetPIN", "cloudhsm": "C_SetPIN", "yubihsm2": "C_SetPIN", "sc-hsm": "too short"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var token hsm.TokenInfo
			var tool hsm.Config
			device, with := besides(t, name, &token, &tool)
			m := newCluster(t, 1, with)[0]
			n := slots.NewSlot{Label: "ManagementCA", Module: name, Serial: token.Serial, Mode: model.Generated, ReplaceCode: true}
			create := func() error {
				n.Code = []byte(device.Code)
				return m.Slots.Create(t.Context(), console, n)
			}

			if err := create(); !acts.IsRefusal(err) || !strings.Contains(err.Error(), reason) || !strings.Contains(err.Error(), "stored mode") {
				t.Fatalf("a generated code: %v", err)
			}

			n.Mode = slots.Kept
			if name == "cloudhsm" || name == "yubihsm2" {
				n.Code = []byte("a code without a user")
				if err := m.Slots.Create(t.Context(), console, n); !errors.Is(err, hsm.CodeForm) || !strings.Contains(err.Error(), "password") {
					t.Errorf("a code of another form: %v", err)
				}
			}

			if err := create(); err != nil {
				t.Fatal(err)
			}

			seat := func() model.Seat { return m.State().Slots["ManagementCA"].Seats["node1"] }
			nodetest.Eventually(t, "the slot is open, and the cluster knows how",
				func() bool { return seat().State == model.Active && seat().Kept && seat().Mode == model.Manual })
			for what, err := range map[string]error{
				"a change of the code": m.Slots.ChangeCode(t.Context(), console, "ManagementCA", []byte(device.Code), []byte("0001:another code")),
				"closing it":           m.Slots.Deactivate(t.Context(), console, "ManagementCA"),
			} {
				if !acts.IsRefusal(err) {
					t.Errorf("%s: %v", what, err)
				}
			}

			if err := m.Slots.MayRename(t.Context(), "ManagementCA"); (err != nil) != (name == "cloudhsm") {
				t.Errorf("renaming a key: %v", err)
			}

			if name != "sc-hsm" {
				if err := m.Custody.Publish(t.Context(), console, custody.NewCustody{Slot: "ManagementCA", Threshold: 2}); !acts.IsRefusal(err) ||
					!strings.Contains(err.Error(), "only the HSM's own tools") {
					t.Errorf("a code for custodians: %v", err)
				}
			}
			m.Slots.AttestNow(t.Context(), "ManagementCA") // the seat then has the family of the device
			if err := m.Sync.SetPolicy(t.Context(), console, "ManagementCA", model.SyncPolicy{Mode: model.Automatic, Seal: true},
				nil); (err != nil) != (name != "nshield") {
				t.Errorf("sealing keys: %v", err)
			}

			cfg := m.node.cfg
			m.node.Close()
			again, err := open(t, cfg).Member()
			if err != nil {
				t.Fatal(err)
			}
			m = again
			nodetest.Eventually(t, "the slot after a restart", func() bool {
				v, err := m.Slots.One("ManagementCA")
				return err == nil && v.State == model.Active && v.Kept
			})

			// The maker's tool changes the code.
			changed := []byte(device.Code + "2")
			maker := hsm.Start(tool)
			info, err := maker.Info(t.Context())
			if err != nil {
				t.Fatal(err)
			}

			err = maker.Token(info.Tokens[0].Serial).SetCode(t.Context(), []byte(device.Code), slices.Clone(changed))
			maker.Close()
			if err != nil {
				t.Fatal(err)
			}

			time.Sleep(hsm.Recent) // a module that is younger counts as one that has seen the change
			if err := m.Slots.TryCode(t.Context(), console, "ManagementCA"); err == nil {
				t.Error("the old code is still right")
			}
			if v, _ := m.Slots.One("ManagementCA"); !v.CodeRefused {
				t.Errorf("nobody sees that the code was changed: %+v", v)
			}
			if err := m.Slots.SetMode(t.Context(), console, "ManagementCA", slots.Kept, slices.Clone(changed), nil); err != nil {
				t.Fatal(err)
			}
			if v, _ := m.Slots.One("ManagementCA"); v.CodeRefused || !v.Kept || v.State != model.Active {
				t.Errorf("after the new code was entered: %+v", v)
			}

			if err := m.Slots.SetMode(t.Context(), console, "ManagementCA", model.Manual, nil, nil); err != nil {
				t.Fatal(err)
			}
			if rec := storedSeat(t, m, "ManagementCA"); rec.Code != nil || rec.Mode != model.Manual {
				t.Errorf("in manual mode the node still has the code: %+v", rec.Mode)
			}
		})
	}
}
