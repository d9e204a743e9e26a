package fsm

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func testUse(id, client string) commands.UseItem {
	return commands.UseItem{ID: id, Use: &model.KeyUse{Time: epoch.Add(-time.Hour), Client: client, Slot: "payments", Key: "key-1", Label: "release at noon",
		Operation: model.Signatures, Mechanism: "ecdsa", Digest: "abcd", Result: strings.Repeat("5e", 32)}}
}

func usesOf(after string, items ...commands.UseItem) step {
	return step{"node1", daemon1, &commands.ReportUses{After: after, Items: items}}
}

// usesAll sets the fields for the record of uses.
func usesAll(s *state.State) {
	c := s.Clients["app"]
	c.Record = true
	s.Clients = cow.With(s.Clients, "app", c)
	s.Delivered = map[string]string{"node1": "use-1"}
}

func withRecordedClient(t *testing.T) *state.State {
	c := testClient("build")
	c.Record = true
	return play(t, new(state.State), append(founding(), step{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("100")}},
		step{"node1", anna, &commands.AddClient{Client: c}})...)
}

func TestUsesAreDeliveredOnce(t *testing.T) {
	s := withRecordedClient(t)
	before := len(s.Audit)
	counts := commands.UseItem{ID: "b", Counts: &commands.ReportSigned{Client: "build", Since: epoch,
		Keys: []model.SignedKey{{Key: "key-1", Label: "release", Count: 4}}}}
	first := usesOf("", testUse("a", "build"), counts)
	second := usesOf("b", commands.UseItem{ID: "c", Gap: epoch},
		commands.UseItem{ID: "d", Limit: &model.UseLimit{Client: "build", Until: epoch}}, testUse("e", "revoked"))
	for _, report := range []step{first, second} {
		s = play(t, s, report)
		for _, repeated := range []step{first, report} {
			if after, err := try(t, s, repeated); !isCode(err, model.Changed) || len(after.Audit) != len(s.Audit) {
				t.Fatalf("a repeated report: %v", err)
			}
		}
	}

	var acts []string
	for _, e := range s.Audit[before:] {
		acts = append(acts, e.Act)
	}
	if !slices.Equal(acts, []string{model.ActUse, model.ActCounts, model.ActCountGap, model.ActUseLimit, model.ActUse}) {
		t.Errorf("the entries are %v", acts)
	}
	if total := s.Clients["build"].Total(); total.Count != 5 {
		t.Errorf("the client has %d signatures", total.Count)
	}

	e := s.Audit[before]
	hash := strings.Repeat("5e", 32)
	if e.Detail != "signature at 2026-03-01T11:00:00Z with key release at noon by ecdsa; digest abcd; result SHA-256 "+hash ||
		e.Related != model.RelatedSignature+hash || e.Actor != (model.Actor{Kind: model.ByClient, Name: "build"}) || e.Slots != model.ListOf("payments") ||
		e.Keys != model.ListOf("key-1") {
		t.Errorf("%+v", e)
	}
	if !model.UseTime(e).Equal(epoch.Add(-time.Hour)) {
		t.Errorf("the key was used at %v", model.UseTime(e))
	}
}

func TestLargestReportOfUsesFits(t *testing.T) {
	key := model.SignedKey{Key: strings.Repeat("f", 128), Label: strings.Repeat("<", model.MaxKeyLabel), Count: 1 << 40}
	item := commands.UseItem{ID: model.NewID(),
		Counts: &commands.ReportSigned{Client: "build", Since: epoch, Keys: slices.Repeat([]model.SignedKey{key}, model.MaxSignedKeys)}}
	data, err := json.Marshal(commands.ReportUses{Items: slices.Repeat([]commands.UseItem{item}, model.MaxUseItems)})
	if err != nil || len(data) > model.MaxCommand*9/10 {
		t.Errorf("%d bytes, %v", len(data), err)
	}
}

func TestSwitchingRecordOffNeedsApproval(t *testing.T) {
	s := withRecordedClient(t)
	if records, _ := model.ClientRecords(s.Audit[len(s.Audit)-1]); !records {
		t.Errorf("the audit log says %q", s.Audit[len(s.Audit)-1].Detail)
	}

	s.Policies = cow.With(s.Policies, model.ActSigningAdd, model.Policy{Act: model.ActSigningAdd, Needs: 1, Role: model.SecurityOfficer})
	for _, was := range []bool{true, false} {
		c := s.Clients["build"]
		c.Record = was
		s.Clients = cow.With(s.Clients, c.Name, c)
		change := &commands.ChangeClient{Name: c.Name, Slot: c.Slot, Keys: c.Keys, Uses: c.Uses, Until: c.Until, PerMinute: c.PerMinute, Record: !was}
		if acts, _ := accessRules(s, change, model.Meta{Time: epoch, Node: "node1", Actor: anna}); slices.Contains(acts, model.ActSigningAdd) != was {
			t.Errorf("switching the record from %t needs the approvals for %v", was, acts)
		}
	}
}
