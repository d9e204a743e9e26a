package fsm

import (
	"fmt"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// Keys go to tokens of the same security level or a higher one, no matter who sends them, and how.
func TestLevels(t *testing.T) {
	base := guardedSlot(t, model.Generated)
	base = play(t, base, step{"node3", anna, &commands.PutSeat{Slot: "rootca", Seat: testSeat("300")}})
	set := func(s *state.State, node, serial string, level int) *state.State {
		return play(t, s, step{"node1", anna, &commands.SetLevel{Slot: "rootca", Node: node, Serial: serial, Level: level}})
	}

	restored := rootPackage(false)
	restored.Receivers = []string{"node3"}
	restored.Backup = &model.FromBackup{ID: "backup-1", Node: "node1", Made: epoch}

	kept := restored
	kept.Backup = &model.FromBackup{ID: "backup-1", Node: "node9", Made: epoch, Level: 3}
	for from := range 4 {
		for to := range 4 {
			s := set(set(base, "node1", "100", from), "node3", "300", to)
			refused := from > 1 && to < from
			if s.Slots["rootca"].Lowers("node1", "node3") != refused {
				t.Errorf("from level %d to %d: allowed %v", from, to, refused)
			}

			for name, c := range map[string]struct {
				step
				refused bool
			}{
				"automatically":                    {step{"node1", daemon1, &commands.RecordPackage{Package: rootPackage(true)}}, refused},
				"by hand":                          {step{"node1", anna, &commands.RecordPackage{Package: rootPackage(false)}}, refused},
				"from a backup":                    {step{"node3", anna, &commands.RecordPackage{Package: restored}}, refused},
				"from a backup that has its level": {step{"node3", anna, &commands.RecordPackage{Package: kept}}, to < 3},
			} {
				next, err := try(t, s, c.step)
				if isCode(err, model.Conflict) != c.refused {
					t.Errorf("%s from level %d to %d: %v", name, from, to, err)
				}
				if c.refused {
					continue
				}

				for now := range 4 { // the level of the receiver is changed while the package is on its way, and then that of the source
					lowered := set(next, "node3", "300", now)
					s := set(lowered, "node1", "100", 1)
					if c.cmd.(*commands.RecordPackage).Package.Backup == nil {
						lowered = s
					}
					high := next.Packages["pkg-root"].Level
					if err := lowered.CheckLevel("rootca", "pkg-root", "node1", "node3"); (err != nil) != (high > 1 && now < high) {
						t.Errorf("%s at level %d, and the token has level %d now: %v", name, high, now, err)
					}
				}
			}
		}
	}
}

// A level is a token's: of another one in its place nothing is known. That of software cannot be chosen, and stays when the node tells
// nothing of it.
func TestLevelIsOfToken(t *testing.T) {
	s := play(t, guardedSlot(t, model.Generated), step{"node1", anna, &commands.SetLevel{Slot: "rootca", Node: "node1", Serial: "100", Level: 3}})
	level := func(want int) {
		t.Helper()
		if got := s.Slots["rootca"].Seats["node1"].Level; got != want {
			t.Errorf("level %d, want %d", got, want)
		}
	}

	claims := testSeat("100")
	claims.Level = 2
	s = play(t, s, step{"node1", daemon1, &commands.PutSeat{Slot: "rootca", Seat: claims}})
	level(3)
	_, err := try(t, s, step{"node1", anna, &commands.SetLevel{Slot: "rootca", Node: "node1", Serial: "101", Level: 1}})
	wantCode(t, err, model.Conflict)
	_, err = try(t, s, step{"node1", as("carl"), &commands.SetLevel{Slot: "rootca", Node: "node1", Serial: "100", Level: 1}})
	wantCode(t, err, model.Denied)
	s = play(t, s, step{"node1", daemon1, &commands.PutSeat{Slot: "rootca", Seat: testSeat("101")}})
	level(0)
	s = play(t, s, step{"node1", daemon1, &commands.ReportSeat{Slot: "rootca", State: model.Active, Software: true}},
		step{"node1", daemon1, &commands.ReportSeat{Slot: "rootca", State: model.Down}})
	level(1)
	for _, n := range []int{2, 3} {
		_, err := try(t, s, step{"node1", anna, &commands.SetLevel{Slot: "rootca", Node: "node1", Serial: "101", Level: n}})
		wantCode(t, err, model.Conflict)
	}
}

// Certificates are for everybody who has the key.
func TestLevelLetsCertificatesPass(t *testing.T) {
	s := play(t, guardedSlot(t, model.Generated), step{"node3", anna, &commands.PutSeat{Slot: "rootca", Seat: testSeat("300")}},
		step{"node1", anna, &commands.SetLevel{Slot: "rootca", Node: "node1", Serial: "100", Level: 3}},
		step{"node3", model.Actor{Kind: model.ByNode, Name: "node3"}, &commands.ReportKeys{Slot: "rootca", Put: []model.Held{testHeld("key-1")}, Complete: true}})
	s = play(t, s, step{"node1", anna, &commands.RecordPackage{Package: rootPackage(false)}})
	if why := s.Slots["rootca"].TooLow("node1", "node3"); why != fmt.Sprintf(model.Refusals["level-missing"].Text, "rootca", "node1", "3", "node3") {
		t.Error(why)
	}
}
