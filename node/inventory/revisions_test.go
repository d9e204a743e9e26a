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
	for shown, want := range map[order]bool{
		{Count: 6, Revision: 2}: true,
		{Count: 9, Revision: 4}: true,
		{Count: 5, Revision: 2}: false,
		{Count: 4, Revision: 2}: false,
		{Count: 9, Revision: 1}: false,
	} {
		if shown.after(last) != want {
			t.Errorf("%+v is after %+v: %t", shown, last, !want)
		}
	}
}
