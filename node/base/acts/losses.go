package acts

import (
	"context"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// ConfirmLoss shows an act that removes keys to the request's review, and refuses it unless the request has the ID of what it loses in the
// state s. The act must run for the returned caller.
//
// unconfirmed is the act's own refusal for a request without an ID, or nil if it has none. It may apply although no key is lost, and then
// any ID overcomes it, because the request has seen the consequences.
func (h *Host) ConfirmLoss(ctx context.Context, s *state.State, act *commands.BeginAct, caller callers.Caller, unconfirmed error) (callers.Caller, error) {
	if err := caller.Review(ctx, s, act); err != nil {
		return caller, err
	}

	accepting, err := fsm.CheckLoss(s, act, caller, h.Name())
	switch id := model.LossID(err); {
	case unconfirmed != nil && id != "":
		return caller, model.WithLossID(unconfirmed, id)
	case unconfirmed != nil && !caller.HasLossID():
		return caller, model.WithLossID(unconfirmed, model.NoLoss)
	}
	return accepting, err
}
