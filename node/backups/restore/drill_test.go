package restore

import (
	"fmt"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/syncpkg"
)

// TestGuardsEnough: a drill opens no key in an HSM that guards it less than the token which it was on.
func TestGuardsEnough(t *testing.T) {
	t.Parallel()
	rs := New(nodetest.Host(t), Deps{AdminModule: func() string { return "softhsm" }})
	for level, says := range map[int]string{1: "", 3: "security level"} { // of the token that the keys were on
		_, err := rs.planDrillTokens(nodetest.Console,
			backupKeys{file: &backup.File{Manifest: backup.Manifest{Node: "node2"}}, levels: map[string]int{"demo": level}}, nil)
		if (err == nil) != (says == "") || !strings.Contains(fmt.Sprint(err), says) {
			t.Errorf("keys of level %d in SoftHSM: %v", level, err)
		}
	}
}

// TestDrillInAnotherToken: a drill recognizes a token that has come into a slot since the backup.
func TestDrillInAnotherToken(t *testing.T) {
	t.Parallel()
	h := nodetest.Host(t)
	current := func(id string, seat model.Seat) *state.State {
		s := &state.State{Slots: map[string]model.Slot{"pki": {Seats: map[string]model.Seat{h.Name(): seat}}}}
		s.Cluster.ID = id
		return s
	}

	seat := model.Seat{Module: "hsm", Serial: "1"}
	waiting := model.Seat{Module: "hsm", Serial: "1", Waits: true}
	for name, c := range map[string]struct{ now, then *state.State }{
		"another token":   {current("a", seat), current("a", model.Seat{Module: "hsm", Serial: "2"})},
		"another cluster": {current("a", seat), current("b", seat)},
		"no token then":   {current("a", seat), current("a", model.Seat{})},
		"it waited":       {current("a", seat), current("a", waiting)},
		"it waits":        {current("a", waiting), current("a", seat)},
	} {
		if sameToken("pki", h.Name(), c.now, c.then) {
			t.Errorf("%s counts as the same", name)
		}
	}
}

// TestDrillOfMLDSA: ML-DSA keys are not tried in a token that may lack them, where a good backup would fail.
func TestDrillOfMLDSA(t *testing.T) {
	t.Parallel()
	h := nodetest.Host(t)
	for slot, module := range map[string]string{"pki": "nss", "soft": "softhsm"} {
		seat := model.Seat{Module: module, Serial: slot, Mode: model.Manual, State: model.Active, MinCode: 4, MaxCode: 64}
		if module == "nss" {
			seat.MLDSA = "ML-DSA-65"
		}
		if _, err := h.Cluster.Apply(t.Context(), &commands.PutSeat{Slot: slot, Seat: seat}, nodetest.Console); err != nil {
			t.Fatal(err)
		}
	}

	for _, c := range []struct{ admin, slot, typ, says string }{
		{"softhsm", "pki", "EC", ""},
		{"softhsm", "pki", "ML-DSA-65", "may not have ML-DSA-65, because its token does not have these keys"},
		{"softhsm", "pki", "ML-DSA-87", drillElsewhere},
		{"softhsm", "soft", "ML-DSA-65", drillElsewhere},
		{"softhsm", "absent", "ML-DSA-65", drillElsewhere},
		{"nss", "absent", "ML-DSA-65", ""},
		{"nss", "pki", "ML-DSA-87", drillElsewhere},
	} {
		p := &syncpkg.Package{Head: &syncpkg.Head{Header: syncpkg.Header{Slot: c.slot}}, Content: syncpkg.Content{Keys: []syncpkg.Key{{Type: c.typ}}}}
		b := backupKeys{file: &backup.File{Manifest: backup.Manifest{Node: "node2"}}, packages: []*syncpkg.Package{p}, levels: map[string]int{c.slot: 0}}
		_, err := New(h, Deps{AdminModule: func() string { return c.admin }}).planDrillTokens(nodetest.Console, b, func() (*state.State, error) {
			return new(state.State), nil
		})
		if (err == nil) != (c.says == "") || !strings.Contains(fmt.Sprint(err), c.says) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// TestWhatIsAVerdict: an HSM that is absent or full says nothing about a key, however the step has named its error.
func TestWhatIsAVerdict(t *testing.T) {
	t.Parallel()
	for err, verdict := range map[error]bool{
		&hsm.Error{Code: hsm.BadWrapped, RV: 0x110}: true,
		&hsm.Error{Code: hsm.Device, RV: 0x13}:      true,
		&hsm.Error{Code: hsm.NotProved}:             true,
		&hsm.Error{Code: hsm.BadWrapped, RV: 0x32}:  false,
		&hsm.Error{Code: hsm.Device, RV: 0x31}:      false,
		&hsm.Error{Code: hsm.Timeout}:               false,
		&hsm.Error{Code: hsm.NoToken}:               false,
		acts.Refuse("the slot is closed"):           false,
	} {
		if passing(fmt.Errorf("a step: %w", err)) == verdict {
			t.Errorf("%v: want a verdict: %t", err, verdict)
		}
	}
}
