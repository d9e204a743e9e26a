package fsm

import (
	"slices"
	"strings"
	"testing"
)

// Until somebody decides about a slot, it is for all keys and all accounts, and not for escrow.
func TestPartitionBefore(t *testing.T) {
	slot := Slot{Label: "payments"}
	for _, use := range Uses() {
		if err := slot.Refuses(as("anna"), use); (err != nil) != (use == UseEscrow) {
			t.Errorf("%s: %v", use, err)
		}
	}
}

// What a slot is called fits on a line, and is no other slot's name.
func TestSlotNames(t *testing.T) {
	s := play(t, new(State), history()...)
	set := func(name string) *SetPartition {
		return &SetPartition{Slot: "payments", Name: name, Uses: []string{UseCA}, Accounts: AllAccounts}
	}

	for _, name := range []string{"Prüfstelle \"Süd\", Köln", "=1+1", strings.Repeat("ü", maxSlotName), ""} {
		next := play(t, s, step{"node1", anna, set(name)})
		if got := next.Slots["payments"].Partition.Name; got != name {
			t.Errorf("%q became %q", name, got)
		}
	}

	for _, name := range []string{strings.Repeat("x", 300), " x", "a\nb", "a\x00b", "\xff"} {
		wantCode(t, set(name).validate(), Invalid)
	}

	s = play(t, s, step{"node1", anna, set("Payments")})
	for _, name := range []string{"Payments", "payments"} {
		c := set(name)
		c.Slot = "zones"
		_, err := try(t, s, step{"node1", anna, c})
		wantCode(t, err, Conflict)
	}

	if title := s.Slots["payments"].Title(); title != "Payments (payments)" {
		t.Error(title)
	}
}

// Of two people who change a slot at once, the second is told so. An account that is removed is selected no more, and its name
// gives nothing to the next one who has it.
func TestPartitionChanges(t *testing.T) {
	s := play(t, new(State), append(history(), person("emil", RoleGrant{Role: CryptoOfficer}))...)
	saw := s.Slots["payments"].Partition.Version
	c := &SetPartition{Slot: "payments", Uses: []string{UseOther, UseNewCA}, Accounts: SelectedAccounts, Selected: []string{"vera", "emil"}, Replaces: &saw}
	s = play(t, s, step{"node1", anna, c})
	if p := s.Slots["payments"].Partition; !slices.Equal(p.Uses, []string{UseNewCA, UseOther}) || !slices.Equal(p.Selected, []string{"emil", "vera"}) {
		t.Errorf("%+v", p)
	}

	_, err := try(t, s, step{"node1", anna, c})
	wantCode(t, err, Changed)
	c.Replaces = nil
	c.Selected = []string{"nobody"}
	_, err = try(t, s, step{"node1", anna, c})
	wantCode(t, err, NotFound)
	s = play(t, s, step{"node1", anna, &RemoveAccount{Name: "emil"}}, person("emil", RoleGrant{Role: CryptoOfficer}))
	wantCode(t, s.Slots["payments"].Refuses(as("emil"), UseNewCA), Denied)
	if err := s.Slots["payments"].Refuses(as("vera"), UsesOfKey(UseCA)...); err != nil {
		t.Error(err)
	}
	wantCode(t, s.Slots["payments"].Refuses(console, UseCA), Conflict)
}
