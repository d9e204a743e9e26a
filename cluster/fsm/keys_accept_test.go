package fsm

import (
	"errors"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// TestAccept: a key that cannot travel is accepted once, and what was accepted ends with what it was about.
func TestAccept(t *testing.T) {
	held := func(fp, obstacle string) model.Held {
		h := testHeld(fp)
		h.Obstacle = obstacle
		h.Extractable = obstacle == ""
		return h
	}

	report := func(node string, keys ...model.Held) step {
		return step{node, model.Actor{Kind: model.ByNode, Name: node}, &commands.ReportKeys{Slot: "payments", Put: keys, Complete: true}}
	}

	accept := func(fp string) step {
		return step{"node1", anna, &commands.AcceptKey{Slot: "payments", Key: fp, Label: "ca-2026", Reason: "a key for tests"}}
	}

	s := play(t, new(state.State), append(append(founding(), admission("node2", 2)...), admission("node3", 3)...)...)
	s = play(t, s,
		step{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("100")}},
		step{"node2", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("200")}},
		step{"node3", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("100")}}, // the token of node1
		report("node1", held("stays", "not extractable"), held("travels", "")))

	for name, c := range map[string]struct {
		do   step
		want model.Code
	}{
		"a key that can travel":  {accept("travels"), model.Conflict},
		"no key":                 {accept("nothing"), model.NotFound},
		"another name":           {step{"node1", anna, &commands.AcceptKey{Slot: "payments", Key: "stays", Label: "ca-2025", Reason: "x"}}, model.Changed},
		"a node decides":         {step{"node1", daemon1, accept("stays").cmd}, model.Denied},
		"nothing to report":      {step{"node1", anna, &commands.ReportKeyAgain{Slot: "payments", Key: "stays"}}, model.NotFound},
		"a slot that is unknown": {step{"node1", anna, &commands.AcceptKey{Slot: "other", Key: "stays", Reason: "x"}}, model.NotFound},
	} {
		if _, err := try(t, s, c.do); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %s", name, err, c.want)
		}
	}

	s = play(t, s, accept("stays"))
	a, accepted := s.Acceptance("payments", "stays")
	if !accepted || a.By != anna.String() || a.Reason != "a key for tests" || a.Time.IsZero() || len(a.Nodes) != 1 {
		t.Fatalf("accepted: %v, %+v", accepted, a)
	}
	if _, err := try(t, s, accept("stays")); !errors.Is(err, model.Conflict) {
		t.Errorf("accepted twice: %v", err)
	}

	for name, c := range map[string]struct {
		do    step
		stays bool
	}{
		"another key comes":             {report("node2", held("other", "")), true},
		"its certificates change":       {report("node1", held("stays", "not extractable")), true},
		"a node sees the same token":    {report("node3", held("stays", "not extractable")), true},
		"it can travel":                 {report("node1", held("stays", "")), false},
		"it turns up on another token":  {report("node2", held("stays", "not extractable")), false},
		"another program deletes it":    {step{"node1", daemon1, &commands.ReportKeys{Slot: "payments", Remove: []string{"stays"}}}, false},
		"it is destroyed everywhere":    {step{"node1", anna, &commands.DestroyKey{Slot: "payments", Key: "stays", Label: "ca-2026"}}, false},
		"the token is another one":      {step{"node1", anna, &commands.PutSeat{Slot: "payments", Seat: testSeat("101")}}, false},
		"its node leaves the slot":      {step{"node1", anna, &commands.RemoveSeat{Slot: "payments", Node: "node1"}}, false},
		"another node leaves the slot":  {step{"node1", anna, &commands.RemoveSeat{Slot: "payments", Node: "node2"}}, true},
		"somebody has it reported anew": {step{"node1", anna, &commands.ReportKeyAgain{Slot: "payments", Key: "stays"}}, false},
	} {
		if _, still := playLosing(t, s, c.do).Acceptance("payments", "stays"); still != c.stays {
			t.Errorf("%s: still accepted: %v, want %v", name, still, c.stays)
		}
	}
}
