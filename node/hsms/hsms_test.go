package hsms

import (
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// TestList puts together the HSMs of four nodes: one that tells all, one with a token that was pulled out, one that is offline, and
// one whose program is older and tells nothing.
func TestList(t *testing.T) {
	seat := func(node, serial, mode string, state model.SeatState) model.Seat {
		return model.Seat{Node: node, Module: "hsm", Serial: serial, Mode: mode, State: state}
	}

	ca := map[string]model.Seat{"n1": seat("n1", "11", model.Generated, model.Active), "n2": seat("n2", "21", model.Generated, model.Broken),
		"n3": seat("n3", "31", model.Generated, model.Active), "n4": seat("n4", "41", model.Generated, model.Active)}
	tls := map[string]model.Seat{
		"n1": seat("n1", "12", model.Manual, model.Down),
		"n2": seat("n2", "22", model.Shared, model.Down),
		"n5": seat("n5", "51", model.Generated, model.Active),
	}
	s := &state.State{
		Nodes: map[string]model.Node{"n1": {}, "n2": {}, "n3": {}, "n4": {}, "n5": {}},
		Slots: map[string]model.Slot{"ca": {Seats: ca}, "tls": {Seats: tls}},
	}
	task := &Task{Label: "root", Key: "ab"}
	used := func(serial, slot string) Token {
		return Token{Serial: serial, Label: slot, Slot: slot, Connected: true, Task: map[bool]*Task{true: task}[slot == "ca"]}
	}

	told := time.Now().Add(-time.Hour)
	reports := map[string]Report{
		"n1": {
			Node: "n1",
			Time: told,
			HSMs: []HSM{
				{
					Module: "hsm",
					Model:  "M",
					Up:     true,
					Tokens: []Token{{Serial: "13", Connected: true}, used("11", "ca"), used("12", "tls"), {Serial: "10", Admin: true, Connected: true, Open: true}},
				},
				{Module: "other", Problem: "no such file"},
				{Module: "off", Disabled: true},
			},
		},
		"n2": {Node: "n2", Time: told, HSMs: []HSM{{Module: "hsm", Up: true, Tokens: []Token{used("22", "tls"), used("20", "ca")}}}}, // 20 was its token before
		"n3": {Node: "n3", Time: told, HSMs: []HSM{{Module: "hsm", Model: "M", Up: true, Tokens: []Token{used("31", "ca")}}}},
		"n5": {Node: "n5", Time: told, HSMs: []HSM{{Module: "hsm", Up: true, Tokens: []Token{{Serial: "51", Slot: "tls", Connected: true, Untested: true}}}}},
	}
	o := list(s, reports, func(node string) bool { return node != "n3" })
	if o.Slots != 7 || o.Connected != 5 || o.Open != 3 {
		t.Errorf("%d of %d connected, %d open", o.Connected, o.Slots, o.Open)
	}

	got := map[string]string{}
	do := func(n *Next) string {
		if n == nil {
			return ""
		}
		if n.Text == "" {
			t.Errorf("there are no words for %s", n.Do)
		}
		return n.Do
	}

	for _, h := range o.HSMs {
		got[h.Node+"/"+h.Module] = do(h.Next)
		for _, k := range h.Tokens {
			got[h.Node+"/"+k.Serial] = do(k.Next)
		}
		if h.Node == "n3" && (!h.Offline || !h.Told.Equal(told) || h.Model != "M") {
			t.Errorf("of a node that is offline: %+v", h)
		}
	}

	want := map[string]string{
		"n1/hsm": "", "n1/other": CheckModule, "n1/off": "", "n1/10": "", "n1/11": Certify, "n1/12": EnterCode, "n1/13": TakeToken,
		"n2/hsm": "", "n2/21": Insert, "n2/22": Custodians,
		"n3/hsm": StartNode, "n3/31": "", "n4/hsm": "", "n4/41": "", "n5/hsm": "", "n5/51": SelfTest,
	}

	for what, next := range want {
		if n, there := got[what]; !there || n != next {
			t.Errorf("%s needs %q, and not %q (%v)", what, n, next, there)
		}
	}

	if len(got) != len(want) {
		t.Errorf("listed: %v", got)
	}
	if len(reports["n2"].HSMs[0].Tokens) != 2 || reports["n1"].HSMs[0].Tokens[1].Open {
		t.Error("what the nodes told was changed")
	}
}

// A slot that is newer than the last report of its node is not shown as disconnected.
func TestSlotNewerThanReport(t *testing.T) {
	told := time.Now()
	reports := map[string]Report{"n1": {Node: "n1", Time: told, HSMs: []HSM{{Module: "hsm", Up: true}}}}
	for after, want := range map[time.Duration]int{time.Second: 1, -time.Second: 0} {
		seat := model.Seat{Node: "n1", Module: "hsm", Serial: "11", State: model.Active, Since: told.Add(after)}
		s := &state.State{Nodes: map[string]model.Node{"n1": {}}, Slots: map[string]model.Slot{"ca": {Seats: map[string]model.Seat{"n1": seat}}}}
		if o := list(s, reports, func(string) bool { return true }); o.Connected != want || o.Open != want {
			t.Errorf("opened %v after the report: %d connected, %d open, want %d", after, o.Connected, o.Open, want)
		}
		if !seatChanged(nil, s.Slots, "n1") || seatChanged(nil, s.Slots, "n2") || seatChanged(s.Slots, s.Slots, "n1") {
			t.Error("only the node with a new token is to be asked again")
		}
	}
}
