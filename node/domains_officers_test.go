package node

import (
	"errors"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/domains"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/recovery/change"
	"github.com/keyferry/keyferry/node/slots"
)

// The code is replaced on a node without a token, so that node has never stored the lock of the SO PIN.
func TestSlotGetsADomainAfterTheOldRecoveryCodeIsDestroyed(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, 2)
	a := nodes[0]
	b := nodes[1]
	first := recoveryCode(t, a)
	if err := a.Slots.Create(t.Context(), console, slots.NewSlot{Label: vault, Mode: model.Generated}); err != nil {
		t.Fatal(err)
	}
	nodetest.Settle(t, a, b)

	finish := func(code, previous string) error {
		_, err := change.Continue(t.Context(), b.State(), b.Domains, b.Backups, console, change.Codes{Code: []byte(code), Previous: []byte(previous)})
		return err
	}
	isOpen := func() bool {
		return slices.ContainsFunc(change.Of(b.State(), nil).Left, func(t change.Task) bool { return t.Kind == change.Relock && t.Slot == vault })
	}

	second := loseRecoveryCode(t, b)
	if _, wrong := errors.AsType[domains.WrongPrevious](finish(second, "")); !wrong || !isOpen() {
		t.Errorf("without the previous code: refused %t, open %t", wrong, isOpen())
	}
	if err := finish(second, first); err != nil || isOpen() {
		t.Fatalf("with the previous code: %v, open %t", err, isOpen())
	}

	spare := need(b.Backups.SpareOf([]byte(second)))(t)
	third := loseRecoveryCode(t, b)
	if err := finish(third, string(spare)); err != nil || isOpen() {
		t.Fatalf("with the spare code: %v, open %t", err, isOpen())
	}
	if locks := b.State().Backup.OfficerLocks; len(locks) > 0 {
		t.Errorf("the state still has %d replaced locks", len(locks))
	}

	nodetest.Settle(t, a, b)
	if v := hold(t, a, domains.Create, third); !v.Tokens[0].Joined {
		t.Errorf("with only the current code: %+v", v)
	}
}

func TestSOPINsOfAClosedSlotFollowTheCards(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	code := recoveryCode(t, m)
	newSlot(t, []*Member{m}, vault, model.Manual)
	if err := m.Slots.Deactivate(t.Context(), console, vault); err != nil {
		t.Fatal(err)
	}

	cards := requireCards(t, m)
	hold(t, m, domains.Relock, code)
	if err := m.Backups.Protect(t.Context(), console, 2, []string{"Anna", "Bob"}); err != nil {
		t.Fatal(err)
	}

	giveCards(t, m, *hold(t, m, domains.Relock, code).Cards, cards...)
	if _, kept := m.State().Slots[vault].OfficerOf(m.Name(), m.State().Backup.KeyLock()); !kept {
		t.Error("the current cards do not open the SO PIN")
	}
}
