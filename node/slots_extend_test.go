package node

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

// A takeover that is repeated for another node creates a token only with the code of the token that was taken over.
func TestTakeoverExtendsOnlyWithItsCode(t *testing.T) {
	t.Parallel()
	const code = "1234"
	var soft hsm.Config
	members := newCluster(t, 3, func(c *Config) {
		if c.Name == "node1" {
			soft = hsm.Config{Name: "application", Path: c.Modules[0].Path, Env: c.Modules[0].Env, Lock: t.TempDir() + "/lock"}
		}
	})
	first := members[0]

	token, err := hsmtest.Start(t, soft).InitToken(t.Context(), "legacy", []byte("87654321"), []byte(code))
	if err != nil {
		t.Fatal(err)
	}

	takeOver := func(m *Member, code string) error {
		nodetest.CatchUp(t, first, m)
		return m.Slots.Create(t.Context(), console, slots.NewSlot{Label: "legacy", Mode: model.Manual, Serial: token.Serial, OrNew: true, Code: []byte(code)})
	}
	refused := func(m *Member, code, why string) {
		t.Helper()
		if err := takeOver(m, code); !acts.IsRefusal(err) || !strings.Contains(err.Error(), why) {
			t.Fatalf("the code %q on %s: got %v, want a refusal with %q", code, m.Name(), err, why)
		}
		if _, err := m.Slots.One("legacy"); err == nil {
			t.Fatalf("%s has a token with the code %q", m.Name(), code)
		}
	}

	if err := takeOver(first, code); err != nil {
		t.Fatal(err)
	}

	refused(members[1], "4321", "is not that of token "+token.Serial)
	refused(members[1], "long enough, but mistyped", "is not that of token "+token.Serial)

	if err := first.Slots.Deactivate(t.Context(), console, "legacy"); err != nil {
		t.Fatal(err)
	}
	refused(members[1], code, "activate it there")
	if err := first.Slots.Activate(t.Context(), console, "legacy", []byte(code)); err != nil {
		t.Fatal(err)
	}

	if err := takeOver(members[1], code); err != nil {
		t.Fatalf("the right code: %v", err)
	}
	nodetest.Eventually(t, "node2 has the slot", func() bool { return first.State().Slots["legacy"].Seats["node2"].State == model.Active })

	// The token counts none of these attempts, so its node must.
	for _, guess := range []string{"0000", "0001", "0002"} {
		refused(members[2], guess, "is not that of token "+token.Serial)
	}
	refused(members[2], code, "too many wrong")
}
