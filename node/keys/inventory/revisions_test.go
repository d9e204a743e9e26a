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

func TestMarkReachedByAToken(t *testing.T) {
	own := hsm.Key{ID: []byte("keyferry:transport/node1")}
	token := &hsm.Token{}
	token.Serial = "1"
	label := func(count, revision uint64) string { return order{count, revision}.newLabel(own) }
	last := mark{Serial: "1", Text: label(5, 20), order: order{5, 20}}
	due := last
	due.Revision = 25

	const reported = 40
	for name, c := range map[string]struct {
		last    mark
		shown   string
		era     string
		reached bool
	}{
		"the last mark":               {last, last.Text, "", true},
		"a later one for new keys":    {last, label(6, 20), "restored", true},
		"a later one for a change":    {last, label(6, 30), "", true},
		"no mark so far":              {mark{}, string(own.ID), "", true},
		"maybe of a lost history":     {last, label(6, 30), "restored", false},
		"beyond the reported changes": {last, label(6, 50), "", false},
		"an earlier mark":             {last, label(4, 10), "", false},
		"an unknown mark":             {last, label(5, 20), "", false},
		"from before all marks":       {last, string(own.ID), "", false},
		"the record had a later one":  {due, last.Text, "", false},
	} {
		own.Label = c.shown
		if c.last.reachedBy(token, own, reported, c.era) != c.reached {
			t.Errorf("%s: the token has reached the record: %t", name, !c.reached)
		}
	}
}
