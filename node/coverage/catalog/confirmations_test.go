package catalog

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func withBackedUpKey() *world {
	w := newWorld()
	w.put("root", "node2", "key", "")
	w.react()
	w.report()
	return w
}

func TestAcceptanceEndsWithItsBackup(t *testing.T) {
	w := withBackedUpKey()
	accept := func() {
		w.s.Accepted = map[string]model.Acceptance{"key root": {Backup: OfKey(w.s, "root", "key").BackupState()}}
	}

	for _, c := range []struct {
		worsen func()
		want   Status
	}{
		{func() { w.put("root", "node2", "key", "not-extractable") }, Outdated},
		{func() { w.s.Backup.Keys = nil }, Missing},
	} {
		accept()
		c.worsen()
		if k := OfKey(w.s, "root", "key"); k.Status != c.want || !k.AcceptanceEnded {
			t.Errorf("want %s: %+v", c.want, k)
		}
		accept()
		if k := OfKey(w.s, "root", "key"); k.Status != Accepted || k.AcceptanceEnded {
			t.Errorf("accepted as %s: %+v", c.want, k)
		}
	}
}

func TestUnprovedBackupsOnlyRestore(t *testing.T) {
	w := withBackedUpKey()
	cache := new(Cache)
	if c := cache.Of(w.s); !c.Keys[0].Restorable() {
		t.Fatalf("before: %+v", c)
	}
	s := new(*w.s)
	s.Backup.Recheck.Open = []string{model.ItemCode}
	if c := cache.Of(s); c.Complete() || c.Keys[0].Cause != Unproved || len(Sealable(s, "root", []string{"key"})) > 0 {
		t.Errorf("the backup counts: %+v", c)
	}
	if k, readable := SourceOf(s, "root", "key", "node2"); !readable || !k.Restorable() {
		t.Errorf("a restore does not find it: %+v", k)
	}
}

func TestLaterBackupsAreKept(t *testing.T) {
	s := new(state.State)
	s.Backup.Rollback.Later.ID = "named"
	if spare := (Catalog{{ID: "new"}, {ID: "named"}, {ID: "found", Later: true}, {ID: "old"}}).Spare(s); len(spare) != 1 || spare[0].ID != "old" {
		t.Errorf("spare are %+v", spare)
	}
}
