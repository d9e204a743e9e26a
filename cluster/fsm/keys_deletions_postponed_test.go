package fsm

import (
	"testing"
	"time"
)

// TestPostponedDeletion: after a missed confirmation only a person decides, about a key and about its certificates.
func TestPostponedDeletion(t *testing.T) {
	bare := testHeld("ksk")
	bare.Certificates = 0
	bare.Certs = ""
	bare.Stored = "01"
	bare.StoredSince = time.Time{}
	missed := step{"node2", daemon2, &FollowDeletion{Slot: "zones", Key: "ksk", Missed: "node1"}}

	followed := func(s *State) bool {
		_, ordered := s.Destruction("zones", "ksk")
		at, bared := s.Keys["zones"]["node1"].Bared["ksk"]
		return ordered || (bared && !at.After(clockOf(s)))
	}

	for name, deletion := range map[string]step{
		"key":          deletes("node1", "ksk"),
		"certificates": {"node1", daemon1, &ReportKeys{Slot: "zones", Put: []Held{bare}, Deleted: []string{"ksk"}, Complete: true}},
	} {
		t.Run(name, func(t *testing.T) {
			s := play(t, zones(t, "ksk", "zsk"), deletion)
			for _, early := range []step{missed, follows("node1", "ksk")} {
				_, err := try(t, s, early)
				wantCode(t, err, Conflict)
			}

			if s = later(t, s, 10); followed(s) || !followed(play(t, s, follows("node1", "ksk"))) {
				t.Fatal("the others must follow with the confirmation, and not before")
			}

			s = play(t, s, missed)
			if e := s.Audit[len(s.Audit)-1]; e.Act != actPostponed || followed(s) {
				t.Errorf("followed %v; the last entry is %+v", followed(s), e)
			}

			for _, late := range []step{missed, follows("node1", "ksk")} {
				_, err := try(t, s, late)
				wantCode(t, err, NotFound)
			}

			if !followed(play(t, s, step{"node2", anna, &ConfirmDeletions{Slot: "zones", Keys: []string{"ksk"}}})) {
				t.Error("a person cannot confirm it")
			}

			kept := play(t, s, step{"node2", anna, &KeepKeys{Slot: "zones", Keys: []string{"ksk"}}})
			if inv := kept.Keys["zones"]["node1"]; len(inv.Gone)+len(inv.Bared)+len(inv.Baring) > 0 || followed(kept) {
				t.Errorf("kept: %+v", inv)
			}
		})
	}
}

// TestBaredBefore: before protocol 4, deleted certificates are recorded as older programs record them.
func TestBaredBefore(t *testing.T) {
	var inv Inventory
	inv.markCertsDeleted("ksk", epoch, lastOf(certificateDeletionsUnconfirmed))
	if !inv.Bared["ksk"].Equal(epoch) || inv.Baring != nil {
		t.Errorf("%+v", inv)
	}
}

// keylessHistory has certificates without a key copied, and postpones deletions on node3.
func keylessHistory() []step {
	anchor := testDatum("1")
	anchor.Subject = "CN=Partner"
	report := step{"node2", daemon2, &ReportData{Slot: "tls", Certificates: true, Put: map[string]Datum{testInvite(1): anchor, testInvite(2): anchor}}}
	return []step{
		{"node3", daemon3, &ReportKeys{Slot: "zones", Remove: []string{"zsk-3"}, Deleted: []string{"zsk-3"}}},
		{"node1", anna, &SetSync{Slot: "tls", Sync: SyncPolicy{Mode: Automatic, Certificates: true, Seal: true, BackupFirst: true}}},
		report, report, // time passes
		{"node2", daemon2, &ReportData{Slot: "tls", Certificates: true, Remove: []string{testInvite(1)}, Problem: "it is full"}},
		{"node2", daemon2, &FollowDeletion{Slot: "zones", Key: "zsk-1", Missed: "node3"}},
		{"node2", daemon2, &FollowDeletion{Slot: "zones", Key: "zsk-3", Missed: "node3"}},
	}
}
