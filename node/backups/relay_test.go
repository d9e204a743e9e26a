package backups

import (
	"errors"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/rewrap"
)

// TestRefusedRelay: seats tell of a refusal until the admin token has passed keys on.
func TestRefusedRelay(t *testing.T) {
	closed := errors.New("closed")
	told := 0
	b := &Backups{deps: Deps{Admin: func() (*hsm.Token, error) { return nil, closed }, Reattest: func(string) { told++ }}}

	byRSA := model.Seat{Wrapping: model.Wrapping{Sends: hsm.SchemeRSA}}
	byECDH := model.Seat{}
	for i, c := range []struct {
		seat model.Seat
		err  error
		want string
	}{
		{byRSA, rewrap.ErrNoRelay, coverage.RelayRefused},
		{byECDH, nil, coverage.RelayRefused},
		{byRSA, closed, coverage.RelayRefused},
		{byRSA, nil, ""},
	} {
		b.relayed(c.seat, c.err)
		if got := b.Relay(byRSA.Wrapping); got != c.want || b.Relay(byECDH.Wrapping) != "" {
			t.Errorf("after backup %d: %q", i+1, got)
		}
	}

	if told != 2 {
		t.Errorf("the cluster was told of %d changes", told)
	}
}
