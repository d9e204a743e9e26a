package fsm

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

func TestSeatRemembersThatItCannotSeal(t *testing.T) {
	s := ruled(t)
	if unable := s.Slots["payments"].UnableToSeal(); len(unable) > 0 {
		t.Fatalf("before any report, %v cannot seal keys", unable)
	}

	known := &commands.ReportSeat{Slot: "payments", State: model.Down, NoSeal: true}
	unknown := &commands.ReportSeat{Slot: "payments", State: model.Broken} // as after a restart, before the module has answered
	s = play(t, s, step{"node1", daemon1, known}, step{"node1", daemon1, unknown})
	if unable := s.Slots["payments"].UnableToSeal(); !slices.Equal(unable, []string{"node1"}) {
		t.Errorf("%v cannot seal keys, want node1", unable)
	}
}
