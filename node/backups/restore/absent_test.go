package restore

import (
	"errors"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func TestHowADestroyedKeyComesBack(t *testing.T) {
	t.Parallel()
	const slot = "Slot01"
	key := statetest.Key(slot, 0, longAgo)

	for _, c := range []struct {
		name            string
		prepare         func(*machine)
		stored, problem string
	}{
		{"from a backup", func(*machine) {}, "nas/node1.tar", ""},
		{"the slot is closed", func(m *machine) { delete(m.tokens, slot) }, "", "is closed"},
		{"the node has no token", func(m *machine) { delete(m.state.Slots[slot].Seats, "node1") }, "", "create the slot there first"},
		{"no backup has it", func(m *machine) { m.state.Backup.Keys = nil }, "", "try an older or downloaded backup"},
	} {
		t.Run(c.name, func(t *testing.T) {
			m := newMachine(t)
			m.state = statetest.New(1, 1, 1, longAgo)
			m.tokens[slot] = new(hsm.Token)
			m.orderDestruction(slot, key)
			c.prepare(m)

			k, err := m.Absent(slot, key.Label)
			if err != nil || k.Destruction == nil {
				t.Fatalf("got %+v and %v, want the destroyed key", k, err)
			}
			checkText(t, "its backup", k.Stored, c.stored)
			checkText(t, "the problem", k.Problem, c.problem)
		})
	}
}

func TestNameOfAnAbsentKeyMustBeUnambiguous(t *testing.T) {
	t.Parallel()
	const slot = "Slot01"
	m := newMachine(t)
	m.state = statetest.New(1, 1, 1, longAgo)
	m.state.Destroyed = map[string]model.Destruction{}
	for i := range 2 {
		order := model.Destruction{Slot: slot, Key: statetest.Named(statetest.Key(slot, 1+i, longAgo), "twin", 0)}
		m.state.Destroyed[order.Name()] = order
	}

	_, err := m.Absent(slot, "twin")
	checkRefusal(t, err, "use one of the fingerprints")

	_, err = m.Absent(slot, statetest.Key(slot, 1, longAgo).Fingerprint[:8])
	checkRefusal(t, err, "")

	if _, err = m.Absent(slot, "key-0001"); !errors.Is(err, model.NotFound) {
		t.Errorf("a key that a node still has: got %v", err)
	}
}
