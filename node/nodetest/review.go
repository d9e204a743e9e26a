package nodetest

import (
	"context"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/base/local"
)

// A consent is a review that stops nothing.
type consent struct{ local.List }

func (*consent) Review(context.Context, *state.State, commands.Command, model.Actor) error {
	return nil
}

// Consenting returns a caller who confirms every consequence, and the list of those that only the acting node knows.
func Consenting(caller callers.Caller) (callers.Caller, *local.List) {
	review := new(consent)
	caller.Reviewer = review
	return caller, &review.List
}
