package fsm

import (
	"slices"
	"testing"
)

func TestSeatRemembersThatItCannotSeal(t *testing.T) {
	s := ruled(t)
	if unable := s.Slots["payments"].UnableToSeal(); len(unable) > 0 {
		t.Fatalf("before any report, %v cannot seal keys", unable)
	}

	known := &ReportSeat{Slot: "payments", State: Down, NoSeal: true}
	unknown := &ReportSeat{Slot: "payments", State: Broken} // as after a restart, before the module has answered
	s = play(t, s, step{"node1", daemon1, known}, step{"node1", daemon1, unknown})
	if unable := s.Slots["payments"].UnableToSeal(); !slices.Equal(unable, []string{"node1"}) {
		t.Errorf("%v cannot seal keys, want node1", unable)
	}
}
