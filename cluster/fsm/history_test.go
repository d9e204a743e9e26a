package fsm

import (
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/histories"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

var (
	forcesRecovery = step{"node1", anna, &commands.ForceRule{Generation: "second"}}
	findsRollback  = step{"node1", daemon1, &commands.ReportRollback{Later: testPoint()}}
)

func causesOf(s *state.State) (causes []model.Cause) {
	for _, lost := range histories.Of(s) {
		causes = append(causes, lost.Cause)
	}
	return causes
}

func TestLostHistoryIsOneEvent(t *testing.T) {
	last := state.LastAuditSeq(exportBase(t))
	returns := step{"node2", daemon2, &commands.ReportReturn{After: 3, Since: epoch, Until: epoch}}
	for _, c := range []struct {
		s       *state.State
		cause   model.Cause
		after   uint64
		recheck bool
	}{
		{restoreOn(t, exportBase(t), "node9", "anna"), model.LostInRestore, last, false},
		{play(t, exportBase(t), forcesRecovery), model.LostInRecovery, last, true},
		{play(t, exportBase(t), findsRollback), model.LostInRollback, 0, true},
		{play(t, exportBase(t), returns), model.LostInRejoin, 3, true},
	} {
		if events := c.s.Backup.Lost; len(events) != 1 || events[0].Cause != c.cause || events[0].After != c.after {
			t.Errorf("%s: the events are %+v", c.cause, events)
		}
		if got := c.s.Backup.Recheck.Asks(model.ItemPeople); got != c.recheck {
			t.Errorf("%s: the accounts are to be checked: %t", c.cause, got)
		}

		shows := func(e model.Entry) bool {
			cause, lost := histories.CauseIn(e)
			return lost && cause == c.cause
		}
		if !slices.ContainsFunc(c.s.Audit, shows) {
			t.Errorf("%s: no audit entry shows it", c.cause)
		}
	}
}

func TestNodesOfOneSideReportOneEvent(t *testing.T) {
	report := &commands.ReportReturn{After: 3, Until: epoch}
	s := play(t, exportBase(t), step{"node1", daemon1, report}, confirms(model.ItemPeople), step{"node2", daemon2, report})
	if len(histories.Of(s)) != 1 || s.Backup.Recheck.Asks(model.ItemPeople) {
		t.Errorf("after the second node: %+v, %+v", histories.Of(s), s.Backup.Recheck)
	}

	s = play(t, s, step{"node2", daemon2, &commands.ReportReturn{After: 3, Until: epoch.AddDate(0, 0, 1)}})
	if len(histories.Of(s)) != 2 || !s.Backup.Recheck.Asks(model.ItemPeople) {
		t.Errorf("after a later split at the same entry: %+v, %+v", histories.Of(s), s.Backup.Recheck)
	}
}

func TestEventsOfEarlierReleasesStay(t *testing.T) {
	old := play(t, speaking(exportBase(t), model.MinProtocol), findsRollback)
	if got := causesOf(old); len(old.Backup.Lost) > 0 || !slices.Equal(got, []model.Cause{model.LostInRollback}) {
		t.Errorf("before the upgrade: %q, recorded as %+v", got, old.Backup.Lost)
	}

	s := play(t, speaking(old, model.Protocol), forcesRecovery)
	if got := causesOf(s); !slices.Equal(got, []model.Cause{model.LostInRollback, model.LostInRecovery}) {
		t.Errorf("after the upgrade: %q", got)
	}
}

func TestRecordsOfExportsOnlyGrow(t *testing.T) {
	adopts := func(result string) step {
		record := state.ExportedKeys(play(t, exportBase(t), opensRoot, exportsRoot), "root")[0]
		record.Result = result
		record.Time = epoch.Add(time.Minute)
		return step{"node2", daemon2, &commands.AdoptExported{Slot: "ca", Exported: []model.Exported{record}}}
	}

	base := exportBase(t)
	entries := len(base.Audit)
	s := play(t, base, adopts(model.ExportUnknown), adopts(model.Done), adopts(model.Done), adopts(model.Started))
	if got := resultOfExport(t, s); got != model.Done {
		t.Errorf("the export is %q", got)
	}
	if got := len(s.Audit) - entries; got != 2 {
		t.Errorf("%d audit entries, want one for each report that has added something", got)
	}
}
