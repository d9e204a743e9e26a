package nodetest

import (
	"context"

	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/node/base/local"
)

// A consent is a review that stops nothing.
type consent struct{ local.List }

func (*consent) Review(context.Context, *fsm.State, fsm.Command, fsm.Actor) error { return nil }

// Consenting returns a caller who confirms every consequence, and the list of those that only the acting node knows.
func Consenting(caller fsm.Caller) (fsm.Caller, *local.List) {
	review := new(consent)
	caller.Reviewer = review
	return caller, &review.List
}
