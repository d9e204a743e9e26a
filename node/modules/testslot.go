package modules

import (
	"context"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/acts"
)

// A SlotTest is the result of the self-test of a slot's token on this node.
type SlotTest struct {
	Slot      string        `json:"slot"`
	Node      string        `json:"node"`
	Module    string        `json:"module"`
	Tested    time.Time     `json:"tested,omitzero"` // zero: not yet
	Abilities []hsm.Ability `json:"abilities"`
	Limits    []KeyLimit    `json:"limits"`
}

// SlotTest returns the last result for the token of a slot on this node.
func (m *Modules) SlotTest(label string) (SlotTest, error) {
	here, err := m.around.Slots.One(label)
	if err != nil {
		return SlotTest{}, err
	}
	v := SlotTest{Slot: label, Node: m.h.Name(), Module: here.Module, Abilities: []hsm.Ability{}, Limits: []KeyLimit{}}
	if t, err := m.testOf(here.Module, here.Serial); err == nil {
		v.Tested, v.Abilities, v.Limits = t.Time, append(v.Abilities, t.Abilities...), append(v.Limits, t.keyLimits(here)...)
	}
	return v, nil
}

// TestSlot tests the token of a slot now, for example after a policy of the HSM has changed. It restarts the module first: some
// notice a new policy only then, and keys that the old one blocked are tried again.
func (m *Modules) TestSlot(ctx context.Context, actor cluster.Actor, label string) (SlotTest, error) {
	here, err := m.around.Slots.One(label)
	if err != nil {
		return SlotTest{}, err
	}
	if here.State != cluster.Active {
		return SlotTest{}, acts.Refuse("slot %q is closed, and only an open token can be tested: activate the slot first", label)
	}
	mod, err := m.around.Module(here.Module)
	if err != nil {
		return SlotTest{}, err
	}
	act := acts.Act{Actor: actor, Permission: cluster.MayManageSlots, Name: "slot.test", Object: "slot/" + label, Detail: "node " + m.h.Name()}
	if err := m.h.Acts.DoLocally(ctx, act, func() error {
		if err := mod.Restart(ctx); err != nil {
			return err
		}
		info, err := mod.Info(ctx)
		if err != nil {
			return err
		}
		rec, uniform := m.toTest(info)
		if rec.Abilities, err = mod.Token(here.Serial).SelfTest(ctx); err != nil {
			return err
		}
		rec.Time = time.Now().UTC()
		names := []string{mod.Name()}
		if !uniform {
			names = append(names, tokenTest(mod.Name(), here.Serial))
		}
		m.storeTest(mod.Name(), rec, names...)
		m.around.Slots.Reattest(mod.Name())
		return nil
	}); err != nil {
		return SlotTest{}, err
	}
	return m.SlotTest(label)
}
