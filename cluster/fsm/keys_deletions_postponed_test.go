package fsm

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// TestPostponedDeletion: after a missed confirmation only a person decides, about a key and about its certificates.
func TestPostponedDeletion(t *testing.T) {
	bare := testHeld("ksk")
	bare.Certificates = 0
	bare.Certs = ""
	bare.Stored = "01"
	bare.StoredSince = time.Time{}
	missed := step{"node2", daemon2, &commands.FollowDeletion{Slot: "zones", Key: "ksk", Missed: "node1"}}

	followed := func(s *state.State) bool {
		_, ordered := s.Destruction("zones", "ksk")
		at, bared := s.Keys["zones"]["node1"].CertificatesDeleted["ksk"]
		return ordered || (bared && !at.After(clockOf(s)))
	}

	for name, deletion := range map[string]step{
		"key":          deletes("node1", "ksk"),
		"certificates": {"node1", daemon1, &commands.ReportKeys{Slot: "zones", Put: []model.Held{bare}, Deleted: []string{"ksk"}, Complete: true}},
	} {
		t.Run(name, func(t *testing.T) {
			s := play(t, zones(t, "ksk", "zsk"), deletion)
			for _, early := range []step{missed, follows("node1", "ksk")} {
				_, err := try(t, s, early)
				wantCode(t, err, model.Conflict)
			}

			if s = later(t, s, 10); followed(s) || !followed(play(t, s, follows("node1", "ksk"))) {
				t.Fatal("the others must follow with the confirmation, and not before")
			}

			s = play(t, s, missed)
			if e := s.Audit[len(s.Audit)-1]; e.Act != model.ActPostponed || followed(s) {
				t.Errorf("followed %v; the last entry is %+v", followed(s), e)
			}

			for _, late := range []step{missed, follows("node1", "ksk")} {
				_, err := try(t, s, late)
				wantCode(t, err, model.NotFound)
			}

			if !followed(play(t, s, step{"node2", anna, &commands.ConfirmDeletions{Slot: "zones", Keys: []string{"ksk"}}})) {
				t.Error("a person cannot confirm it")
			}

			kept := play(t, s, step{"node2", anna, &commands.KeepKeys{Slot: "zones", Keys: []string{"ksk"}}})
			if inv := kept.Keys["zones"]["node1"]; len(inv.Gone)+len(inv.CertificatesDeleted)+len(inv.PendingCertificateDeletions) > 0 || followed(kept) {
				t.Errorf("kept: %+v", inv)
			}
		})
	}
}

// TestBaredBefore: before protocol 4, deleted certificates are recorded as older programs record them.
func TestBaredBefore(t *testing.T) {
	var inv model.Inventory
	inv.MarkCertsDeleted("ksk", epoch, lastOf(earlier.CertificateDeletionsUnconfirmed))
	if !inv.CertificatesDeleted["ksk"].Equal(epoch) || inv.PendingCertificateDeletions != nil {
		t.Errorf("%+v", inv)
	}
}

// keylessHistory has certificates without a key copied, and postpones deletions on node3.
func keylessHistory() []step {
	anchor := testDatum("1")
	anchor.Subject = "CN=Partner"
	report := step{"node2", daemon2, &commands.ReportData{Slot: "tls", Certificates: true,
		Put: map[string]model.Datum{testInvite(1): anchor, testInvite(2): anchor}}}
	return []step{
		{"node3", daemon3, &commands.ReportKeys{Slot: "zones", Remove: []string{"zsk-3"}, Deleted: []string{"zsk-3"}}},
		{"node1", anna, &commands.SetSync{Slot: "tls", Sync: model.SyncPolicy{Mode: model.Automatic, Certificates: true, Seal: true, BackupFirst: true}}},
		report, report, // time passes
		{"node2", daemon2, &commands.ReportData{Slot: "tls", Certificates: true, Remove: []string{testInvite(1)}, Problem: "it is full"}},
		{"node2", daemon2, &commands.FollowDeletion{Slot: "zones", Key: "zsk-1", Missed: "node3"}},
		{"node2", daemon2, &commands.FollowDeletion{Slot: "zones", Key: "zsk-3", Missed: "node3"}},
	}
}
