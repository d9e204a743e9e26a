package inventory

import (
	"testing"

	"github.com/keyferry/keyferry/hsm"
)

func TestOrderOfAMark(t *testing.T) {
	own := hsm.Key{ID: []byte("keyferry:transport/node1")}
	written := order{Count: 12, Revision: 3}
	for label, want := range map[string]order{
		written.newLabel(own):                            written,
		"keyferry:transport/node1":                       {},
		"keyferry:transport/node1 0123456789012345":      {},
		"keyferry:transport/node1 0123456789abcdef 12":   {},
		"keyferry:transport/node1 0123456789abcdef -1 3": {},
		"renamed by somebody":                            {},
	} {
		own.Label = label
		if got := orderOf(own); got != want {
			t.Errorf("%q has the order %+v, want %+v", label, got, want)
		}
	}
}

func TestLaterMark(t *testing.T) {
	last := order{Count: 5, Revision: 2}
	for name, c := range map[string]struct {
		shown    order
		reported uint64
		later    bool
	}{
		"for new keys":                {order{6, 2}, 2, true},
		"for a reported change":       {order{9, 4}, 4, true},
		"after an earlier snapshot":   {order{3, 4}, 4, true},
		"the last one":                {order{5, 2}, 2, false},
		"an earlier one":              {order{4, 2}, 2, false},
		"before the reported change":  {order{9, 3}, 4, false},
		"of a lost history, and low":  {order{9, 1}, 2, false},
		"of a lost history, and high": {order{9, 7}, 2, false},
	} {
		if c.shown.after(last, c.reported) != c.later {
			t.Errorf("a mark %s counts as later: %t", name, !c.later)
		}
	}
}
