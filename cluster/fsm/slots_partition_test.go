package fsm

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// Until somebody decides about a slot, it is for all keys and all accounts, and not for escrow.
func TestPartitionBefore(t *testing.T) {
	slot := model.Slot{Label: "payments"}
	for _, use := range model.Uses() {
		if err := slot.Refuses(as("anna"), use); (err != nil) != (use == model.UseEscrow) {
			t.Errorf("%s: %v", use, err)
		}
	}
}

// What a slot is called fits on a line, and is no other slot's name.
func TestSlotNames(t *testing.T) {
	s := play(t, new(state.State), history()...)
	set := func(name string) *commands.SetSlotSettings {
		return &commands.SetSlotSettings{Slot: "payments", Name: name, Uses: []string{model.UseCA}, Accounts: model.AllAccounts}
	}

	for _, name := range []string{"Prüfstelle \"Süd\", Köln", "=1+1", strings.Repeat("ü", commands.MaxSlotName), ""} {
		next := play(t, s, step{"node1", anna, set(name)})
		if got := next.Slots["payments"].Settings.Name; got != name {
			t.Errorf("%q became %q", name, got)
		}
	}

	for _, name := range []string{strings.Repeat("x", 300), " x", "a\nb", "a\x00b", "\xff"} {
		wantCode(t, set(name).Validate(), model.Invalid)
	}

	s = play(t, s, step{"node1", anna, set("Payments")})
	for _, name := range []string{"Payments", "payments"} {
		c := set(name)
		c.Slot = "zones"
		_, err := try(t, s, step{"node1", anna, c})
		wantCode(t, err, model.Conflict)
	}

	if title := s.Slots["payments"].Title(); title != "Payments (payments)" {
		t.Error(title)
	}
}

// Of two people who change a slot at once, the second is told so. An account that is removed is selected no more, and its name
// gives nothing to the next one who has it.
func TestPartitionChanges(t *testing.T) {
	s := play(t, new(state.State), append(history(), person("emil", model.RoleGrant{Role: model.CryptoOfficer}))...)
	saw := s.Slots["payments"].Settings.Version
	c := &commands.SetSlotSettings{Slot: "payments", Uses: []string{model.UseOther, model.UseNewCA}, Accounts: model.SelectedAccounts,
		Selected: []string{"vera", "emil"}, Replaces: &saw}
	s = play(t, s, step{"node1", anna, c})
	if p := s.Slots["payments"].Settings; !slices.Equal(p.Uses, []string{model.UseNewCA, model.UseOther}) || !slices.Equal(p.Selected, []string{"emil", "vera"}) {
		t.Errorf("%+v", p)
	}

	_, err := try(t, s, step{"node1", anna, c})
	wantCode(t, err, model.Changed)
	c.Replaces = nil
	c.Selected = []string{"nobody"}
	_, err = try(t, s, step{"node1", anna, c})
	wantCode(t, err, model.NotFound)
	s = play(t, s, step{"node1", anna, &commands.RemoveAccount{Name: "emil"}}, person("emil", model.RoleGrant{Role: model.CryptoOfficer}))
	wantCode(t, s.Slots["payments"].Refuses(as("emil"), model.UseNewCA), model.Denied)
	if err := s.Slots["payments"].Refuses(as("vera"), model.UsesOfKey(model.UseCA)...); err != nil {
		t.Error(err)
	}
	wantCode(t, s.Slots["payments"].Refuses(console, model.UseCA), model.Conflict)
}
