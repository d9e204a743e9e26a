package fsm

import (
	"slices"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// watches returns the command that brings a list which was signed in some hour.
func watches(hour int, entries ...model.WatchedEntry) *commands.WatchCRL {
	return &commands.WatchCRL{Slot: "payments", Issuer: model.CRLIssuer{Fingerprint: "root", Digest: "name", PublicKey: []byte{1}},
		List: model.WatchedList{ThisUpdate: epoch.Add(time.Duration(hour) * time.Hour), Entries: entries}}
}

// watchedAll sets all fields of a watched list.
func watchedAll(s *state.State) {
	s.Watched = map[string]model.WatchedCRL{model.WatchedName("payments", "root"): {Slot: "payments", Address: "http://pki.example.com/root.crl", Stopped: true,
		Issuer: model.CRLIssuer{Fingerprint: "root", Subject: "CN=Root", Digest: "name", KeyID: "id", PublicKey: []byte{1}},
		List: model.WatchedList{Number: "7", ThisUpdate: epoch, NextUpdate: epoch, Scope: "scope",
			Entries: []model.WatchedEntry{{Serial: "1f", Reason: 1, Time: epoch, Ours: true, Key: "key-1"}}}}}
}

func TestWatchedRevocationsStay(t *testing.T) {
	stolen := model.WatchedEntry{Serial: "1", Reason: 1, Ours: true, Key: "key-1"}
	held := model.WatchedEntry{Serial: "2", Reason: model.ReasonHold, Ours: true}
	other := model.WatchedEntry{Serial: "3"}
	s := play(t, listed(t), step{"node1", anna, watches(2, stolen, held, other)})
	wantReason(t, "an older list", s, step{"node1", anna, watches(1)}, "watched-older")

	report := step{"node1", daemon1, &commands.ReportCRL{Slot: "payments", Issuer: "root", List: watches(3).List}}
	s = play(t, s, report)
	if w, _ := s.WatchedCRL("payments", "root"); !slices.Equal(w.List.Entries, []model.WatchedEntry{stolen}) {
		t.Errorf("after a list without entries: %+v", w.List.Entries)
	}

	s = play(t, s, step{"node1", anna, &commands.UnwatchCRL{Slot: "payments", Issuer: "root"}})
	if kept, _ := s.WatchedCRL("payments", "root"); !slices.Equal(kept.List.Entries, []model.WatchedEntry{stolen}) || len(s.WatchedCRLs()) > 0 {
		t.Errorf("after the watch has ended: %+v", s.Watched)
	}
	wantReason(t, "a report after that", s, report, "crl-changed")
}
