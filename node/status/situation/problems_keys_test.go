package situation

import (
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// TestGapThatNoCopyCloses: such a gap is not urgent and promises no copy, but hides no other gap.
func TestGapThatNoCopyCloses(t *testing.T) {
	var seat model.Seat
	seat.Receiver = "statement"
	var v Situation
	v.State = &state.State{
		Nodes: map[string]model.Node{"soft": {Protocol: model.Protocol}},
		Slots: map[string]model.Slot{"ca": {Seats: map[string]model.Seat{"soft": seat}, Sync: model.SyncPolicy{Mode: model.Automatic}}},
	}

	for _, c := range []struct{ typ, severity string }{{pubkey.MLDSA65, Warn}, {"EC P-256", Bad}} {
		v.Coverage = append(v.Coverage, coverage.KeyCoverage{
			Slot:  "ca",
			Key:   coverage.KeyName{Type: c.typ},
			Nodes: map[string]coverage.Presence{"soft": coverage.Missing},
		})
		v.Summary = coverage.Summarize(v.Coverage)
		p := v.missingKeyProblems()[0]
		if p.Severity != c.severity || !strings.Contains(p.Remedy, "not copied to soft") || strings.Contains(p.Remedy, "automatically") != (c.severity == Bad) {
			t.Errorf("with %s: %+v", c.typ, p)
		}
	}
}

// An object that the module does not describe may be a key without a backup.
func TestUnsupportedObjects(t *testing.T) {
	v := Situation{Node: "node1", Slots: []slots.View{{Label: "ca", Unsupported: 2}, {Label: "plain"}, {Label: "yubihsm", Unsupported: 1, OwnKeys: true}}}
	list := v.inventoryProblems()
	if len(list) != 1 || list[0].Severity != Warn || !strings.Contains(list[0].Text, "2 objects") {
		t.Errorf("%+v", list)
	}
}

func TestUnfinishedSelfTest(t *testing.T) {
	var seat model.Seat
	seat.Sends = coverage.Untested
	v := Situation{Node: "node1", Slots: []slots.View{{Label: "ca"}, {Label: "known"}}, Unfinished: map[string]string{"ca": "it is full", "known": "it is full"},
		State: &state.State{Slots: map[string]model.Slot{"ca": {Seats: map[string]model.Seat{"node1": seat}}}}}
	if list := v.selfTestProblems(); len(list) != 1 || list[0].Subject != "ca" || !strings.Contains(list[0].Remedy, "is full") {
		t.Errorf("%+v", list)
	}
}

func TestFailingOrders(t *testing.T) {
	v := Situation{Node: "node1", State: new(state.State), Slots: []slots.View{{Label: "ca"}, {Label: "web"}},
		FailingOrders: map[string]string{"ca": "it cannot copy", "hidden": "it cannot copy"}}
	if list := v.orderProblems(); len(list) != 1 || list[0].Severity != Warn || !strings.Contains(list[0].Remedy, "cannot copy") {
		t.Errorf("%+v", list)
	}
}
