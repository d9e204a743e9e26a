package fsm

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// guardedSlot is a slot with one token that people guard, on node1, and whose keys travel automatically.
func guardedSlot(t *testing.T, mode string) *state.State {
	t.Helper()
	s := play(t, new(state.State), append(append(founding(), admission("node2", 2)...), admission("node3", 3)...)...)
	s = play(t, s, step{"node1", console, &commands.PutAccount{Name: "carl", Hash: testHash, Roles: []model.RoleGrant{{Role: model.CryptoOfficer}}, New: true}})
	seat := testSeat("100")
	seat.Mode = mode
	return play(t, s, step{"node1", anna, &commands.PutSeat{Slot: "rootca", Seat: seat, Sync: model.Automatic}},
		step{"node1", daemon1, &commands.ReportKeys{Slot: "rootca", Put: []model.Held{testHeld("key-1")}, Complete: true}})
}

// rootPackage has the root's key, for node3.
func rootPackage(auto bool) model.Package {
	p := testPackage("pkg-root", "node3")
	p.Slot = "rootca"
	p.Keys = []string{"key-1"}
	p.Auto = auto
	return p
}

// A crypto officer creates a token with a code of his own in a slot that others guard. No key goes there before somebody has
// decided about it who may decide about codes.
func TestGuardedSlot(t *testing.T) {
	for name, c := range map[string]struct {
		there, here string
		by          model.Actor
		waits       bool
	}{
		"guarded by people":                        {model.Manual, model.Manual, carl, true},
		"guarded by people, and the node has it":   {model.Manual, model.Generated, carl, true},
		"guarded, by somebody who decides on them": {model.Manual, model.Manual, anna, false},
		"guarded, by a node":                       {model.Manual, model.Generated, model.Actor{Kind: model.ByNode, Name: "node3"}, true},
		"kept by nodes":                            {model.Generated, model.Generated, carl, false},
		"kept by nodes, and then by him":           {model.Generated, model.Manual, carl, true},
		"kept by nodes, and then as decided":       {model.Generated, model.Manual, anna, false},
	} {
		t.Run(name, func(t *testing.T) {
			seat := testSeat("300")
			seat.Mode = c.here
			s := play(t, guardedSlot(t, c.there), step{"node3", c.by, &commands.PutSeat{Slot: "rootca", Seat: seat}})
			if s.Slots["rootca"].Takes("node3") == c.waits {
				t.Fatalf("the seat is %+v", s.Slots["rootca"].Seats["node3"])
			}

			for _, auto := range []bool{true, false} { // as old a node as may be decides it here
				next, err := try(t, s, step{"node1", daemon1, &commands.RecordPackage{Package: rootPackage(auto)}})
				if isCode(err, model.Conflict) != c.waits {
					t.Errorf("a package, automatic %v: %v", auto, err)
				}
				if _, recorded := next.Packages["pkg-root"]; recorded == c.waits {
					t.Errorf("a package, automatic %v: recorded %v", auto, recorded)
				}
			}

			if !c.waits {
				return
			}

			s = play(t, s, step{"node3", model.Actor{Kind: model.ByNode, Name: "node3"}, &commands.ReportSeat{Slot: "rootca", State: model.Active}},
				step{"node3", c.by, &commands.PutSeat{Slot: "rootca", Seat: seat}})
			if s.Slots["rootca"].Takes("node3") {
				t.Error("the node tells of its token again, and takes part")
			}

			admit := &commands.AdmitSeat{Slot: "rootca", Node: "node3", Serial: "300"}
			_, err := try(t, s, step{"node3", carl, admit})
			wantCode(t, err, model.Denied)
			_, err = try(t, s, step{"node1", anna, &commands.AdmitSeat{Slot: "rootca", Node: "node3", Serial: "301"}})
			wantCode(t, err, model.Conflict)
			s = play(t, s, step{"node1", anna, admit}, step{"node1", daemon1, &commands.RecordPackage{Package: rootPackage(true)}})
			_, err = try(t, s, step{"node1", anna, admit})
			wantCode(t, err, model.Conflict)
			seat.Serial = "302" // another token in its place begins outside again
			s = play(t, s, step{"node3", c.by, &commands.PutSeat{Slot: "rootca", Seat: seat}})
			if s.Slots["rootca"].Takes("node3") {
				t.Error("another token takes part at once")
			}
		})
	}
}

// The one who is in the slot first is not the one who guarded its keys: all are taken off, and the other one begins again.
func TestGuardsChangePlaces(t *testing.T) {
	seat := manualSeat("300")
	back := testSeat("100")
	s := play(t, guardedSlot(t, model.Generated), step{"node1", daemon1, &commands.LeaveSlot{Slot: "rootca", Serial: "100"}},
		step{"node3", carl, &commands.PutSeat{Slot: "rootca", Seat: seat, Sync: model.Automatic}}, step{"node1", carl, &commands.PutSeat{Slot: "rootca", Seat: back}},
		step{"node1", daemon1, &commands.ReportKeys{Slot: "rootca", Put: []model.Held{testHeld("key-1")}, Complete: true}})
	for _, auto := range []bool{true, false} {
		if _, err := try(t, s, step{"node1", carl, &commands.RecordPackage{Package: rootPackage(auto)}}); !isCode(err, model.Conflict) {
			t.Errorf("the key leaves node1, automatic %v: %v", auto, err)
		}
	}
}

// A token that takes the code of the slot's custodians takes part, since a security officer has named it.
func TestCustodiansLetIn(t *testing.T) {
	s := guardedSlot(t, model.Manual)
	s = play(t, s, step{"node3", as("carl"), &commands.PutSeat{Slot: "rootca", Seat: manualSeat("300")}})
	s = play(t, s, custodians("frida", "greta")...)
	claims := sharedSeat("300", 1)
	if next := play(t, s, step{"node3", model.Actor{Kind: model.ByNode, Name: "node3"},
		&commands.PutSeat{Slot: "rootca", Seat: claims}}); next.Slots["rootca"].Takes("node3") {
		t.Error("a node says that it has a shared code, and takes part")
	}

	split := testSplit(1, 2, "frida", "greta")
	split.Nodes = []string{"node1", "node3"}
	s = play(t, s, step{"node1", anna, &commands.PutSplit{Slot: "rootca", Split: split}})
	if s.Slots["rootca"].Takes("node3") {
		t.Error("the token has carl's code, and takes part")
	}
	if s = play(t, s, step{"node3", model.Actor{Kind: model.ByNode, Name: "node3"},
		&commands.PutSeat{Slot: "rootca", Seat: claims}}); !s.Slots["rootca"].Takes("node3") {
		t.Errorf("the token has the custodians' code: %+v", s.Slots["rootca"].Seats["node3"])
	}
}

// Where policies ask for approval of what a new token amounts to, they are asked before it is made. An approved one takes part.
func TestApprovedToken(t *testing.T) {
	s := guardedSlot(t, model.Manual)
	s = play(t, s, person("vera", model.RoleGrant{Role: model.Auditor}), person("heidi", model.RoleGrant{Role: model.Auditor}))
	create := &commands.BeginAct{ID: "act-7", Act: model.ActSlotCreate, Object: "slot/rootca", Slot: "rootca",
		Permission: model.MayManageSlots, Mode: model.Manual}
	for _, act := range []string{model.ActSlotSetMode, model.ActSyncRelease, model.ActSyncBuild, model.ActSlotSync} {
		guarded := play(t, s, step{"node1", anna, &commands.SetPolicy{Act: act, Needs: 1, Role: model.Auditor}})
		_, err := try(t, guarded, step{"node3", carl, create})
		wantCode(t, err, model.NeedsApproval)
		guarded = play(t, guarded, asks("a", "node3", carl, create), approves("vera", "a", "node3", carl, create), step{"node3", carl, create},
			step{"node3", carl, &commands.PutSeat{Slot: "rootca", Seat: manualSeat("300")}})
		if got, want := guarded.Slots["rootca"].Takes("node3"), act == model.ActSlotSetMode; got != want { // the others say nothing of who has the code
			t.Errorf("approved under a policy on %s, it takes part: %v", act, got)
		}
	}
}

// While a member runs an older program, tokens take part as they did.
func TestGuardsAmongOlderMembers(t *testing.T) {
	s := guardedSlot(t, model.Manual)
	n := s.Nodes["node2"]
	n.Protocol = lastOf(earlier.NoFurtherActs)
	s.Nodes = cow.With(s.Nodes, "node2", n)
	play(t, s, step{"node3", as("carl"), &commands.PutSeat{Slot: "rootca", Seat: manualSeat("300")}},
		step{"node1", daemon1, &commands.RecordPackage{Package: rootPackage(true)}})
}
