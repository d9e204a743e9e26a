package node

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

// TestInitializedByOthers: another program initializes tokens of open slots again, and gives one of them a new code. Both slots say so,
// their keys do not count as present, and each token gets the old code once. With the new code a slot is as good as before.
func TestInitializedByOthers(t *testing.T) {
	t.Parallel()
	const officer, changed = "officer-0123456789", "another code of it"
	var faulty *hsmtest.Faulty
	m := newCluster(t, 1, misbehaving(t, "node1", &faulty))[0]

	soft := m.node.cfg.Modules[0]
	tool := func(args ...string) {
		t.Helper()
		for try := 1; ; try++ {
			cmd := exec.Command(hsmtest.Tool(t, "pkcs11-tool"), append([]string{"--module", hsmtest.SoftHSMLibrary(t), "--so-pin", officer}, args...)...)
			for k, v := range soft.Env {
				cmd.Env = append(cmd.Env, k+"="+v)
			}
			out, err := cmd.CombinedOutput()
			if err == nil {
				return
			}
			if try == 3 || !strings.Contains(string(out), "CKR_DEVICE_ERROR") { // SoftHSM says it when another process uses the token's files just then
				t.Fatalf("%v: %s", err, out)
			}
		}
	}

	modes := map[string]string{"kept": slots.Kept, "manual": model.Manual}
	for label, mode := range modes {
		made, err := m.node.modules[0].InitToken(t.Context(), label, []byte(officer), []byte(manualCode))
		if err != nil {
			t.Fatal(err)
		}
		if err := m.Slots.Create(t.Context(), console, slots.NewSlot{Label: label, Serial: made.Serial, Mode: mode, Code: []byte(manualCode)}); err != nil {
			t.Fatal(err)
		}
		newKey(t, m, label, ecKey("in "+label))
		waitFor(t, m, "in "+label, "node1", coverage.Present)
	}

	before := faulty.Logins(t)
	for label := range modes {
		tool("--init-token", "--token-label", label, "--label", label)
		if label == "manual" {
			tool("--init-pin", "--token-label", label, "--login", "--login-type", "so", "--new-pin", changed)
		}
		nodetest.Eventually(t, label+" says that its token was initialized", func() bool {
			seat := m.State().Slots[label].Seats["node1"]
			return seat.State == model.Down && strings.Contains(seat.Reason, "initialized the token again")
		})
	}

	if slices.ContainsFunc(m.Keys.Coverage(), func(k coverage.KeyCoverage) bool { return k.Nodes["node1"] == coverage.Present }) {
		t.Errorf("present: %+v", m.Keys.Coverage())
	}

	tool("--init-pin", "--token-label", "kept", "--login", "--login-type", "so", "--new-pin", changed)
	for range 2 {
		if err := m.node.modules[0].Restart(t.Context()); err != nil {
			t.Fatal(err)
		}
		m.Slots.Nudge()
	}

	if n := faulty.Logins(t, slotID(t, m, "kept"), slotID(t, m, "manual")) - before; n > 2 {
		t.Errorf("two tokens got the old code %d times", n)
	}

	for label := range modes {
		if err := m.Slots.Activate(t.Context(), console, label, []byte(changed)); err != nil {
			t.Fatal(err)
		}
		newKey(t, m, label, ecKey("new in "+label))
		waitFor(t, m, "new in "+label, "node1", coverage.Present)
	}
}
