package node

import (
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node/slots"
)

// A stand-in reports 0 as the length of the longest code, as Kryoptic does.
func TestSlotWithoutLongestCode(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1, func(c *Config) {
		cfg, faulty := hsmtest.NewFaulty(t, t.TempDir(), hsmtest.SoftHSM(t, t.TempDir()))
		faulty.Disguise(t, hsmtest.Disguise{Lengths: true, MinCode: 8})
		c.Modules = append(c.Modules, ModuleConfig{Name: "unlimited", Path: cfg.Path, Env: cfg.Env})
	})[0]

	if err := m.Slots.Create(t.Context(), console, slots.NewSlot{Label: "ca", Module: "unlimited", Mode: model.Generated}); err != nil {
		t.Fatal(err)
	}
	if seat := m.State().Slots["ca"].Seats[m.Name()]; seat.State != model.Active {
		t.Errorf("the cluster has %+v", seat)
	}
}

// The cluster refuses a new token, because it lists that in another slot by then.
func TestRefusedSlotIsUndone(t *testing.T) {
	t.Parallel()
	var stored atomic.Pointer[func()]
	m := newCluster(t, 1, func(c *Config) {
		c.Fault = func(step string) {
			if f := stored.Load(); f != nil && step == "slot: token made" {
				(*f)()
			}
		}
	})[0]
	ctx := t.Context()

	var serial string
	stored.Store(new(func() {
		info, err := m.node.modules[0].Info(ctx)
		if err != nil {
			t.Fatal(err)
		}
		for _, token := range info.Tokens {
			if token.Label == "ca" {
				serial = token.Serial
			}
		}
		seat := model.Seat{Module: "elsewhere", Serial: serial, Mode: model.Manual, State: model.Down}
		if _, err := m.Cluster.Apply(ctx, &commands.PutSeat{Slot: "other", Seat: seat}, console); err != nil {
			t.Fatal(err)
		}
	}))

	create := slots.NewSlot{Label: "ca", Mode: model.Generated}
	err := m.Slots.Create(ctx, console, create)
	stored.Store(nil)
	if !errors.Is(err, model.Conflict) || !strings.Contains(err.Error(), "was not created") {
		t.Fatalf("creating the slot: %v", err)
	}

	if here := m.Slots.Here(); len(here) > 0 {
		t.Errorf("the node still has %+v", here)
	}
	if open, _ := m.node.modules[0].Token(serial).Holds(nil); open {
		t.Error("the token is still open")
	}

	if _, err := m.Cluster.Apply(ctx, &commands.RemoveSeat{Slot: "other", Node: m.Name()}, console); err != nil {
		t.Fatal(err)
	}
	if err := m.Slots.Create(ctx, console, create); err != nil {
		t.Fatalf("the second attempt, with the code that the node has kept: %v", err)
	}
	if seat := m.State().Slots["ca"].Seats[m.Name()]; seat.Serial != serial || seat.State != model.Active {
		t.Errorf("the slot has %+v, want the token %s", seat, serial)
	}
}
