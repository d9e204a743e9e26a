package node

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
)

// storedCode is the code that a node has stored for a slot.
func storedCode(t testing.TB, m *Member, label string) []byte {
	t.Helper()
	rec := storedSeat(t, m, label)
	code, err := m.node.sealer.Open("code of slot "+label+" in module "+rec.Module, rec.Code)
	if err != nil {
		t.Fatal(err)
	}
	return code
}

// behindOurBack changes the code of a slot as another program does.
func behindOurBack(t testing.TB, m *Member, label string, old, code []byte) {
	t.Helper()
	v, err := m.Slots.One(label)
	if err != nil {
		t.Fatal(err)
	}
	c := m.node.cfg.Modules[0]
	other := hsm.Start(hsm.Config{Name: "other", Path: c.Path, Env: c.Env, Command: m.node.cfg.Command})
	defer other.Close()
	if err := other.Token(v.Serial).SetCode(t.Context(), old, code); err != nil {
		t.Fatal(err)
	}
}

// tokenOf is what the module says of a slot's token.
func tokenOf(t testing.TB, m *Member, label string) hsm.TokenInfo {
	t.Helper()
	var found hsm.TokenInfo
	nodetest.Eventually(t, "a module shows the token of slot "+label, func() bool {
		for _, v := range m.Overview(t.Context()) {
			for _, token := range v.Tokens {
				if token.Slot == label {
					found = token.TokenInfo
					return true
				}
			}
		}
		return false
	})
	return found
}

// reopen stops a node and starts it again.
func reopen(t testing.TB, m *Member) *Member {
	t.Helper()
	cfg := m.node.cfg
	m.node.Close()
	again, err := open(t, cfg).Member()
	if err != nil {
		t.Fatal(err)
	}
	return again
}

func awaitSlotState(t testing.TB, m *Member, label string, want model.SeatState) slots.View {
	t.Helper()
	nodetest.Eventually(t, fmt.Sprintf("slot %s is %s", label, want), func() bool {
		v, err := m.Slots.One(label)
		return err == nil && v.State == want && m.State().Slots[label].Seats[m.Name()].State == want
	})
	v, err := m.Slots.One(label)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// TestRotate changes a generated code, finds out that another program has changed it again, and
// tries the refused code a second time only when a person orders it.
func TestRotate(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	newSlot(t, []*Member{m}, "auto", model.Generated)
	before, first := storedCode(t, m, "auto"), awaitSlotState(t, m, "auto", model.Active)
	if err := m.Slots.Rotate(t.Context(), console, "auto"); err != nil {
		t.Fatal(err)
	}
	code := storedCode(t, m, "auto")
	nodetest.Eventually(t, "the cluster knows the age of the code", func() bool {
		seat := m.State().Slots["auto"].Seats["node1"]
		return seat.CodeSince.After(first.CodeSince) && !first.CodeSince.IsZero() && seat.OpenedBy == "console/root" && !seat.Opened.IsZero()
	})
	if bytes.Equal(code, before) || len(code) != len(before) {
		t.Error("the code is the same as before")
	}
	if err := m.Slots.TryCode(t.Context(), console, "auto"); err != nil {
		t.Errorf("trying the new code: %v", err)
	}
	m = reopen(t, m)
	awaitSlotState(t, m, "auto", model.Active)

	changed := []byte("changed by another program")
	behindOurBack(t, m, "auto", code, changed)
	err := m.Slots.TryCode(t.Context(), console, "auto")
	if !errors.Is(err, hsm.WrongCode) || !acts.IsRefusal(err) {
		t.Errorf("trying a code that is not right any more: %v", err)
	}
	v := awaitSlotState(t, m, "auto", model.Active) // the session is not touched
	if !v.CodeRefused {
		t.Errorf("the slot is shown as %+v", v)
	}
	nodetest.Eventually(t, "the cluster knows", func() bool { return m.State().Slots["auto"].Seats["node1"].CodeRefused })
	for name, again := range map[string]error{
		"try":    m.Slots.TryCode(t.Context(), console, "auto"),
		"rotate": m.Slots.Rotate(t.Context(), console, "auto"),
		"manual": m.Slots.SetMode(t.Context(), console, "auto", model.Manual, nil, []byte("a new manual code")),
	} {
		if !acts.IsRefusal(again) || errors.Is(again, hsm.WrongCode) {
			t.Errorf("%s, with a code that is known to be wrong: %v", name, again)
		}
	}
	// The right code clears the token's counter; a wrong try would set it again.
	c := m.node.cfg.Modules[0]
	other := hsm.Start(hsm.Config{Name: "other", Path: c.Path, Env: c.Env, Command: m.node.cfg.Command})
	t.Cleanup(other.Close)
	if err := other.Token(v.Serial).Login(t.Context(), bytes.Clone(changed), true); err != nil {
		t.Fatal(err)
	}
	if err := m.node.modules[0].Restart(t.Context()); err != nil {
		t.Fatal(err)
	}
	if v := awaitSlotState(t, m, "auto", model.Down); !v.CodeRefused || tokenOf(t, m, "auto").CodeCountLow {
		t.Errorf("after a restart of the module: %+v", v)
	}
	m = reopen(t, m)
	if v := awaitSlotState(t, m, "auto", model.Down); !v.CodeRefused || !strings.Contains(v.Reason, "another program") {
		t.Errorf("after a restart: %+v", v)
	}
	if tokenOf(t, m, "auto").CodeCountLow {
		t.Error("the refused code was tried again")
	}
	if err := m.Slots.SetMode(t.Context(), console, "auto", model.Generated, bytes.Clone(changed), nil); err != nil {
		t.Fatalf("giving the node the present code: %v", err)
	}
	if v := awaitSlotState(t, m, "auto", model.Active); v.CodeRefused {
		t.Error("the code still counts as refused")
	}
	alerts := 0
	for _, e := range m.State().Audit {
		if e.Act == model.NoteCodeDiffers {
			alerts++
		}
	}
	if alerts != 1 {
		t.Errorf("%d entries say that the code was changed", alerts)
	}

	// A person has a refused code tried again: first while the slot is open, then after it has closed.
	code = storedCode(t, m, "auto")
	for _, before := range []model.SeatState{model.Active, model.Down} {
		behindOurBack(t, m, "auto", bytes.Clone(code), bytes.Clone(changed))
		if err := m.Slots.TryCode(t.Context(), console, "auto"); !errors.Is(err, hsm.WrongCode) {
			t.Fatal(err)
		}
		if before == model.Down {
			m = reopen(t, m)
		}
		if err := m.Slots.RetryCode(t.Context(), console, "auto"); !errors.Is(err, hsm.WrongCode) || !awaitSlotState(t, m, "auto", before).CodeRefused {
			t.Errorf("%s, and the code is still wrong: %v", before, err)
		}
		behindOurBack(t, m, "auto", bytes.Clone(changed), bytes.Clone(code))
		if err := errors.Join(m.Slots.RetryCode(t.Context(), console, "auto"), m.node.modules[0].Restart(t.Context())); err != nil {
			t.Fatal(err)
		}
		nodetest.Eventually(t, fmt.Sprintf("%s, and the code is right again: the token is open after the restart", before), func() bool {
			open, _ := m.node.modules[0].Token(v.Serial).Holds(code)
			return open
		})
		if awaitSlotState(t, m, "auto", model.Active).CodeRefused {
			t.Errorf("%s, and the code is right again: it still counts as refused", before)
		}
	}
}
