package fsm

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"
)

func testUse(id, client string) UseItem {
	return UseItem{ID: id, Use: &KeyUse{Time: epoch.Add(-time.Hour), Client: client, Slot: "payments", Key: "key-1", Label: "release at noon",
		Operation: Signatures, Mechanism: "ecdsa", Digest: "abcd", Result: strings.Repeat("5e", 32)}}
}

func usesOf(after string, items ...UseItem) step {
	return step{"node1", daemon1, &ReportUses{After: after, Items: items}}
}

// usesAll sets the fields for the record of uses.
func usesAll(s *State) {
	c := s.SigningClients["app"]
	c.Record = true
	s.SigningClients = with(s.SigningClients, "app", c)
	s.Delivered = map[string]string{"node1": "use-1"}
}

func withRecordedClient(t *testing.T) *State {
	c := testClient("build")
	c.Record = true
	return play(t, new(State), append(founding(), step{"node1", anna, &PutSeat{Slot: "payments", Seat: testSeat("100")}},
		step{"node1", anna, &AddSigningClient{Client: c}})...)
}

func TestUsesAreDeliveredOnce(t *testing.T) {
	s := withRecordedClient(t)
	before := len(s.Audit)
	counts := UseItem{ID: "b", Counts: &ReportSigned{Client: "build", Since: epoch, Keys: []SignedKey{{"key-1", "release", 4}}}}
	first := usesOf("", testUse("a", "build"), counts)
	second := usesOf("b", UseItem{ID: "c", Gap: epoch}, UseItem{ID: "d", Limit: &UseLimit{"build", epoch}}, testUse("e", "revoked"))
	for _, report := range []step{first, second} {
		s = play(t, s, report)
		for _, repeated := range []step{first, report} {
			if after, err := try(t, s, repeated); !isCode(err, Changed) || len(after.Audit) != len(s.Audit) {
				t.Fatalf("a repeated report: %v", err)
			}
		}
	}

	var acts []string
	for _, e := range s.Audit[before:] {
		acts = append(acts, e.Act)
	}
	if !slices.Equal(acts, []string{ActUse, ActCounts, ActCountGap, ActUseLimit, ActUse}) {
		t.Errorf("the entries are %v", acts)
	}
	if total := s.SigningClients["build"].Total(); total.Count != 5 {
		t.Errorf("the client has %d signatures", total.Count)
	}

	e := s.Audit[before]
	hash := strings.Repeat("5e", 32)
	if e.Detail != "signature at 2026-03-01T11:00:00Z with key release at noon by ecdsa; digest abcd; result SHA-256 "+hash ||
		e.Related != RelatedSignature+hash || e.Actor != (Actor{Kind: ByClient, Name: "build"}) || e.Slots != ListOf("payments") || e.Keys != ListOf("key-1") {
		t.Errorf("%+v", e)
	}
	if !UseTime(e).Equal(epoch.Add(-time.Hour)) {
		t.Errorf("the key was used at %v", UseTime(e))
	}
}

func TestLargestReportOfUsesFits(t *testing.T) {
	key := SignedKey{strings.Repeat("f", 128), strings.Repeat("<", maxKeyLabel), 1 << 40}
	item := UseItem{ID: NewID(), Counts: &ReportSigned{Client: "build", Since: epoch, Keys: slices.Repeat([]SignedKey{key}, MaxSignedKeys)}}
	data, err := json.Marshal(ReportUses{Items: slices.Repeat([]UseItem{item}, MaxUseItems)})
	if err != nil || len(data) > MaxCommand*9/10 {
		t.Errorf("%d bytes, %v", len(data), err)
	}
}

func TestSwitchingRecordOffNeedsApproval(t *testing.T) {
	s := withRecordedClient(t)
	if records, _ := ClientRecords(s.Audit[len(s.Audit)-1]); !records {
		t.Errorf("the audit log says %q", s.Audit[len(s.Audit)-1].Detail)
	}

	s.Policies = with(s.Policies, signingAdd, Policy{Act: signingAdd, Needs: 1, Role: SecurityOfficer})
	for _, was := range []bool{true, false} {
		c := s.SigningClients["build"]
		c.Record = was
		s.SigningClients = with(s.SigningClients, c.Name, c)
		change := &ChangeSigningClient{Name: c.Name, Slot: c.Slot, Keys: c.Keys, Uses: c.Uses, Until: c.Until, PerMinute: c.PerMinute, Record: !was}
		if acts, _ := s.accessRules(change, Meta{Time: epoch, Node: "node1", Actor: anna}); slices.Contains(acts, signingAdd) != was {
			t.Errorf("switching the record from %t needs the approvals for %v", was, acts)
		}
	}
}
