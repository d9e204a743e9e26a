package fsm

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// testPoint is a backup of node1 that is ahead of every state in the tests.
func testPoint() model.BackupPoint {
	return model.BackupPoint{ID: "later", File: "nas/later.tar", Node: "node1", Key: testNode("node1").Key, Created: epoch.AddDate(0, 0, 1),
		Seq: 1 << 20, Hash: strings.Repeat("1a", 32)}
}

func recheckAll(s *state.State) {
	s.Backup.Recheck = model.Recheck{Time: epoch, Items: recheckItems, Open: recheckItems, Dismissed: s.Backup.After.Dismissed}
	s.Backup.Earlier = []model.EarlierKey{{Opens: "opens", Code: "code", Need: 1, Cards: s.Backup.Cards.Known}}
	s.Backup.Rollback = model.Rollback{Time: epoch, Later: testPoint()}
	s.Backup.Rollback.Later.Generation = "g"
	s.Backup.Lost = []model.LostHistory{{Cause: model.LostInRejoin, Time: epoch, Node: "node2", After: 1, Since: epoch}}
	for name, a := range s.Accepted {
		a.Backup = model.BackupNone
		s.Accepted[name] = a
	}
}

// drills records a drill with the current secrets.
func drills(s *state.State, keys int) step {
	d := testDrill("drill")
	d.Proved = keys
	d.Opens = model.BackupOpens(s.Backup.Code.Digest(), s.Backup.KeyLock())
	return step{"node1", daemon1, &commands.RecordDrill{Drill: d}}
}

func confirms(item string) step {
	return step{"node1", anna, &commands.DismissItem{Item: item, Reason: "checked"}}
}

func reportsBackupOf(fp string) step {
	id := model.MarkID(fp)
	return step{"node1", daemon1, &commands.ReportBackedUp{Slot: "payments", Files: []model.StoredBackup{{Target: "nas", File: "a.tar", ID: "a", Created: epoch,
		Opens: strings.Repeat("c0", 32), Keys: append(id[:], 0, 0, 0, 0)}}}}
}

func TestRecheck(t *testing.T) {
	force := func(generation string) step { return step{"node1", anna, &commands.ForceRule{Generation: generation}} }
	s := withAllCredentials(t)
	s = play(t, s, reportsBackupOf("key-1"), drills(s, 1), force("second"))
	newCards := &commands.ProtectBackups{Need: 1, Cards: [][]byte{testCard(1)}, Lock: []byte("new"), Replaces: s.Backup.Cards.Digest()}
	for name, c := range map[string]struct {
		steps []step
		open  string
	}{
		"an earlier drill":          {nil, "code cards people"},
		"a drill with another code": {[]step{drills(new(state.State), 1)}, "code cards people"},
		"a drill without keys":      {[]step{drills(s, 0)}, "cards people"},
		"a drill":                   {[]step{drills(s, 1)}, "people"},
		"new cards":                 {[]step{{"node1", anna, newCards}}, "code people"},
		"all is checked":            {[]step{{"node1", anna, testRecoveryCode("one", "")}, confirms(model.ItemCards), confirms(model.ItemPeople)}, ""},
		"forced again":              {[]step{drills(s, 1), confirms(model.ItemPeople), force("third")}, "code cards people"},
	} {
		s := playApproved(t, s, c.steps...)
		if got := strings.Join(s.Backup.Recheck.Open, " "); got != c.open {
			t.Errorf("%s: open are %q, want %q", name, got, c.open)
		}
		if counts := s.UsableBackups("payments") != nil; counts != (c.open == "" || c.open == "people") {
			t.Errorf("%s: backups count: %t", name, counts)
		}
	}

	wantReason(t, "dismissing the code", s, confirms(model.ItemCode), "code-needs-proof")
	wantReason(t, "without a rollback", s, confirms(model.ItemChanges), "item-not-open")

	restored := restoreOn(t, s, "node9", "anna", "vera")
	if open := restored.Backup.Recheck.Open; !slices.Equal(open, []string{model.ItemCards}) {
		t.Errorf("open after a restore: %v", open)
	}
	if forced := play(t, restored, step{"node9", anna, &commands.ForceRule{Generation: "last"}}); !forced.Unfinished() ||
		!forced.Backup.Recheck.Asks(model.ItemCode) {
		t.Error("a forced recovery during a restore does not leave both checklists open")
	}
}

func TestRollbackIsRevealed(t *testing.T) {
	base := listed(t)
	last := base.Audit[len(base.Audit)-1]
	reports := func(p model.BackupPoint) step { return step{"node1", daemon1, &commands.ReportRollback{Later: p}} }
	forced := play(t, base, step{"node1", anna, &commands.ForceRule{Generation: "g"}})
	found := play(t, base, reports(testPoint()))
	decided := play(t, found, confirms(model.ItemChanges), step{"node1", anna, &commands.ConfirmCRL{Of: testList, Generation: found.Era()}})
	if !found.Unconfirmed(found.CRLs["key-1"]) || decided.Unconfirmed(decided.CRLs["key-1"]) || decided.CRLs["key-1"].NextNumber().Int64() < epoch.Unix() {
		t.Errorf("the list before and after the decision: %+v, %+v", found.CRLs, decided.CRLs)
	}

	wantReason(t, "a confirmation from before", found, step{"node1", anna, &commands.ConfirmCRL{Of: testList, Generation: base.Era()}}, "crl-changed")
	for name, c := range map[string]struct {
		s      *state.State
		change func(*model.BackupPoint)
		want   bool
	}{
		"ahead":                       {base, func(*model.BackupPoint) {}, true},
		"overtaken since":             {base, func(p *model.BackupPoint) { p.Seq = last.Seq - 1 }, true},
		"a forgotten forced recovery": {base, func(p *model.BackupPoint) { p.Generation = "g" }, true},
		"the reporter was behind": {base, func(p *model.BackupPoint) {
			p.Seq = last.Seq
			p.Hash = last.Hash
		}, false},
		"another signer":        {base, func(p *model.BackupPoint) { p.Key = testNode("node7").Key }, false},
		"no member":             {base, func(p *model.BackupPoint) { p.Node = "node7" }, false},
		"an earlier generation": {forced, func(*model.BackupPoint) {}, false},
		"an abandoned restore": {forced, func(p *model.BackupPoint) {
			p.Generation = "h"
			p.Created = forced.Forced[0].Time
		}, false},
		"another file of the same one": {decided, func(p *model.BackupPoint) { p.Hash = last.Hash }, false},
		"a second rollback": {decided, func(p *model.BackupPoint) {
			p.Created = p.Created.Add(time.Hour)
			p.Hash = last.Hash
		}, true},
	} {
		p := testPoint()
		p.ID = "other"
		c.change(&p)
		if s := play(t, c.s, reports(p)); s.Backup.Recheck.Asks(model.ItemChanges) != c.want || (s.Era() != c.s.Era()) != c.want {
			t.Errorf("%s: %+v", name, s.Backup.Recheck)
		}
	}
}

func TestAcceptAgain(t *testing.T) {
	held := testHeld("stays")
	held.Obstacle = "not-extractable"
	accepts := func(b model.BackupState) step {
		return step{"node1", anna, &commands.AcceptKey{Slot: "payments", Key: "stays", Label: held.Label, Reason: "sealed", Backup: b}}
	}

	base := play(t, clientsBase(t), step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: []model.Held{held}}}, reportsBackupOf("stays"))
	for _, first := range []model.BackupState{model.BackupOutdated, ""} { // the second is by an earlier version
		s := play(t, base, accepts(first), step{"node1", daemon1, &commands.ReportBackedUp{Slot: "payments"}})
		if a, _ := s.Acceptance("payments", "stays"); !a.Covers(model.BackupOutdated) || a.Covers(model.BackupOutdatedLocal) || a.Covers(model.BackupNone) {
			t.Errorf("accepted as %q: %+v", first, a)
		}
		wantReason(t, "the same again", s, accepts(model.BackupOutdated), "accepted-already")
		if a, _ := play(t, s, accepts(model.BackupNone)).Acceptance("payments", "stays"); !a.Covers(model.BackupNone) {
			t.Errorf("accepted again: %+v", a)
		}
	}
}
