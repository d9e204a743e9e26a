package slots

import (
	"testing"

	"github.com/keyferry/keyferry/cluster"
)

func TestUsualMode(t *testing.T) {
	seats := func(modes ...string) map[string]cluster.Seat {
		m := map[string]cluster.Seat{}
		for i, mode := range modes {
			m[string(rune('a'+i))] = cluster.Seat{Mode: mode}
		}
		return m
	}
	for _, c := range []struct {
		seats map[string]cluster.Seat
		taken bool
		want  string
	}{
		{nil, false, cluster.Generated}, {nil, true, cluster.Manual},
		{seats(cluster.Generated), false, cluster.Generated}, {seats(cluster.Generated), true, cluster.Manual},
		{seats(cluster.Generated, cluster.Manual), false, cluster.Manual}, {seats(cluster.Manual, cluster.Shared, cluster.Generated), false, cluster.Shared},
		{seats(cluster.Shared), true, cluster.Manual},
	} {
		if got := UsualMode(c.seats, c.taken); got != c.want {
			t.Errorf("%v, taken %v: %s, not %s", c.seats, c.taken, got, c.want)
		}
	}
}
