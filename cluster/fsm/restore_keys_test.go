package fsm

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// restoredPackage is a package of node1 for itself, with keys from a backup.
func restoredPackage(destroyed ...string) model.Package {
	p := testPackage("pkg-backup", "node1")
	p.Backup = &model.FromBackup{ID: "b1", Node: "node2", Made: epoch.Add(-time.Hour), Destroyed: destroyed}
	return p
}

// TestKeysFromBackup restores keys of which one was destroyed everywhere: it comes back only when a person has named it, and
// the order ends with the receipt that names it.
func TestKeysFromBackup(t *testing.T) {
	s := ruled(t)
	s.Policies = nil
	s = play(t, s, step{"node1", anna, &commands.DestroyKey{Slot: "payments", Key: "key-1", Label: s.Keys["payments"]["node1"].List().Get("key-1").Label}})
	for name, c := range map[string]struct {
		by     model.Actor
		node   string
		change func(*model.Package)
		want   model.Code
	}{
		"destroyed, not named":        {anna, "node1", func(p *model.Package) { p.Backup.Destroyed = nil }, model.Conflict},
		"another was named":           {anna, "node1", func(p *model.Package) { p.Backup.Destroyed = []string{"key-2"} }, model.Conflict},
		"to another node":             {anna, "node1", func(p *model.Package) { p.Receivers = []string{"node2"} }, model.Invalid},
		"by a node":                   {daemon1, "node1", func(*model.Package) {}, model.Denied},
		"automatically":               {anna, "node1", func(p *model.Package) { p.Auto = true }, model.Invalid},
		"for oneself, from no backup": {anna, "node1", func(p *model.Package) { p.Backup = nil }, model.Invalid},
	} {
		p := restoredPackage("key-1")
		c.change(&p)
		if _, err := try(t, s, step{c.node, c.by, &commands.RecordPackage{Package: p}}); !isCode(err, c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}

	next := play(t, s, step{"node1", anna, &commands.RecordPackage{Package: restoredPackage("key-1")}})
	for back, ends := range map[string]bool{"key-1": true, "key-2": false} {
		receipt := step{"node1", daemon1, &commands.RecordReceipt{Package: "pkg-backup", Back: model.ListOf(back)}}
		if _, ordered := play(t, next, receipt).Destruction("payments", "key-1"); ordered == ends {
			t.Errorf("with %s back, the key is to be destroyed: %t", back, ordered)
		}
	}

	if _, ordered := s.Destruction("payments", "key-1"); !ordered {
		t.Error("the state from before has changed")
	}

	e := next.Audit[len(next.Audit)-1]
	if want := "2 keys of slot/payments for node1, from the backup that node/node2 created at " + epoch.Add(-time.Hour).UTC().Format(time.RFC3339) +
		"; 1 key of them had been destroyed everywhere: key-1"; e.Detail != want {
		t.Errorf("the trail says %q, want %q", e.Detail, want)
	}
	if got := next.Packages["pkg-backup"].Backup; got == nil || got.ID != "b1" {
		t.Errorf("recorded as %+v", got)
	}
}
