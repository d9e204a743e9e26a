package fsm

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// widenings names the ways and holders in the widenings of the slot rootca.
func widenings(s *state.State) (list []string) {
	for _, c := range s.Widenings("rootca") {
		list = append(list, string(c.Way)+" "+c.Name+c.Node+c.Key)
	}
	return list
}

// mixedSlot has a generated token on node1, and one of custodians on node2. Only that has key-root.
func mixedSlot(t *testing.T) *state.State {
	split := testSplit(1, 2, "frida", "greta")
	split.Nodes = []string{"node2"}
	return play(t, guardedSlot(t, model.Generated), append(custodians("frida", "greta"),
		step{"node2", anna, &commands.PutSeat{Slot: "rootca", Seat: enteredSeat("200")}},
		step{"node2", anna, &commands.PutSplit{Slot: "rootca", Split: split}},
		step{"node2", anna, &commands.PutSeat{Slot: "rootca", Seat: sharedSeat("200", 1)}},
		step{"node2", daemon2, &commands.ReportKeys{Slot: "rootca", Put: []model.Held{testHeld("key-root")}}})...)
}

func TestWideningsAfterRestore(t *testing.T) {
	base := restoreOn(t, manualSlot(t), "node9", "anna")
	asBefore := play(t, base, enables(base, "carl"), step{"node9", anna, &commands.PutSeat{Slot: "rootca", Seat: enteredSeat("900")}})
	if got := widenings(asBefore); len(got) > 0 {
		t.Errorf("with the same guards on a node with a new name: %q", got)
	}

	s := play(t, base, step{"node9", anna, &commands.PutSeat{Slot: "rootca", Seat: testSeat("900")}})
	if got := widenings(s); !slices.Equal(got, []string{"unattended node9"}) {
		t.Errorf("with a generated code: %q", got)
	}

	dismiss := step{"node9", anna, &commands.DismissItem{Item: model.ItemAccess, Reason: "wanted"}}
	s = play(t, s, dismiss)
	if _, err := try(t, s, dismiss); len(widenings(s)) > 0 || err == nil {
		t.Errorf("after the dismissal: %q, %v", widenings(s), err)
	}

	s = play(t, s, step{"node9", anna, &commands.PutAccount{Name: "carl", Roles: []model.RoleGrant{{Role: model.SecurityOfficer}}}})
	if got := widenings(s); !slices.Equal(got, []string{"officer carl"}) {
		t.Errorf("with another role after the dismissal: %q", got)
	}
}

// The lost cluster had one token. The second one is that of the node that has joined later, whatever the names are.
func TestWideningNamesTheNewestNode(t *testing.T) {
	s := restoreOn(t, manualSlot(t), "node9", "anna")
	s = play(t, s, enables(s, "carl"), step{"node9", anna, &commands.PutSeat{Slot: "rootca", Seat: enteredSeat("900")}})

	newest := testNode("node4")
	newest.Joined = s.Nodes["node9"].Joined.Add(time.Hour)
	s.Nodes = cow.With(s.Nodes, "node4", newest)
	slot := s.Slots["rootca"]
	seat := enteredSeat("400")
	seat.Node = "node4"
	slot.Seats = cow.With(slot.Seats, "node4", seat)
	s.Slots = cow.With(s.Slots, "rootca", slot)

	got := strings.Join(widenings(s), ", ")
	if !strings.Contains(got, "node4") || strings.Contains(got, "node9") {
		t.Errorf("got %q", got)
	}
}

func TestLaterBackupSetsTheAccessToCompareWith(t *testing.T) {
	lost := manualSlot(t)
	later := play(t, lost, step{"node1", anna, &commands.PutAccount{Name: "carl", Roles: []model.RoleGrant{{Role: model.Auditor}}}})
	s := restoreOn(t, lost, "node1", "anna")
	s = play(t, s, enables(s, "carl"),
		step{"node1", daemon1, &commands.ExpectKeys{Slot: "rootca", File: "later.tar", AsOf: state.LastAuditSeq(later), Access: state.LostAccessOf(later, "rootca")}})
	if got := widenings(s); !slices.Equal(got, []string{"role carl"}) {
		t.Errorf("got %q", got)
	}
}

func TestKeyWaitsForATokenLikeThoseThatHadIt(t *testing.T) {
	s := restoreOn(t, mixedSlot(t), "node1", "anna")
	s = play(t, s, enables(s, "carl"), step{"node1", anna, &commands.PutSeat{Slot: "rootca", Seat: testSeat("101")}})
	if !s.WeakensKey("rootca", "node1", "key-root") || s.WeakensKey("rootca", "node1", "key-1") {
		t.Fatalf("recorded: %+v", s.Backup.After.Slots["rootca"])
	}
	if _, kept := s.Slots["rootca"].Newest(); !kept {
		t.Error("the generated token has ended the shares")
	}

	restores := func(by model.Actor) step {
		return step{"node1", by, &commands.BeginAct{ID: "restore", Act: model.ActBackupRestore, Object: "slot/rootca", Slot: "rootca",
			Permission: model.MaySynchronize,
			Keys:       model.ListOf(model.ActKey{Fingerprint: "key-root"}), Nodes: model.ListOf("node1")}}
	}
	if _, err := try(t, s, restores(carl)); !isCode(err, model.NeedsApproval) {
		t.Errorf("a crypto officer alone: %v", err)
	}

	s = play(t, s, restores(console), step{"node1", daemon1, &commands.ReportKeys{Slot: "rootca", Put: []model.Held{testHeld("key-root")}}})
	if got := widenings(s); !slices.Contains(got, "unattended node1key-root") {
		t.Errorf("after the decision: %q", got)
	}
}

func TestCustodiansOutlastAnInterruptedCreation(t *testing.T) {
	s := play(t, restoreOn(t, mixedSlot(t), "node9", "anna"), creates("node9", anna, "rootca", model.Manual))
	s.Acts = nil // the node has stopped, and the act has ended
	s = play(t, s, step{"node9", anna, &commands.PutSeat{Slot: "rootca", Seat: enteredSeat("900")}})
	if slot := s.Slots["rootca"]; !slot.Due("node9") || !slot.Seats["node9"].Waits || len(s.Backup.After.Slots["rootca"].Creating) > 0 {
		t.Errorf("%+v", slot)
	}
}

func TestRestoredKeyIsSealedAgain(t *testing.T) {
	open := testHeld("key-open")
	open.Extractable = true
	sealed := testHeld("key-sealed")
	sealed.Extractable = false
	back := sealed
	back.Extractable = true
	reports := func(keys ...model.Held) step {
		return step{"node1", daemon1, &commands.ReportKeys{Slot: "rootca", Put: keys}}
	}
	before := play(t, guardedSlot(t, model.Generated), reports(open, sealed))

	p := testPackage("pkg-1", "node1")
	p.Slot = "rootca"
	p.Keys = []string{open.Fingerprint, sealed.Fingerprint}
	p.Backup = &model.FromBackup{ID: "backup-1", Node: "node1", Made: epoch}
	keysRestored := play(t, before, step{"node1", daemon1, &commands.ReportKeys{Slot: "rootca", Remove: p.Keys}},
		step{"node1", anna, &commands.RecordPackage{Package: p}}, reports(open, back))

	newToken := func(serial string) step {
		return step{"node1", anna, &commands.PutSeat{Slot: "rootca", Seat: testSeat(serial)}}
	}
	clusterRestored := play(t, restoreOn(t, before, "node1", "anna"), newToken("101"), reports(open, back))

	for name, s := range map[string]*state.State{"the keys": keysRestored, "the cluster": clusterRestored} {
		order, _ := state.SealOrderOf(s, "rootca", back)
		if _, ordered := state.SealOrderOf(s, "rootca", open); ordered || order.Cause != model.SealForRestore || !order.Backup {
			t.Errorf("after a restore of %s: %+v", name, s.Seals)
		}
	}
}
