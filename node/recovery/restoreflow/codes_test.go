package restoreflow

import (
	"bytes"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/backups/restore"
)

func isCleared(secret []byte) bool { return bytes.Equal(secret, make([]byte, len(secret))) }

func codeForSlot(code []byte) Answers { return Answers{Codes: []SlotCode{{Slot: slot, Code: code}}} }

func TestRecoveryCodeIsKeptOnlyIfSomethingNeedsIt(t *testing.T) {
	t.Parallel()
	lost := lostCluster(rootKey)
	withDomain := withSlot(lost, func(slot *model.Slot) { slot.Domain.Sealed.Code = digestOf(otherCode) })

	for _, c := range []struct {
		name     string
		lost     *state.State
		fileCode string
		typed    string
		kept     bool
	}{
		{"that of the cluster", lost, otherCode, recoveryCode, true},
		{"that of a file", lost, otherCode, otherCode, true},
		{"that of a key domain", withDomain, recoveryCode, otherCode, true},
		{"another one", lost, recoveryCode, otherCode, false},
		{"a malformed one", lost, recoveryCode, "0123", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newMember(t, restored(c.lost))
			m.add(archive{state: c.lost, code: c.fileCode})

			typed := []byte(c.typed)
			err := m.Unlock(cleo, typed)
			_, refused := errors.AsType[restore.WrongCode](err)
			if refused == c.kept || m.view(cleo).Unlocked != c.kept {
				t.Errorf("got %v, want the code kept: %t", err, c.kept)
			}
			if audited := len(m.replica.commands) > 0; audited == c.kept {
				t.Errorf("the audit log got %v", m.replica.commands)
			}
			if !isCleared(typed) {
				t.Error("the typed code was not cleared")
			}
		})
	}
}

func TestCodesAreForgottenAfterTwoHours(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // time is virtual
		m := newMember(t, restored(lostCluster(rootKey)))
		m.unlock(recoveryCode)

		<-time.After(2*time.Hour - time.Second)
		slotCode := []byte("secret")
		m.answer(cleo, codeForSlot(slotCode)) // does not extend the time
		if v := m.view(cleo); !v.Unlocked || v.By != cleo {
			t.Fatalf("before the end: %+v", v)
		}

		<-time.After(2 * time.Second)
		if v := m.view(cleo); v.Unlocked || v.By != (model.Actor{}) || !isCleared(slotCode) {
			t.Errorf("after the end: %+v, and the code of the slot is %q", v, slotCode)
		}
	})
}

func TestCodesAreForgottenOnceTheNodeHasAllKeys(t *testing.T) {
	t.Parallel()
	s := restored(lostCluster(rootKey))
	s.Backup.After.Dismissed = []model.Dismissal{{Item: model.ItemSlots}} // so no step is left
	m := newMember(t, s)
	m.unlock(recoveryCode)
	m.answer(cleo, Answers{})

	m.round().advance(t.Context())
	if v := m.view(cleo); !v.Complete() || v.Unlocked {
		t.Errorf("got %+v, want a complete restore without codes", v)
	}
}

func TestAuthenticationCodeReachesATokenOnce(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		result error
		uses   int
	}{
		{"it is accepted", nil, 1},
		{"it is refused", errors.New("wrong code"), 1},
		{"the action only asks for approval", &model.Error{Code: model.NeedsApproval}, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newMember(t, restored(lostCluster(rootKey)))
			entered := []byte("secret")
			m.answer(cleo, codeForSlot(entered))

			uses := 0
			for range 2 {
				_ = m.round().withSlotCode(slot, func(code []byte) error {
					if string(code) == "secret" {
						uses++
					}
					return c.result
				})
			}
			if uses != c.uses || !isCleared(entered) {
				t.Errorf("the code was used %d times, and is now %q; want %d, and that it is cleared", uses, entered, c.uses)
			}
		})
	}
}

func TestNobodyActsOnTheAnswersOfAnother(t *testing.T) {
	t.Parallel()
	m := newMember(t, restored(lostCluster(rootKey)))
	entered := []byte("secret")
	m.answer(cleo, Answers{Codes: codeForSlot(entered).Codes, Module: "softhsm", Outdated: true})

	m.answer(cleo, Answers{})
	earlier := m.round()
	if len(earlier.entered) != 1 || earlier.module != "softhsm" || !earlier.outdated {
		t.Fatalf("the same person has lost their answers: %+v", earlier)
	}

	m.answer(console, Answers{})
	if r := m.round(); len(r.entered) > 0 || r.module != "" || r.outdated || !isCleared(entered) {
		t.Errorf("another person has got the answers: %+v", r)
	}
	earlier.work(nil, func() { t.Error("a step has begun in the name of the earlier person") })
}

func TestWhoCanContinue(t *testing.T) {
	t.Parallel()
	s := restored(lostCluster(rootKey))
	for _, c := range []struct {
		name    string
		machine *machine
		actor   model.Actor
		answers Answers
	}{
		{"without the role", newMember(t, s), sam, Answers{}},
		{"with a module that does not run", newMember(t, s), cleo, Answers{Module: "luna"}},
		{"before the cluster is restored", newMachine(t), console, Answers{}},
	} {
		err := c.machine.Continue(c.actor, c.answers)
		if by := c.machine.view(console).By; err == nil || by != (model.Actor{}) {
			t.Errorf("%s: got %v, and the flow acts for %v", c.name, err, by)
		}
	}
}
