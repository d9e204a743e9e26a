package restoreflow

import (
	"errors"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestFailedStepIsRepeatedOnlyForAPerson(t *testing.T) {
	t.Parallel()
	m := newMember(t, restored(lostCluster(rootKey)))
	m.softHSM = startSoftHSM(t)
	m.answer(cleo, Answers{})
	m.round().record(m.step(cleo).task(), attemptOf(errors.New("the HSM is full")))

	checkStep(t, m.step(cleo), Failed, "", "the HSM is full")
	if m.round().advance(t.Context()) {
		t.Error("the flow has repeated the step by itself")
	}

	m.answer(cleo, Answers{})
	checkStep(t, m.step(cleo), Working, "", "The node creates the token.")
}

// The result of an action shows in the state a moment later. Until then its step must not run again.
func TestStepAfterAnAttempt(t *testing.T) {
	t.Parallel()
	r := newMember(t, restored(lostCluster(rootKey))).round()
	for _, c := range []struct {
		name string
		last attempt
		want State
		need Need
		says string
	}{
		{"none", attempt{}, Pending, "", ""},
		{"it has just succeeded", attemptOf(nil), Working, "", ""},
		{"its result does not show", attempt{ended: time.Now().Add(-settleTime)}, Waiting, Person, "takes longer than usual"},
		{"its request for approval is gone", attemptOf(&model.Error{Code: model.NeedsApproval, Approval: "gone"}), Failed, "", "continue to ask again"},
	} {
		t.Run(c.name, func(t *testing.T) { checkStep(t, r.after(Step{State: Pending}, c.last), c.want, c.need, c.says) })
	}
}

func TestOrderOfSteps(t *testing.T) {
	t.Parallel()
	best := new(file)
	second := new(file)
	r := round{files: []*file{best, second}, s: new(state.State)}
	r.s.Backup.Cards = model.BackupCards{Need: 1, Lock: []byte("current")}
	r.s.Slots = map[string]model.Slot{"earlier": {Domain: model.Domain{Sealed: model.SealedDomain{Cards: true, Lock: []byte("earlier")}}}}
	steps := []Step{
		{Action: Create}, // it restarts the module
		{Action: Relock}, // without cards, so that its join shares their request
		{Action: Join},
		{Action: Import, from: best}, // by now, the file can be opened once for all its slots
		{Action: Import, from: second},
		{Action: Relock, Slot: "earlier"}, // its cards may be lost
	}

	for i, step := range steps[1:] {
		if r.order(steps[i]) >= r.order(step) {
			t.Errorf("step %d (%s) does not come before step %d (%s)", i, steps[i].Action, i+1, step.Action)
		}
	}
}

// Asking again could replace a backup that the person has opened by hand.
func TestEndedRequestForCardsIsRepeatedOnlyForAPerson(t *testing.T) {
	t.Parallel()
	r := newMember(t, restored(lostCluster(rootKey))).round()
	from := new(file)
	r.open = &opening{id: "ended", uses: cardUses{{slot: slot, action: Import, from: from}}}
	steps := []Step{{Slot: slot, State: Pending, Action: Import, from: from}, {Slot: "another", State: Pending, Action: Join}}

	r.takeTurns(steps)
	checkStep(t, steps[0], Failed, "", "the request for smart cards has ended")
	checkStep(t, steps[1], Pending, "", "")
}
