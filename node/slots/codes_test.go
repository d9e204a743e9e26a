package slots

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/tokens"
	"github.com/keyferry/keyferry/node/nodetest"
)

// TestChangeWithoutAnswer leaves a change of a code open, as a module does that hangs. At a token that is
// open, what the module holds tells which code is right; where the token refused that, it is the other one.
func TestChangeWithoutAnswer(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.create(model.Generated, "auto")
	for name, arrived := range map[string]bool{"the change never arrived": false, "the token has the new code": true} {
		old := m.stored("auto")
		code := []byte("a code that is pending, " + name)
		seat, unlock, err := m.lock(t.Context(), "auto")
		if err != nil {
			t.Fatal(err)
		}

		sealed, err := m.sealCode(&seat.rec, code)
		if err != nil {
			t.Fatal(err)
		}
		if err := m.update(seat, func() { seat.rec.Pending = sealed }); err != nil {
			t.Fatal(err)
		}

		if arrived {
			other := hsmtest.Start(t, hsm.Config{Name: "other", Path: m.cfg.Path, Env: m.cfg.Env})
			if err := other.Token(seat.rec.Serial).SetCode(t.Context(), bytes.Clone(old), bytes.Clone(code)); err != nil {
				t.Fatal(err)
			}
			mod, _ := m.Module("auto")
			if err := mod.Restart(t.Context()); err != nil {
				t.Fatal(err)
			}
		}

		// Somebody tries again before that is known. The pending code may be the only one that opens the token, and must stay.
		if err := m.toGenerated(t.Context(), seat, bytes.Clone(old)); err == nil {
			t.Errorf("%s: the code was changed once more before that was settled", name)
		}
		unlock()

		nodetest.Eventually(t, "the change is settled", func() bool {
			rec, err := m.record("auto")
			v, verr := m.One("auto")
			return err == nil && verr == nil && rec.Pending == nil && v.State == model.Active
		})

		want := map[bool][]byte{false: old, true: code}[arrived]
		if v := m.opened("auto"); v.CodeRefused || !bytes.Equal(m.stored("auto"), want) {
			t.Errorf("%s: %+v", name, v)
		}
		if err := m.TryCode(t.Context(), nodetest.Console, "auto"); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestSchedule lets time pass: the node tries codes and changes them automatically, not while there is work.
func TestSchedule(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.create(model.Generated, "auto")
	m.create(model.Manual, "hand")
	if err := m.SetRotation(t.Context(), nodetest.Console, "auto", 30); err != nil {
		t.Fatal(err)
	}
	if err := m.SetRotation(t.Context(), nodetest.Console, "hand", 30); err != nil {
		t.Fatal(err)
	}

	code := m.stored("auto")
	begun := time.Now()
	look := func() View { return m.opened("auto") }
	m.tendOnce(t.Context(), begun.Add(time.Hour))
	if v := look(); v.Tried.After(begun.Add(time.Second)) || !bytes.Equal(code, m.stored("auto")) {
		t.Errorf("after an hour: %+v", v)
	}

	m.tendOnce(t.Context(), begun.Add(25*time.Hour))
	if v := look(); v.Tried.Before(begun) || !bytes.Equal(code, m.stored("auto")) {
		t.Errorf("after a day: %+v", v)
	}

	busy := m.h.Jobs.Start("import", "slot/auto", nodetest.Console.Actor, func(ctx context.Context, _ *acts.Progress) error { <-ctx.Done(); return ctx.Err() })
	month := begun.Add(30 * 24 * time.Hour)
	m.tendOnce(t.Context(), month)
	if !bytes.Equal(code, m.stored("auto")) {
		t.Error("the code was changed while a job ran")
	}

	m.h.Jobs.Stop()
	if _, err := m.h.Jobs.Wait(t.Context(), busy); err == nil {
		t.Error("the job did not end")
	}

	m.tendOnce(t.Context(), month.Add(time.Minute))
	if !bytes.Equal(code, m.stored("auto")) {
		t.Error("what did not work was tried again at once")
	}

	m.tendOnce(t.Context(), month.Add(rotationRetryDelay))
	if bytes.Equal(code, m.stored("auto")) {
		t.Error("the code was not changed")
	}

	entry := m.h.State().Audit[len(m.h.State().Audit)-1]
	if entry.Act != "slot.rotate" || entry.Actor != m.h.Self().Actor {
		t.Errorf("the last audit entry is %+v", entry)
	}
}

func TestRotationDue(t *testing.T) {
	const day = 24 * time.Hour
	since := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	due := map[time.Time]bool{}
	for _, c := range []struct {
		days     int
		earliest time.Duration
	}{{1, day - day/10}, {5, 5*day - day/2}, {90, 89 * day}, {3650, 3649 * day}} {
		for i := range 20 {
			seat := model.Seat{Node: fmt.Sprintf("node%d", i), Mode: model.Generated, CodeFacts: model.CodeFacts{CodeSince: since}}
			slot := model.Slot{Label: "slot", RotateEvery: c.days, RotateSince: since.Add(-time.Hour)}
			got := RotationDue(slot, seat)
			if got.Before(since.Add(c.earliest)) || got.After(since.Add(time.Duration(c.days)*day)) || got != RotationDue(slot, seat) {
				t.Errorf("every %d days, changed %v, due %v", c.days, since, got)
			}
			due[got] = true
			slot.RotateSince = since.AddDate(20, 0, 0)
			late := RotationDue(slot, seat).Sub(slot.RotateSince)
			if late < 0 || late > min(time.Duration(c.days)*day/10, day) {
				t.Errorf("every %d days, decided when the code was too old: due after %v", c.days, late)
			}
			due[slot.RotateSince.Add(late)] = true
		}
	}

	if len(due) < 100 {
		t.Errorf("80 nodes have only %d times between them, of 160", len(due))
	}

	for _, seat := range []model.Seat{{Mode: model.Manual}, {Mode: model.Generated}} {
		days := map[string]int{model.Manual: 30, model.Generated: 0}[seat.Mode]
		if got := RotationDue(model.Slot{RotateEvery: days}, seat); !got.IsZero() {
			t.Errorf("%s, every %d days: due %v", seat.Mode, days, got)
		}
	}
}

// TestTwoChangeOneCode has several people change the same code at once. One wins; nobody else's code is
// tried on the token.
func TestTwoChangeOneCode(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.create(model.Manual, "hand")
	var won, refused []string
	var mu sync.Mutex
	var all sync.WaitGroup

	// All of them wait for the same lock.
	seat, unlock, err := m.lock(t.Context(), "hand")
	if err != nil || seat == nil {
		t.Fatal(err)
	}

	for i := range 4 {
		all.Go(func() {
			code := fmt.Sprintf("a new code %d", i)
			err := m.ChangeCode(t.Context(), nodetest.Console, "hand", []byte(hsmtest.Code), []byte(code))
			mu.Lock()
			defer mu.Unlock()
			switch {
			case err == nil:
				won = append(won, code)
			case acts.IsRefusal(err) && !tokens.Refused(err):
				refused = append(refused, err.Error())
			default:
				t.Errorf("%s: %v", code, err)
			}
		})
	}

	time.AfterFunc(100*time.Millisecond, unlock)
	all.Wait()
	if len(won) != 1 || len(refused) != 3 {
		t.Fatalf("won %q, refused %q", won, refused)
	}

	mod, err := m.Module("hand")
	if err != nil {
		t.Fatal(err)
	}
	if info, err := mod.Info(t.Context()); err != nil || len(info.Tokens) == 0 ||
		slices.ContainsFunc(info.Tokens, func(t hsm.TokenInfo) bool { return t.CodeCountLow }) {
		t.Errorf("a wrong code was tried: %+v, %v", info.Tokens, err)
	}
	if err := m.Deactivate(t.Context(), nodetest.Console, "hand"); err != nil {
		t.Fatal(err)
	}
	if err := m.Activate(t.Context(), nodetest.Console, "hand", []byte(won[0])); err != nil {
		t.Errorf("the code of who won: %v", err)
	}
}

// TestDeactivationIsKnownAtOnce matters for a backup that follows at once: a restore closes the slots that its state has as closed.
func TestDeactivationIsKnownAtOnce(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.create(model.Manual, "root")
	if err := m.Deactivate(t.Context(), nodetest.Console, "root"); err != nil {
		t.Fatal(err)
	}

	if seat := m.h.State().Slots["root"].Seats[m.h.Name()]; seat.ClosedBy == "" || seat.State == model.Active {
		t.Errorf("the cluster has %+v", seat)
	}
}

// TestRemovalCutOff stops a node after the first step of a removal. The slot is gone, and the cluster gets to know it.
func TestRemovalCutOff(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	m.create(model.Generated, "cut-off")
	nodetest.Eventually(t, "the cluster knows the slot", func() bool { return len(m.h.State().Slots) == 1 })
	rec, err := m.record("cut-off")
	if err != nil {
		t.Fatal(err)
	}

	m.stop()
	rec.Told = false
	if err := m.storeLeft(rec); err != nil {
		t.Fatal(err)
	}

	again := New(m.h, m.deps)
	if here := again.Here(); len(here) > 0 {
		t.Errorf("after a restart the slot is back: %+v", here)
	}

	nodetest.Run(t, again.Follow)
	nodetest.Eventually(t, "the cluster knows of the removal", func() bool { return len(m.h.State().Slots) == 0 })
	if !again.KeepsCode("cut-off", rec.Serial) {
		t.Error("the code of the token is lost")
	}
}
