package issuing

import (
	"context"
	"errors"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/nodetest"
)

// A watchedSlot calls a function in place of listing its token.
type watchedSlot struct {
	oneSlot
	look func() error
}

func (s watchedSlot) Look(context.Context, string) error { return s.look() }

func TestFailedCreationKeepsItsNameUntilTheTokenIsListed(t *testing.T) {
	t.Parallel()
	timeout := &hsm.Error{Code: hsm.Timeout}
	for name, c := range map[string]struct {
		creation, listing error
		reserved          bool
	}{
		"the token answers again": {timeout, nil, false},
		"the token stays silent":  {timeout, errors.New("no answer"), true},
		"nothing was tried":       {acts.Refuse("the name is taken"), errors.New("no answer"), false},
	} {
		t.Run(name, func(t *testing.T) {
			h := nodetest.Host(t)
			create := acts.Act{Caller: nodetest.Console, Name: "key.create", Kinds: []string{model.UseCA}, Reserves: []string{"name"}}
			reserved := func() bool { return h.State().Claimed("CA", create.Reserves, h.Now()) }
			listed := false
			i := New(h, watchedSlot{look: func() error {
				listed = reserved()
				return c.listing
			}})

			if err := i.do(t.Context(), "CA", create, func(context.Context) error { return c.creation }); !errors.Is(err, c.creation) {
				t.Fatal(err)
			}
			if !listed || reserved() != c.reserved {
				t.Errorf("the token was listed during the reservation: %t; the name is still reserved: %t", listed, reserved())
			}
		})
	}
}
