package node

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/slots"
)

// TestNamedAdminToken founds clusters on HSMs where only the maker's tools create tokens. The node is told which one to use, and
// opens it after a restart.
func TestNamedAdminToken(t *testing.T) {
	t.Parallel()
	for name, refusal := range map[string]string{"nshield": "", "securosys": "", "cloudhsm": "cannot hold the identity"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var token hsm.TokenInfo
			var tool hsm.Config
			device, with := besides(t, name, &token, &tool)
			cfg := testConfig(t, t.TempDir(), "node1")
			with(&cfg)
			cfg.AdminModule = name
			n := open(t, cfg)
			if _, err := n.Found(t.Context(), console, "test"); err == nil || !strings.Contains(err.Error(), "--admin-token") {
				t.Fatalf("without a token: %v", err)
			}

			for code, want := range map[string]string{"": "enter the authentication code", device.Code + "x": "is wrong"} {
				if err := n.TakeAdmin(t.Context(), token.Label, []byte(code)); !acts.IsRefusal(err) || !strings.Contains(err.Error(), want) {
					t.Errorf("with the code %q: %v", code, err)
				}
			}

			err := n.TakeAdmin(t.Context(), token.Label, []byte(device.Code))
			if refusal != "" {
				if !acts.IsRefusal(err) || !strings.Contains(err.Error(), refusal) {
					t.Errorf("%v", err)
				}
				return
			}

			if err != nil {
				t.Fatal(err)
			}
			if _, err := n.Found(t.Context(), console, "test"); err != nil {
				t.Fatal(err)
			}

			n.Close()
			m, err := open(t, cfg).Member()
			if err != nil {
				t.Fatal(err)
			}
			if !m.Identity.Open() {
				t.Error("the admin token is not open after a restart")
			}
			if err := m.Slots.Create(t.Context(), console, slots.NewSlot{
				Label:  "CA",
				Module: name,
				Serial: token.Serial,
				Mode:   slots.Kept,
				Code:   []byte(device.Code),
			}); !acts.IsRefusal(err) || !strings.Contains(err.Error(), "identity") {
				t.Errorf("the admin token as a slot: %v", err)
			}
		})
	}
}
