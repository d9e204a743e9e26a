package catalog_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/catalog"
	"github.com/keyferry/keyferry/node/coverage/statetest"
)

func TestCarriedBackupCounts(t *testing.T) {
	slot := statetest.Slot(0)
	first := statetest.Key(slot, 0, time.Time{})
	for name, c := range map[string]struct {
		change func(*state.State) *state.State // of a copy
		status catalog.Status                  // of the first key
		newer  string
		lapsed string
	}{
		"as it was": {func(s *state.State) *state.State { return s }, catalog.Good, "", ""},
		"new key": {func(s *state.State) *state.State {
			return statetest.WithKey(s, slot, "node1", statetest.Key(slot, 5, time.Time{}))
		}, catalog.Good, "the key key-0006", ""},
		"renamed": {func(s *state.State) *state.State {
			return statetest.WithKey(s, slot, "node1", statetest.Named(first, "other", 1))
		}, catalog.Outdated, "the key other", ""},
		"certificate signed": {func(s *state.State) *state.State {
			s.Issued = []model.IssuedCertificate{{Serial: "1f"}}
			return s
		}, catalog.Good, "the latest signed certificates or CRLs", ""},
		"new policy": {func(s *state.State) *state.State {
			s.Policies = map[string]model.Policy{"key.destroy": {}}
			return s
		}, catalog.Good, "the latest changes to accounts, policies, slots or revocations", ""},
		"new cards": {func(s *state.State) *state.State {
			s.Backup.Earlier = []model.EarlierKey{{Opens: s.Backup.Opens(), Code: s.Backup.Code.Digest()}}
			s.Backup.Code.Lock = []byte("other")
			return s
		}, catalog.Local, "", "secrets-changed"},
	} {
		s := c.change(new(*statetest.WithCarried(statetest.OnNodesOnly(statetest.New(1, 1, 2, time.Time{})), "safe")))
		v := catalog.Of(s)
		v.Obstacles = nil // the state has no accounts
		status := catalog.OfKey(s, slot, first.Fingerprint).Status
		if status != c.status || strings.Join(v.Newer, "; ") != c.newer || v.Carried[0].Lapsed != c.lapsed || v.Survives() != (c.newer+c.lapsed == "") {
			t.Errorf("%s: the key is %s, newer are %q, the file is %+v, it survives: %t", name, status, v.Newer, v.Carried[0], v.Survives())
		}
	}
}

func TestCarriedBackupReplacesNoStoredOne(t *testing.T) {
	slot := statetest.Slot(0)
	stored := statetest.WithCarried(statetest.New(1, 1, 2, time.Time{}), "safe")
	if c := catalog.Of(stored); c.OnWordOf() != "" || len(c.Needed()) != 1 {
		t.Errorf("the plan needs a carried backup, although a stored one is as good: %+v", c.Needed())
	}

	s := statetest.OnNodesOnly(stored)
	fingerprints := slices.Collect(s.Keys[slot]["node1"].List().Fingerprints())
	if c := catalog.Of(s); c.OnWordOf() != "anna" || len(c.Needed()) != 1 || c.Needed()[0].Keys != 2 {
		t.Errorf("the plan must have the carried backup alone: %+v", c.Needed())
	}
	if catalog.SavedElsewhere(s, slot)(fingerprints[0]) {
		t.Error("a key may be sealed on a person's word")
	}
	if unsaved := (catalog.Catalog{}).Unsaved(s, "node1", slot, true); len(unsaved) != 2 {
		t.Errorf("closing the slot waits for the stored backup of %d keys, want 2", len(unsaved))
	}
	if k, readable := catalog.SourceOf(s, slot, fingerprints[0], "node1"); !readable || k.Backup.Carried() {
		t.Errorf("a restore must use the file that the node can read: %+v", k.Backup)
	}
}

func TestCarriedBackupSufficesToCloseWithoutADestination(t *testing.T) {
	slot := statetest.Slot(0)
	s := statetest.WithCarried(statetest.New(1, 1, 2, time.Time{}), "safe")
	s.Backup.Keys = nil // no stored backup has them
	if unsaved := (catalog.Catalog{}).Unsaved(s, "node1", slot, false); len(unsaved) != 0 {
		t.Errorf("closing the slot warns of keys that a carried backup has: %+v", unsaved)
	}
}

func TestOnlyRenewedCRLsLeaveACarriedBackupCurrent(t *testing.T) {
	for _, automatic := range []bool{false, true} {
		signed := func(number string) string {
			return catalog.Signed(&state.State{CRLs: map[string]model.CRL{"fp": {Number: number, Settings: model.CRLSettings{Automatic: automatic}}}})
		}
		if same := signed("1") == signed("2"); same != automatic {
			t.Errorf("automatic: %t; the digest stays: %t", automatic, same)
		}
	}
}
