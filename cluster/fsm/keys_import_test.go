package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func testImportKey(n int) model.ListedImportKey {
	return model.ListedImportKey{ID: fmt.Sprintf("%064x", n), Fingerprint: strings.Repeat(fmt.Sprintf("%02x", n), 32), Expires: epoch.Add(720 * time.Hour)}
}

// withImportSlots returns a cluster in which node1 has the slots ca and other, and node2 sees the token of ca too.
func withImportSlots(t *testing.T) *state.State {
	seat := func(slot, serial string) *commands.PutSeat {
		return &commands.PutSeat{Slot: slot, Seat: model.Seat{Module: "hsm", Serial: serial, Mode: model.Generated, State: model.Active}}
	}
	s := play(t, new(state.State), append(founding(), admission("node2", 2)...)...)
	return play(t, s, step{"node1", daemon1, seat("ca", "100")}, step{"node2", daemon2, seat("ca", "100")}, step{"node1", daemon1, seat("other", "300")})
}

func recordsImportKey(n int, opens string) step {
	return step{"node1", daemon1, &commands.RecordImportKey{Slot: "ca", Key: testImportKey(n), Opens: opens}}
}

func listsImportKeys(node, slot, serial string, numbers ...int) step {
	c := &commands.ReportImportKeys{Slot: slot, Serial: serial}
	for _, n := range numbers {
		c.Keys = append(c.Keys, testImportKey(n))
	}
	return step{node, model.Actor{Kind: model.ByNode, Name: node}, c}
}

func listsImported(slot, fingerprint string) step {
	return step{"node1", daemon1, &commands.ReportKeys{Slot: slot, Put: []model.Held{testHeld(fingerprint)}, Complete: true}}
}

// afterDomain returns the State after a slot has got its first domain.
func afterDomain(t *testing.T, s *state.State, label string) *state.State {
	next := *s
	slot := s.Slots[label]
	slot.Domain.ID = strings.Repeat("d", commands.DomainIDLength)
	next.Slots = cow.With(s.Slots, label, slot)
	next.Audit = slices.Clip(s.Audit)
	trackImportKeys(&next, s, model.Meta{Time: epoch, Node: "node1"})
	return play(t, &next, step{"node1", daemon1, &commands.ReportData{Slot: label}})
}

func wantEndedImportKeys(t *testing.T, s *state.State, slot string, want ...int) {
	t.Helper()
	var ended []int
	for n := range 9 {
		if !s.ImportKeys[model.ImportKeyName(slot, testImportKey(n).ID)].Ended.IsZero() {
			ended = append(ended, n)
		}
	}
	if !slices.Equal(ended, want) {
		t.Fatalf("the import keys %v have ended, want %v", ended, want)
	}
}

func TestImportKeyEndsWhenItsKeyIsInADomain(t *testing.T) {
	used := func() *state.State {
		return play(t, withImportSlots(t), recordsImportKey(1, ""), recordsImportKey(2, ""), recordsImportKey(1, "root"))
	}

	t.Run("the key arrives", func(t *testing.T) {
		s := afterDomain(t, used(), "ca")
		wantEndedImportKeys(t, s, "ca") // an import that has failed can be repeated
		s = play(t, s, listsImported("ca", "root"))
		wantEndedImportKeys(t, s, "ca", 1)

		last := s.Audit[len(s.Audit)-1]
		if last.Act != commands.ActImportKeyEnd || last.Detail != "import key 0101010101010101: a key that it opens is in a key domain" {
			t.Errorf("the audit log ends with %+v", last)
		}

		s = play(t, s, recordsImportKey(2, "root")) // a repeated import, which stores nothing
		wantEndedImportKeys(t, s, "ca", 1, 2)
	})

	t.Run("the domain comes later", func(t *testing.T) {
		s := play(t, used(), listsImported("ca", "root"))
		wantEndedImportKeys(t, s, "ca")
		wantEndedImportKeys(t, afterDomain(t, s, "ca"), "ca", 1)
	})

	t.Run("another slot has the domain", func(t *testing.T) {
		s := play(t, afterDomain(t, used(), "other"), listsImported("other", "root"))
		wantEndedImportKeys(t, s, "ca", 1)
	})
}

// A node that rejoins may have imported files in the changes that it has given up.
func TestImportKeyOfAReturningNodeMayOpenAnyKey(t *testing.T) {
	s := play(t, withImportSlots(t), listsImported("ca", "root"), recordsImportKey(1, ""))
	wantEndedImportKeys(t, afterDomain(t, s, "ca"), "ca")

	s = play(t, s, step{"node1", daemon1, &commands.ReportReturn{After: 3, Until: epoch}})
	wantEndedImportKeys(t, afterDomain(t, s, "ca"), "ca", 1)
}

func TestImportKeyWithoutARecordMayOpenAnyKey(t *testing.T) {
	s := play(t, withImportSlots(t), listsImported("ca", "root"), recordsImportKey(1, ""),
		listsImportKeys("node2", "ca", "100", 1, 2), // node2 sees the new import key before node1 lists it, and one from before the upgrade
		recordsImportKey(2, ""), recordsImportKey(3, "web"))

	grants := s.KeyImportGrants("root")
	if len(grants) != 2 || grants[0].Name != "0202020202020202" || grants[1].Name != "0303030303030303" || grants[0].Keys != nil {
		t.Errorf("ways to the key: %+v", grants)
	}
	s = afterDomain(t, s, "ca")
	wantEndedImportKeys(t, s, "ca", 2, 3)

	later := *s
	later.Cluster.Generation = "after-a-forced-recovery"
	wantEndedImportKeys(t, play(t, &later, listsImported("other", "web")), "ca", 1, 2, 3)
}

func TestImportKeyEndsWhenItsTokenLeaves(t *testing.T) {
	leaves := func(node string) step {
		return step{node, model.Actor{Kind: model.ByNode, Name: node}, &commands.LeaveSlot{Slot: "ca", Serial: "100"}}
	}
	s := play(t, withImportSlots(t), recordsImportKey(1, ""), recordsImportKey(1, "root"), listsImportKeys("node2", "ca", "100", 1), leaves("node1"))
	wantEndedImportKeys(t, s, "ca") // node2 still has the token

	s = play(t, s, leaves("node2"))
	wantEndedImportKeys(t, s, "ca", 1)
	if grants := s.KeyImportGrants("root"); len(grants) != 1 || !grants[0].Removed || !slices.Equal(grants[0].Members, []string{"node2"}) {
		t.Errorf("the import key is still on the removed token: %+v", grants)
	}

	back := &commands.PutSeat{Slot: "new", Seat: model.Seat{Module: "hsm", Serial: "100", Mode: model.Generated, State: model.Active}}
	s = play(t, s, step{"node2", daemon2, back}, listsImportKeys("node2", "new", "100", 1))
	wantEndedImportKeys(t, s, "new", 1)

	if s = play(t, s, listsImportKeys("node2", "new", "100")); s.ImportKeys != nil {
		t.Errorf("after its destruction: %+v", s.ImportKeys)
	}
}

func TestImportKeysAreInSnapshots(t *testing.T) {
	s := play(t, withImportSlots(t), recordsImportKey(1, ""), recordsImportKey(1, "root"))
	var file bytes.Buffer
	if err := state.WriteSnapshot(s, &file); err != nil {
		t.Fatal(err)
	}

	read, err := state.ReadSnapshot(&file)
	if err != nil || len(read.KeyImportGrants("root")) != 1 || read.Hash() != s.Hash() {
		t.Errorf("the snapshot differs: %v", err)
	}
}

func TestImportKeyThatOpensTooManyKeysOpensAny(t *testing.T) {
	var k model.ImportKey
	for n := range model.MaxOpenedKeys {
		k = k.WithOpened(fmt.Sprint("key-", n))
	}
	if k.WithOpened("key-1").OpensAny || !k.WithOpened("another").OpensAny {
		t.Error("only a further key exceeds the limit")
	}
}
