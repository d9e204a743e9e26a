package restore

import (
	"errors"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

func TestDestroyedKeyComesBackOnlyWithAConfirmation(t *testing.T) {
	t.Parallel()
	m := newMachine(t, caSlot)
	root := recordedKey("root").Fingerprint
	m.orderDestruction(caSlot, recordedKey("root"))
	choice := Choice{ID: m.open(caSlot).ID, Keys: []string{"root"}}

	_, err := m.Restore(t.Context(), console, choice)
	checkRefusal(t, err, "were destroyed on every node")

	choice.Destroyed = true
	if _, err := m.Restore(t.Context(), console, choice); err != nil {
		t.Fatal(err)
	}
	packages := sent[*commands.RecordPackage](m)
	if len(packages) != 1 {
		t.Fatalf("got %d packages, want 1", len(packages))
	}

	p := packages[0].Package
	if !slices.Equal(p.Keys, []string{root}) || !slices.Equal(p.Backup.Destroyed, p.Keys) || p.Backup.Uses[root] != model.UseCA {
		t.Errorf("got a package with %q and %+v, want only the root key, as a destroyed CA key", p.Keys, p.Backup)
	}
}

func TestRepeatedChoiceImportsEachPartOnce(t *testing.T) {
	t.Parallel()
	m := newMachine(t, autoSlot, caSlot)
	choice := Choice{ID: m.open(autoSlot, caSlot).ID}

	m.waits = autoSlot
	jobs, err := m.Restore(t.Context(), console, choice)
	if !errors.Is(err, model.NeedsApproval) || len(jobs) != 1 {
		t.Fatalf("got %d imports and %v, want that the slot which waits does not stop the other", len(jobs), err)
	}
	opened, err := m.Opened(console.Actor, choice.ID)
	if err != nil || opened.Slots[0].Keys[0].Approval != "request-1" {
		t.Fatalf("got %+v and %v, want the backup open, with the request for approval", opened, err)
	}

	m.waits = ""
	jobs, err = m.Restore(t.Context(), console, choice)
	if err != nil || len(jobs) != 2 || len(m.imports) != 2 {
		t.Errorf("got %d jobs, %d imports and %v, want one job and one import for each slot", len(jobs), len(m.imports), err)
	}

	_, err = m.Restore(t.Context(), console, choice)
	checkRefusal(t, err, "not open any more")
}

// The keys of a part are bound to the ID of its package, so it cannot be sealed a second time.
func TestImportedPartTakesNoFurtherKeys(t *testing.T) {
	t.Parallel()
	m := newMachine(t, autoSlot, caSlot)
	id := m.open(autoSlot, caSlot).ID
	m.waits = autoSlot // keeps the backup open
	if _, err := m.Restore(t.Context(), console, Choice{ID: id, Keys: []string{"automatic", "root"}}); !errors.Is(err, model.NeedsApproval) {
		t.Fatal(err)
	}

	_, err := m.Restore(t.Context(), console, Choice{ID: id, Keys: []string{"secret"}})
	checkRefusal(t, err, "open the backup again to restore more")
}

func TestClosedSlotUsesUpNoApproval(t *testing.T) {
	t.Parallel()
	m := newMachine(t, autoSlot)
	choice := Choice{ID: m.open(autoSlot).ID}
	delete(m.tokens, autoSlot)
	m.commands = nil

	_, err := m.Restore(t.Context(), console, choice)
	checkRefusal(t, err, "is closed")
	if len(m.commands) > 0 {
		t.Errorf("the cluster got %v", m.commands)
	}
}

func TestPreviewOfAChoiceChangesNothing(t *testing.T) {
	t.Parallel()
	m := newMachine(t, caSlot)
	choice := Choice{ID: m.open(caSlot).ID, Keys: []string{"root"}}
	m.commands = nil

	opened, err := m.Preview(console, choice)
	if err != nil || len(m.commands) > 0 || len(m.imports) > 0 {
		t.Fatalf("got %v, the commands %v and the imports %v", err, m.commands, m.imports)
	}
	for _, k := range opened.Slots[0].Keys {
		if k.Selected != (k.Key.Label == "root") {
			t.Errorf("%s is selected: %t", k.Key.Label, k.Selected)
		}
	}
}
