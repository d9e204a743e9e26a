package coverage

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/acts"
)

// forecastState has three nodes and a slot of each kind on node1.
func forecastState() (*state.State, Surroundings) {
	s := &state.State{Nodes: map[string]model.Node{}, Slots: map[string]model.Slot{}, Apps: map[string]model.App{}}
	around := Surroundings{Seen: map[string]acts.Seen{}}
	for _, n := range []string{"node1", "node2", "node3"} {
		s.Nodes[n] = model.Node{Name: n, Protector: model.ByFile}
		around.Seen[n] = acts.Seen{Answers: true}
		around.Voters = append(around.Voters, n)
	}
	for label, seat := range map[string]model.Seat{"auto": {Mode: model.Generated}, "hand": {Mode: model.Manual}} {
		seat.Node, seat.Module, seat.State = "node1", "softhsm", model.Active
		s.Slots[label] = model.Slot{Label: label, Seats: map[string]model.Seat{"node1": seat}}
	}
	s.Apps["ca"] = model.App{Name: "ca", Slots: []string{"hand", "auto"}}
	s.Apps["va"] = model.App{Name: "va", Slots: []string{"auto"}, After: []string{"ca"}}
	s.Apps["web"] = model.App{Name: "web", Slots: []string{"auto"}, Nodes: []string{"node1"}}
	s.Apps["elsewhere"] = model.App{Name: "elsewhere", Slots: []string{"auto"}, Nodes: []string{"node2"}}
	return s, around
}

func TestForecast(t *testing.T) {
	seat := func(s *state.State, label string, change func(*model.Seat)) {
		v := s.Slots[label].Seats["node1"]
		change(&v)
		s.Slots[label].Seats["node1"] = v
	}
	for _, c := range []struct {
		name            string
		change          func(*state.State, *Surroundings)
		closed, stopped string
		says            []string // in the sentence, or in a reason
	}{
		{"as it is", func(*state.State, *Surroundings) {}, "hand", "ca va",
			[]string{"slot hand stays closed, and 2 applications stop (ca, va).", "has to enter it on node1", "after ca, which stops", "it is waiting for slot hand"}},
		{"all generated", func(s *state.State, _ *Surroundings) {
			seat(s, "hand", func(v *model.Seat) { v.Mode = model.Generated })
		}, "", "", []string{"all 2 slots are activated automatically: nobody is needed."}},
		{"refused", func(s *state.State, _ *Surroundings) {
			seat(s, "auto", func(v *model.Seat) { v.CodeRefused = true })
		}, "auto hand", "ca va web", []string{"2 of 2 slots stay closed (auto, hand)", "another program"}},
		{"broken", func(s *state.State, _ *Surroundings) {
			seat(s, "auto", func(v *model.Seat) { v.State, v.Reason = model.Broken, "no device" })
		}, "auto hand", "ca va web", []string{"does not work at the moment: no device"}},
		{"module down", func(_ *state.State, a *Surroundings) {
			a.Seen["node1"] = acts.Seen{Answers: true, Health: acts.Health{Modules: []string{"softhsm"}}}
		}, "auto hand", "ca va web", []string{"module softhsm is not running"}},
		{"in shares", func(s *state.State, _ *Surroundings) {
			seat(s, "auto", func(v *model.Seat) { v.Mode, v.Generation = model.Shared, 2 })
			slot := s.Slots["auto"]
			slot.Custody = []model.Split{{Generation: 2, Threshold: 2, Shares: []model.Share{{Account: "anna"}, {Account: "berta"}, {Account: "clara"}}}}
			s.Slots["auto"] = slot
		}, "auto hand", "ca va web", []string{"2 of its 3 custodians have to activate it together: anna (cannot take part), berta (cannot take part), clara",
			"cannot be activated again"}}, // none has an account
		{"passphrase", func(s *state.State, _ *Surroundings) {
			s.Nodes["node1"] = model.Node{Protector: model.ByPassphrase}
		}, "auto hand", "ca va web", []string{"stays sealed", "when the passphrase", "unseal"}},
		{"passphrase from a file", func(s *state.State, _ *Surroundings) {
			s.Nodes["node1"] = model.Node{Protector: model.ByCredential}
		}, "hand", "ca va", []string{"slot hand stays closed"}},
		{"silent", func(_ *state.State, a *Surroundings) { a.Seen["node1"] = acts.Seen{} }, "hand", "ca va", []string{"is offline"}},
		{"another voter is away", func(_ *state.State, a *Surroundings) {
			a.Seen["node2"] = acts.Seen{}
		}, "hand", "ca va", []string{"1 of 3 voting nodes answers. Nothing can be changed until 2 do"}},
		{"one of two", func(_ *state.State, a *Surroundings) {
			a.Voters = []string{"node1", "node2"}
		}, "hand", "ca va", []string{"1 of 2 voting nodes answers", "keyferry nodes vote node1 off"}},
		{"no slots", func(s *state.State, _ *Surroundings) { s.Slots, s.Apps = nil, nil }, "", "", []string{"it has no slot"}},
		{"one slot", func(s *state.State, _ *Surroundings) { delete(s.Slots, "hand"); s.Apps = nil }, "", "", []string{"its slot is activated automatically"}},
		{"a circle", func(s *state.State, _ *Surroundings) {
			a := s.Apps["ca"]
			a.After = []string{"va"}
			s.Apps["ca"] = a
		}, "hand", "ca va", nil},
	} {
		s, around := forecastState()
		c.change(s, &around)
		f := NewForecast(s, "node1", around)
		if got := strings.Join(f.Closed(), " "); got != c.closed {
			t.Errorf("%s: closed are %q, want %q", c.name, got, c.closed)
		}
		if got := strings.Join(f.Stopped(), " "); got != c.stopped {
			t.Errorf("%s: stopped are %q, want %q", c.name, got, c.stopped)
		}
		text := []string{f.Sentence, f.Waits, f.Doubt, f.Quorum}
		for _, slot := range f.Slots {
			text = append(text, slot.Why)
		}
		for _, app := range f.Apps {
			text = append(text, app.Why)
		}
		for _, want := range c.says {
			if !strings.Contains(strings.Join(text, "\n"), want) {
				t.Errorf("%s: %q is not said in\n%s", c.name, want, strings.Join(text, "\n"))
			}
		}
		if slices.ContainsFunc(f.Apps, func(a AppForecast) bool { return a.App == "elsewhere" }) {
			t.Errorf("%s: an application of another node is forecast", c.name)
		}
	}
}
