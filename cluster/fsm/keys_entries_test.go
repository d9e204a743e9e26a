package fsm

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/reconcile"
	"github.com/keyferry/keyferry/cluster/state"
)

func TestEntriesGetTheIndexOfTheirReport(t *testing.T) {
	s := travelState(t)
	held := func(s *state.State) model.Held { return s.Keys["payments"]["node1"].List().Get("key-1") }
	rename := func(seen model.Held, label string) step {
		seen.Stored = label
		seen.Entry = reconcile.Entry{ID: reconcile.Name{Digest: "01"}, Label: reconcile.Name{Digest: label, Version: reconcile.Pending}}.Encode()
		return step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Put: []model.Held{seen}, Complete: true}}
	}

	before := held(s)
	s = play(t, s, rename(before, "aa"))
	first := held(s)
	if e := first.Entry.Decode(); e.Label.Version != reconcile.Version(s.Index) || e.ID.Version != 0 || !first.StoredSince.Equal(clockOf(s)) {
		t.Fatalf("at index %d the key is %+v", s.Index, first)
	}

	late := rename(before, "bb") // computed from a state without the first report
	if s = play(t, s, late); held(s) != first || s.Lists("node1", late.cmd.(*commands.ReportKeys)) {
		t.Errorf("an outdated report counts: %+v", held(s))
	}
	if s = play(t, s, rename(first, "bb")); held(s).Entry.Decode().Label.Version != reconcile.Version(s.Index) ||
		held(s).CertsSince.Sub(first.CertsSince) < time.Second {
		t.Errorf("a current report does not count: %+v", held(s))
	}
}
