package fsm

import (
	"fmt"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// What was removed is remembered with its value until something of that name is there again, and a token that takes the place
// of another begins without memories.
func TestReportData(t *testing.T) {
	name, other := testInvite(1), testInvite(2)
	s := travelState(t)
	report := func(c commands.ReportData) { c.Slot = "payments"; s = play(t, s, step{"node2", daemon2, &c}) }
	report(commands.ReportData{Put: map[string]model.Datum{name: testDatum("1"), other: testDatum("2")}, Problem: "it is full"})
	report(commands.ReportData{Remove: []string{name, testInvite(3)}})
	inv := s.Keys["payments"]["node2"]
	if len(inv.Data) != 1 || len(inv.DataGone) != 1 || inv.DataGone[name].Digest != testDatum("1").Digest ||
		inv.DataGone[name].At.IsZero() || inv.DataProblem != "" {
		t.Errorf("after a removal: %+v", inv)
	}
	report(commands.ReportData{Put: map[string]model.Datum{name: testDatum("3")}})
	if inv := s.Keys["payments"]["node2"]; len(inv.Data) != 2 || len(inv.DataGone) != 0 {
		t.Errorf("after it was written again: %+v", inv)
	}
	many := commands.ReportData{Slot: "payments", Put: map[string]model.Datum{}}
	for i := range model.MaxData - 1 {
		many.Put[fmt.Sprintf("%064x", 1000+i)] = testDatum("4")
	}
	_, err := try(t, s, step{"node2", daemon2, &many})
	wantCode(t, err, model.Full)
	_, err = try(t, s, step{"node2", daemon2, &commands.ReportData{Slot: "nix"}})
	wantCode(t, err, model.NotFound)
	s = play(t, s, step{"node2", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("999")}})
	if inv := s.Keys["payments"]["node2"]; len(inv.Data)+len(inv.DataGone) > 0 {
		t.Errorf("another token has %+v", inv)
	}
}

// The longest report that is valid fits in the log.
func TestLongestReportOfData(t *testing.T) {
	c := commands.ReportData{Slot: "payments", Put: map[string]model.Datum{}}
	for i := range model.MaxData {
		d := testDatum("1")
		for _, s := range []*string{&d.Application, &d.Label, &d.ObjectID} {
			*s = fmt.Sprintf("%0100d", 0)
			*s = "<" + (*s)[1:]
		}
		c.Put[fmt.Sprintf("%064x", i)] = d
	}
	if err := c.Validate(); err != nil {
		t.Fatal(err)
	}
	if _, err := commands.EncodeLogEntry(&c, model.Meta{}); err != nil {
		t.Error(err)
	}
}

// TestReportCertificates: certificates without a key have their own list.
func TestReportCertificates(t *testing.T) {
	anchor, left := testInvite(1), testInvite(2)
	put := &commands.ReportData{Slot: "zones", Certificates: true, Put: map[string]model.Datum{anchor: testDatum("1"), left: testDatum("")}}
	s := play(t, zones(t), step{"node2", daemon2, put})
	if inv := s.Keys["zones"]["node2"]; len(inv.Keyless.Held) != 2 || len(inv.Data) != 0 {
		t.Errorf("reported: %+v", inv)
	}
	s = play(t, s, step{"node2", daemon2, &commands.ReportData{Slot: "zones", Certificates: true, Remove: []string{anchor, left}}},
		step{"node2", daemon2, &commands.LeaveSlot{Slot: "zones", Serial: "200"}}, step{"node2", anna, &commands.PutSeat{Slot: "zones", Seat: testSeat("200")}})
	if gone := s.Keys["zones"]["node2"].Keyless.Gone; len(gone) != 1 || gone[anchor].At.IsZero() {
		t.Errorf("remembered as deleted after the token has come back: %+v", gone)
	}
	on := model.SyncPolicy{Mode: model.Automatic, Certificates: true}
	if on.Mode = model.OnApproval; model.CheckSync(on) == nil {
		t.Error("certificates would be copied without release")
	}
}
