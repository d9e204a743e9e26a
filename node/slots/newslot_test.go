package slots

import (
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

func TestUsualMode(t *testing.T) {
	seats := func(modes ...string) map[string]model.Seat {
		m := map[string]model.Seat{}
		for i, mode := range modes {
			recorded, kept := clusterMode(mode)
			m[string(rune('a'+i))] = model.Seat{Mode: recorded, CodeFacts: model.CodeFacts{Kept: kept}}
		}
		return m
	}

	for _, c := range []struct {
		seats map[string]model.Seat
		taken bool
		want  string
	}{
		{nil, false, model.Generated}, {nil, true, model.Manual},
		{seats(model.Generated), false, model.Generated}, {seats(model.Generated), true, model.Manual},
		{seats(model.Generated, model.Manual), false, model.Manual}, {seats(model.Manual, model.Shared, model.Generated), false, model.Shared},
		{seats(model.Shared), true, model.Manual},
		{seats(Kept), false, Kept}, {seats(Kept, model.Generated), true, Kept}, {seats(Kept, model.Manual), false, model.Manual},
	} {
		if got := UsualMode(c.seats, c.taken); got != c.want {
			t.Errorf("%v, taken %v: %s, not %s", c.seats, c.taken, got, c.want)
		}
	}
}
