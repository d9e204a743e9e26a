package fsm

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

var carl = as("carl")

// rootSlot has the slot "root" with one token on node1: level 3, in some mode, with the CA key "key-1", for CA keys and for anna and
// carl. carl and dora are crypto officers, vera is a security officer, and audrey an auditor.
func rootSlot(t *testing.T, mode string) *state.State {
	t.Helper()
	co := model.RoleGrant{Role: model.CryptoOfficer}
	return play(t, new(state.State), slices.Concat(founding(), admission("node2", 2), admission("node3", 3), []step{
		person("carl", co), person("dora", co), person("vera", model.RoleGrant{Role: model.SecurityOfficer}), person("audrey", model.RoleGrant{Role: model.Auditor}),
		{"node1", anna, &commands.PutSeat{Slot: "root", Seat: seatIn(mode, "100"), Sync: model.Automatic}},
		{"node1", daemon1, &commands.ReportKeys{Slot: "root", Put: []model.Held{testHeld("key-1")}, Complete: true}},
		{"node1", anna, &commands.SetLevel{Slot: "root", Node: "node1", Serial: "100", Level: 3}},
		{"node1", anna, &commands.SetSlotSettings{Slot: "root", Name: "Root CA", Uses: []string{model.UseCA}, Accounts: model.SelectedAccounts,
			Selected: []string{"anna", "carl"}}},
	})...)
}

func seatIn(mode, serial string) model.Seat {
	seat := testSeat(serial)
	seat.Mode = mode
	seat.Kept = false
	return seat
}

var rootLeaves = step{"node1", daemon1, &commands.LeaveSlot{Slot: "root", Serial: "100"}}

// takingOver is the act that gives a slot an existing token with "key-1".
func takingOver(s *state.State, label, serial, mode string) *commands.BeginAct {
	return &commands.BeginAct{ID: "take", Act: model.ActSlotCreate, Object: "slot/" + label, Slot: label, Permission: model.MayManageSlots, Mode: mode,
		Module: "softhsm2", Token: serial, From: model.ListOf(s.Origins(label, []string{"key-1"})...)}
}

// rulesOn names the policies that a step has to satisfy, each with its role.
func rulesOn(s *state.State, st step) string {
	var names []string
	for _, p := range policiesOn(s, st.cmd, model.Meta{Time: epoch, Node: st.node, Actor: st.actor}) {
		names = append(names, p.Act+" by "+p.Role)
	}
	return strings.Join(names, ", ")
}

func TestTokenComesBack(t *testing.T) {
	const officer = "slot.set-mode by security-officer"
	for name, c := range map[string]struct {
		was, node, label, serial, mode string
		by                             model.Actor
		asks                           string
		level                          int
	}{
		"as it was":                     {model.Generated, "node1", "root", "100", model.Generated, carl, "", 3},
		"with the code that people had": {model.Manual, "node1", "root", "100", model.Manual, carl, "", 3},
		"with his own code":             {model.Generated, "node1", "root", "100", model.Manual, carl, officer, 3},
		"without people":                {model.Manual, "node1", "root", "100", model.Generated, carl, officer, 3},
		"by somebody who decides":       {model.Generated, "node1", "root", "100", model.Manual, anna, "", 3},
		"under another label":           {model.Manual, "node1", "other", "100", model.Manual, carl, "", 3},
		"on another node":               {model.Manual, "node2", "root", "100", model.Manual, carl, officer, 3},
		"its keys on another token":     {model.Generated, "node1", "other", "999", model.Generated, carl, officer + ", seat.level by security-officer", 0},
	} {
		t.Run(name, func(t *testing.T) {
			before := rootSlot(t, c.was)
			s := play(t, before, rootLeaves)
			take := step{c.node, c.by, takingOver(s, c.label, c.serial, c.mode)}
			take.cmd.(*commands.BeginAct).Reclaims = c.was == model.Generated && c.serial == "100"
			if got := rulesOn(s, take); got != c.asks {
				t.Fatalf("it answers to %q, want %q", got, c.asks)
			}

			put := step{c.node, c.by, &commands.PutSeat{Slot: c.label, Seat: seatIn(c.mode, c.serial)}}
			if c.asks != "" {
				told := seatIn(c.mode, c.serial)
				told.From = take.cmd.(*commands.BeginAct).From
				if next := play(t, s, step{c.node, c.by, &commands.PutSeat{Slot: c.label, Seat: told}}); !next.Slots[c.label].Seats[c.node].Waits {
					t.Error("the token takes part without the approval")
				}
				s = play(t, s, asks("a", c.node, c.by, take.cmd))
				_, err := try(t, s, approves("dora", "a", c.node, c.by, take.cmd))
				wantCode(t, err, model.Denied)
				s = play(t, s, approves("vera", "a", c.node, c.by, take.cmd))
			}

			s = play(t, s, take, put)
			slot := s.Slots[c.label]
			want := before.Slots["root"]
			if c.label != "root" {
				want.Settings.Name = ""
			}
			if !reflect.DeepEqual(slot.Settings, want.Settings) || slot.Sync.Mode != model.Automatic {
				t.Errorf("the slot has %+v and %+v", slot.Settings, slot.Sync)
			}
			if seat := slot.Seats[c.node]; seat.Level != c.level || seat.Waits {
				t.Errorf("the token has level %d, want %d; it waits: %v", seat.Level, c.level, seat.Waits)
			}

			if kind := s.KeyKind(c.label, "key-1"); kind != model.UseCA {
				t.Errorf("before the token is listed, its key is for %s", kind)
			}
			wantSnapshot(t, s)
		})
	}
}

func wantSnapshot(t *testing.T, s *state.State) {
	t.Helper()
	var buf bytes.Buffer
	if err := state.WriteSnapshot(s, &buf); err != nil {
		t.Fatal(err)
	}
	if read, err := state.ReadSnapshot(&buf); err != nil || read.Hash() != s.Hash() || !reflect.DeepEqual(read.Removed, s.Removed) {
		t.Errorf("a snapshot changes the state: %v", err)
	}
}

// The node has kept the code of a token that the cluster does not remember: it left before the upgrade, or was forgotten.
func TestUnknownTokenComesBack(t *testing.T) {
	s := play(t, rootSlot(t, model.Generated), rootLeaves, step{"node1", anna, &commands.ForgetSlot{Slot: "root"}})
	if _, err := try(t, s, step{"node1", anna, &commands.ForgetSlot{Slot: "root"}}); s.Removed != nil || !isCode(err, model.NotFound) {
		t.Fatalf("%v is remembered: %v", s.Removed, err)
	}
	for mode, want := range map[string]string{model.Generated: "", model.Manual: "slot.set-mode by security-officer"} {
		take := takingOver(s, "root", "100", mode)
		take.Reclaims = true
		if got := rulesOn(s, step{"node1", carl, take}); got != want {
			t.Errorf("in %s mode it answers to %q, want %q", mode, got, want)
		}
	}
}

// Before protocol 6, a new token under the old label has nothing to do with the old keys, until they come there.
func TestKeysComeIntoAFreshSlot(t *testing.T) {
	restore := &commands.BeginAct{
		ID:         "restore",
		Act:        model.ActBackupRestore,
		Object:     "slot/root",
		Slot:       "root",
		Permission: model.MaySynchronize,
		Keys:       model.ListOf(model.ActKey{Fingerprint: "key-1", Label: "ca"}),
		Kinds:      model.ListOf(model.UseCA),
	}
	removed := play(t, beforeLasting(rootSlot(t, model.Generated)), rootLeaves)
	s := play(t, removed, step{"node2", carl, &commands.PutSeat{Slot: "root", Seat: seatIn(model.Manual, "200")}})
	if slot := s.Slots["root"]; slot.Settings.Version != 0 || slot.Sync.Mode != "" || slot.Seats["node2"].Waits {
		t.Fatalf("the fresh slot is %+v", slot)
	}
	if got, want := rulesOn(s, step{"node2", carl, restore}), "slot.set-mode by security-officer, seat.level by security-officer"; got != want {
		t.Errorf("a restore answers to %q, want %q", got, want)
	}
	if _, err := try(t, s, step{"node2", as("dora"), restore}); !strings.HasPrefix(reasonOf(err), "origin-guards") {
		t.Errorf("by somebody whom the old slot did not admit: %v", err)
	}

	if next := play(t, s, step{"node2", anna, restore}); next.Slots["root"].Settings.Admits("dora") || next.Slots["root"].Settings.Allows(model.UseOther) {
		t.Errorf("after the restore the slot has %+v", next.Slots["root"].Settings)
	}

	s = play(t, s, step{"node2", daemon2, &commands.ReportKeys{Slot: "root", Put: []model.Held{testHeld("key-2")}}})
	if got := rulesOn(s, step{"node2", carl, restore}); !strings.Contains(got, "slot.partition by security-officer") {
		t.Errorf("into a slot with keys of its own, it answers to %q", got)
	}
}

// A token that waits does not come in because the others are removed, and neither does a device that was initialized again.
func TestRemovedTokensStillGuard(t *testing.T) {
	his := step{"node2", carl, &commands.PutSeat{Slot: "root", Seat: seatIn(model.Manual, "200")}}
	s := play(t, rootSlot(t, model.Manual), his, rootLeaves)
	for name, st := range map[string]step{
		"the token that waits":  his,
		"a generated one":       {"node3", carl, &commands.PutSeat{Slot: "root", Seat: seatIn(model.Generated, "300")}},
		"the old serial number": {"node1", carl, &commands.PutSeat{Slot: "root", Seat: seatIn(model.Manual, "100")}},
	} {
		if !play(t, s, st).Slots["root"].Seats[st.node].Waits {
			t.Errorf("%s takes part", name)
		}
	}

	s = play(t, s, step{"node1", carl, takingOver(s, "root", "100", model.Manual)},
		step{"node1", carl, &commands.PutSeat{Slot: "root", Seat: seatIn(model.Manual, "100")}},
		step{"node1", daemon1, &commands.ReportKeys{Slot: "root", Put: []model.Held{testHeld("key-1")}, Complete: true}})
	if slot := s.Slots["root"]; slot.Seats["node1"].Waits || !slot.Removed.IsZero() {
		t.Errorf("the token is back, and the slot is %+v", slot)
	}
}

func TestRemovedAccountLeavesRemovedSlots(t *testing.T) {
	s := play(t, rootSlot(t, model.Generated), rootLeaves, step{"node1", anna, &commands.RemoveAccount{Name: "carl"}})
	for _, slot := range s.Removed {
		if slot.Settings.Admits("carl") {
			t.Error("another account of that name would be admitted")
		}
	}
	if len(s.Removed) != 1 {
		t.Errorf("%d slots are remembered", len(s.Removed))
	}
}

func TestNothingIsRememberedAmongOlderMembers(t *testing.T) {
	s := withoutScopes(rootSlot(t, model.Generated))
	n := s.Nodes["node2"]
	n.Protocol = 3
	s.Nodes = cow.With(s.Nodes, "node2", n)
	s = play(t, s, step{"node2", anna, &commands.PutSeat{Slot: "root", Seat: testSeat("200")}},
		step{"node2", anna, &commands.PutSeat{Slot: "root", Seat: testSeat("201")}}, rootLeaves)
	last := play(t, s, step{"node2", daemon2, &commands.LeaveSlot{Slot: "root", Serial: "201"}})
	upgraded := play(t, s, step{"node1", anna, &commands.RemoveNode{Node: "node2"}})
	for _, s := range []*state.State{s, last, upgraded} {
		if former := s.Slots["root"].Removed; len(s.Removed) > 0 || !former.IsZero() {
			t.Errorf("the state remembers the slots %v and the tokens %v", cow.SortedKeys(s.Removed), former)
		}
	}
}

func TestKeyAccess(t *testing.T) {
	ca := testClient("ca")
	other := testClient("other")
	ca.Slot = "root"
	ca.Uses = []string{model.UseCA}
	ca.Keys = nil
	other.Slot = "root"
	other.Uses = []string{model.UseCA}
	other.Keys = []string{"another key"}
	s := play(t, rootSlot(t, model.Manual), step{"node1", anna, &commands.AddClient{Client: ca}},
		step{"node1", anna, &commands.AddClient{Client: other}},
		step{"node2", anna, &commands.PutSeat{Slot: "root", Seat: seatIn(model.Generated, "200")}},
		step{"node3", carl, &commands.PutSeat{Slot: "root", Seat: seatIn(model.Manual, "300")}},
		step{"node1", anna, testRecoveryCode("one", "")}, step{"node1", anna, &commands.SetPolicy{Act: model.ActCertificateIssue, Needs: 1, Role: model.Auditor}})

	who := func(s *state.State, years int) string {
		var list []string
		for _, g := range s.KeyAccess("key-1", epoch.AddDate(years, 0, 0)) {
			if g.Way.IsLimit() || g.Way == access.Copy || g.Way == access.BackupKey || g.Way == access.RecoveryCode {
				continue
			}
			list = append(list, string(g.Way)+" "+g.Name+g.Node+strings.Repeat("+", g.Approvals)+
				map[bool]string{true: " (lacks it)"}[g.Lacks]+map[bool]string{true: " (removed)"}[g.Removed])
		}
		return strings.Join(list, ", ")
	}

	want := "officer anna, role anna+, role carl+, officer vera, signing-client ca, node node1, code node1, node node2 (lacks it), unattended node2 (lacks it)"
	if got := who(s, 0); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	if got := who(s, 2); strings.Contains(got, "signing-client") {
		t.Errorf("after the client has expired: %s", got)
	}
	if got := who(play(t, s, rootLeaves), 0); !strings.Contains(got, "code node1 (removed)") {
		t.Errorf("after its token was removed: %s", got)
	}
}

// A signing client that is limited to a label must not get a key by its being renamed.
func TestRenamingWidens(t *testing.T) {
	client := testClient("build")
	client.Slot = "root"
	client.Uses = []string{model.UseCA}
	client.Keys = []string{"test-ca"}
	s := play(t, rootSlot(t, model.Generated), step{"node1", anna, &commands.AddClient{Client: client}},
		step{"node1", anna, &commands.SetPolicy{Act: model.ActSigningAdd, Needs: 1, Role: model.Auditor}})
	rename := func(label string) *commands.BeginAct {
		return &commands.BeginAct{
			ID:         "rename",
			Act:        commands.ActKeyRename,
			Object:     "slot/root",
			Slot:       "root",
			Permission: model.MayManageKeys,
			Keys:       model.ListOf(model.ActKey{Fingerprint: "key-1", Label: "ca-2026"}),
			Renamed:    model.KeyNames{Label: label, ID: "a1b2"},
		}
	}

	play(t, s, step{"node1", carl, rename("root-2026")})
	_, err := try(t, s, step{"node1", carl, rename("test-ca")})
	wantCode(t, err, model.NeedsApproval)
	s = play(t, s, asks("a", "node1", carl, rename("test-ca")))
	if c := AccessChanges(s, s.Approvals["a"]); len(c) != 1 || c[0].Way != access.Client || c[0].Name != "build" || c[0].Key != "key-1" {
		t.Errorf("the request would change %+v", c)
	}
	play(t, s, approves("audrey", "a", "node1", carl, rename("test-ca")), step{"node1", carl, rename("test-ca")})
}

// formerAll sets what no command of the test histories leaves behind.
func formerAll(s *state.State) {
	from := model.ListOf("old@1")
	former := model.RemovedParts{
		Tokens: []model.RemovedToken{{
			Node:    "node9",
			Module:  "hsm",
			Serial:  "900",
			Mode:    model.Manual,
			Kept:    true,
			Adopted: true,
			Level:   3,
			Waited:  true,
			Keys:    1,
			Listed:  true,
			Time:    epoch,
		}},
		Keys: map[string]model.RemovedKey{"key-9": {Label: "root", Use: model.UseCA, Deleted: true}},
	}
	slot := s.Slots["payments"]
	seat := slot.Seats["node1"]
	seat.From = from
	seat.Adopted = true
	slot.Seats = cow.With(slot.Seats, "node1", seat)
	slot.Removed = former
	s.Slots = cow.With(s.Slots, slot.Label, slot)
	s.Removed = cow.With(s.Removed, "old@1", model.Slot{Label: "old", Created: epoch, Removed: former})
	s.Acts = cow.With(s.Acts, "act-from", model.Act{ID: "act-from", From: from, Reclaims: true, Token: "900"})
	s.Approvals = cow.With(s.Approvals, "approval-from", model.Approval{ID: "approval-from", From: model.ListOf("old")})
}

// A policy on synchronization does not make keys travel that somebody wants to stay.
func TestNewSlotMayKeepItsKeys(t *testing.T) {
	s := play(t, rootSlot(t, model.Manual), rootLeaves, step{"node1", anna, &commands.SetPolicy{Act: model.ActSyncRelease, Needs: 1, Role: model.Auditor}})
	s = play(t, s, step{"node1", carl, takingOver(s, "other", "100", model.Manual)},
		step{"node1", carl, &commands.PutSeat{Slot: "other", Seat: seatIn(model.Manual, "100"), Sync: model.ByHand}})
	if slot := s.Slots["other"]; slot.Sync.Mode != model.ByHand || slot.Seats["node1"].Waits {
		t.Errorf("the slot is %+v", slot)
	}
}

// States share their lists, and other goroutines apply commands to copies. So nothing may be appended in place.
func TestUnknownTokenLeavesSharedListAlone(t *testing.T) {
	s := rootSlot(t, model.Generated)
	slot := s.Slots["root"]
	shared := make([]model.RemovedToken, 2)
	shared[0] = model.RemovedToken{Node: "node3", Module: "softhsm2", Serial: "300", Mode: model.Generated, Listed: true}
	slot.Removed.Tokens = shared[:1]
	s.Slots = cow.With(s.Slots, "root", slot)
	take := takingOver(s, "root", "200", model.Generated)
	take.Reclaims = true
	rulesOn(s, step{"node2", carl, take})
	if shared[1] != (model.RemovedToken{}) {
		t.Errorf("authorization has written %+v to a list of the state", shared[1])
	}
}
