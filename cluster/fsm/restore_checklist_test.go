package fsm

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// checklistAll sets the fields of the checklist.
func checklistAll(s *state.State) {
	after := s.Backup.After
	after.Finished = epoch
	after.Dismissed = []model.Dismissal{{Item: model.ItemKeys, Slot: "payments", Keys: 1, Time: epoch, By: "account/anna", Reason: "retired"}}
	lost := map[string]model.LostOutbound{"nas": {Address: "/nas", Node: "node1", Secret: "id"}}
	after.Setup = model.LostSetup{Protectors: map[string]string{"node1": model.ByTPM}, Destinations: lost, Recipients: lost}
	k := after.Slots["payments"].Keys["key-1"]
	k.Uploaded = true
	k.Stored = "nas/backup.tar"
	k.Dismissed = true
	k.Offered = true
	k.GivenUp = true
	k.Guard = model.Shared
	k.Only = model.ListOf("node1")
	k.Sealed = true
	after.Slots["payments"].Keys["key-1"] = k

	slot := after.Slots["payments"]
	slot.Later = true
	slot.Isolated = true
	slot.AsOf = 2
	slot.AsOfHash = "hash"
	slot.Access.Tokens = []model.LostToken{{Node: "node1", Mode: model.Manual, Kept: true, Adopted: true, Level: 3, Closed: true}}
	slot.Access.Grants = []model.LostGrant{{Way: "role", Name: "anna", Members: model.ListOf("anna"), Together: 2, Approvals: 1, Terms: "digest"}}
	slot.Accepted = []string{"digest"}
	slot.Creating = []string{"node9"}
	s.Seals = map[string]model.SealOrder{"key-1 payments": {Slot: "payments", Key: "key-1", Cause: model.SealForRestore, By: "console/root", Time: epoch,
		Tokens: 1, Backup: true, Begun: true}}
	after.Slots["payments"] = slot
	after.Seq = 1
	after.Rehearsal = true
}

func TestDismissItem(t *testing.T) {
	s := play(t, new(state.State), history()...)
	dismiss := func(c commands.DismissItem) step { return step{"node1", anna, &c} }
	refused := func(reason string, c commands.DismissItem) {
		t.Helper()
		if _, err := try(t, s, dismiss(c)); err == nil || model.AsError(err).Reason != reason {
			t.Errorf("%+v: %v, want %s", c, err, reason)
		}
	}
	nodes := commands.DismissItem{Item: model.ItemNodes, Reason: "one is enough"}
	refused("no-checklist", nodes)
	s.Backup.After = &model.Restored{Time: epoch, Backup: "backup-1"}
	refused("no-checklist", nodes) // an older program has restored it

	s.Backup.After = &model.Restored{Time: epoch, Backup: "backup-1", Nodes: []string{"node1"},
		Slots: map[string]model.LostSlot{"payments": {Label: "payments",
			Keys: map[string]model.LostKey{"lost-1": {Label: "root"}, "lost-2": {Label: "tls"}, "lost-3": {}}}}}
	hash := s.Hash()
	before := s
	keys := func(fps ...string) commands.DismissItem {
		return commands.DismissItem{Item: model.ItemKeys, Slot: "payments", Keys: fps, Reason: "retired"}
	}

	s = play(t, s, dismiss(nodes), dismiss(keys("lost-1", "lost-2")))
	if lost := s.Backup.After.Slots["payments"].Keys; !lost["lost-1"].Dismissed || !lost["lost-2"].Dismissed || lost["lost-3"].Dismissed || before.Hash() != hash {
		t.Errorf("dismissed are %+v, or the state before has changed", lost)
	}

	for i, want := range []string{"one is enough", "key root (lost-1) of slot/payments: retired", "key tls (lost-2) of slot/payments: retired"} {
		if e := s.Audit[len(s.Audit)-3+i]; e.Act != commands.ActRestoreDismiss || e.Actor != anna || e.Detail != want {
			t.Errorf("the audit log has %+v, want %q", e, want)
		}
	}

	refused("dismissed-already", nodes)
	refused("key-not-missing", keys("lost-3", "lost-1"))
	refused("key-not-missing", keys("unknown"))
	for _, c := range []commands.DismissItem{keys(), {Item: model.ItemNodes, Reason: " "}, {Item: "all", Reason: "x"},
		{Item: model.ItemSlots, Slot: "payments", Reason: "x"}, {Item: model.ItemNodes, Reason: strings.Repeat("x", model.MaxReason+1)}} {
		if c.Validate() == nil {
			t.Errorf("%+v is valid", c)
		}
	}

	finish := step{"node1", daemon1, &commands.FinishRestore{}}
	s = play(t, s, finish)
	if again := play(t, s, finish); s.Unfinished() || len(again.Audit) != len(s.Audit) {
		t.Error("the restore is not finished exactly once")
	}
	refused("no-checklist", keys("lost-3"))
	var snapshot bytes.Buffer
	if err := s.WriteBackup(&snapshot); err != nil {
		t.Fatal(err)
	}
	if read, err := state.ReadBackup(&snapshot); err != nil || read.Hash() != s.Hash() || read.Unfinished() {
		t.Errorf("a snapshot loses the checklist: %v", err)
	}
}

// With the same HSM, the backup says what was on the tokens. That counts only when the node has looked again.
func TestRestoredKeysAreListedAgain(t *testing.T) {
	lost := play(t, new(state.State), history()...)
	if !lost.KeyRestored("payments", "key-1") {
		t.Fatal("the history has no such key")
	}

	node := lost.Nodes["node1"]
	node.Protocol = model.Protocol
	s, err := AfterRestore(lost, model.Restoring{Generation: model.NewID(), Node: node, Backup: "backup-1", From: "node1", Made: epoch,
		Open: Restorers(lost, nil).Needed,
		Keys: []model.FoundKey{{Slot: "payments", Fingerprint: "too-new", Label: "new", Uploaded: true}}}, model.Meta{Time: epoch, Node: "node1", Actor: daemon1})
	if err != nil {
		t.Fatal(err)
	}
	if k := s.Backup.After.Slots["payments"].Keys["too-new"]; !k.Uploaded || k.Label != "new" {
		t.Errorf("a key that is only in the file: %+v", k)
	}
	if !s.Unfinished() || s.KeyRestored("payments", "key-1") {
		t.Error("a key counts as restored before its token was read")
	}

	if s = play(t, s, step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Complete: true}}); !s.KeyRestored("payments", "key-1") {
		t.Error("a key that was listed again does not count")
	}

	again, err := AfterRestore(s, model.Restoring{Generation: model.NewID(), Node: node, Open: Restorers(s, nil).Needed},
		model.Meta{Time: epoch, Node: "node1", Actor: daemon1})
	if err != nil || len(again.Backup.After.Nodes) != len(lost.Nodes) || !slices.Equal(again.StillClosed(), s.StillClosed()) {
		t.Errorf("a second restore forgets the nodes or accounts that the first still waits for: %v", err)
	}
}

// The checklist can stay open for long. A key that a person ends meanwhile must not become missing again.
func TestRestoredKeyIsRemoved(t *testing.T) {
	for name, c := range map[string]struct {
		steps    []step
		restore  time.Time
		restored bool
	}{
		"by a person":        {[]step{removesLast(true), deletes("node2", "root")}, epoch, true},
		"by another program": {[]step{deletes("node2", "root")}, epoch, false},
		"before the restore": {[]step{removesLast(true), deletes("node2", "root")}, epoch.Add(time.Hour), false},
	} {
		s := lonely(t)
		s.Backup.After = &model.Restored{Time: c.restore, Backup: "backup-1", Nodes: []string{"node1"},
			Slots: map[string]model.LostSlot{"zones": {Label: "zones", Keys: map[string]model.LostKey{"root": {Label: "ca-2026"}}}}}
		if got := play(t, s, c.steps...).KeyRestored("zones", "root"); got != c.restored {
			t.Errorf("%s: it counts as restored: %t", name, got)
		}
	}
}

func TestLostSetup(t *testing.T) {
	s := &state.State{Nodes: map[string]model.Node{"a": {Protector: model.ByTPM}, "b": {Protector: model.ByFile}},
		Backup:       model.Backup{Runs: map[string][]model.BackupRun{"b": {{Target: "local"}, {Target: "nas", Address: "/nas"}, {Target: "s3"}}}},
		Destinations: map[string]model.Destination{"s3": {Secret: "1"}}, Recipients: map[string]model.Recipient{"chat": {Secret: "2"}, "relay": {}},
		Notices: model.Notices{Recipients: []model.NoticeRecipient{{Name: "ops", Nodes: []string{"a"}}, {Name: "relay", Nodes: []string{"a"}}}}}
	want := model.LostSetup{Protectors: map[string]string{"a": model.ByTPM},
		Destinations: map[string]model.LostOutbound{"nas": {Address: "/nas", Node: "b"}, "s3": {Secret: "1"}},
		Recipients:   map[string]model.LostOutbound{"chat": {Secret: "2"}, "ops": {Node: "a"}}}
	lostAgain := &state.State{Backup: model.Backup{After: &model.Restored{Nodes: []string{"a"}, Setup: want}}}
	for _, s := range []*state.State{s, lostAgain} {
		if got := s.LostSetup([]string{"local"}); !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}
