package slots

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/fsm"
)

func TestUsualMode(t *testing.T) {
	seats := func(modes ...string) map[string]fsm.Seat {
		m := map[string]fsm.Seat{}
		for i, mode := range modes {
			recorded, kept := clusterMode(mode)
			m[string(rune('a'+i))] = fsm.Seat{Mode: recorded, CodeFacts: fsm.CodeFacts{Kept: kept}}
		}
		return m
	}

	for _, c := range []struct {
		seats map[string]fsm.Seat
		taken bool
		want  string
	}{
		{nil, false, fsm.Generated}, {nil, true, fsm.Manual},
		{seats(fsm.Generated), false, fsm.Generated}, {seats(fsm.Generated), true, fsm.Manual},
		{seats(fsm.Generated, fsm.Manual), false, fsm.Manual}, {seats(fsm.Manual, fsm.Shared, fsm.Generated), false, fsm.Shared},
		{seats(fsm.Shared), true, fsm.Manual},
		{seats(Kept), false, Kept}, {seats(Kept, fsm.Generated), true, Kept}, {seats(Kept, fsm.Manual), false, fsm.Manual},
	} {
		if got := UsualMode(c.seats, c.taken); got != c.want {
			t.Errorf("%v, taken %v: %s, not %s", c.seats, c.taken, got, c.want)
		}
	}
}
