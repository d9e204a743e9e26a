package acts

import (
	"context"

	"github.com/keyferry/keyferry/cluster/fsm"
)

// ConfirmLoss shows an act that removes keys to the request's review, and refuses it unless the request has the ID of what it loses in the
// state s. The act must run for the returned caller.
//
// unconfirmed is the act's own refusal for a request without an ID, or nil if it has none. It may apply although no key is lost, and then
// any ID overcomes it, because the request has seen the consequences.
func (h *Host) ConfirmLoss(ctx context.Context, s *fsm.State, act *fsm.BeginAct, caller fsm.Caller, unconfirmed error) (fsm.Caller, error) {
	if err := s.Review(ctx, act, caller); err != nil {
		return caller, err
	}

	accepting, err := s.CheckLoss(act, caller, h.Name())
	switch id := fsm.LossID(err); {
	case unconfirmed != nil && id != "":
		return caller, fsm.WithLossID(unconfirmed, id)
	case unconfirmed != nil && !caller.HasLossID():
		return caller, fsm.WithLossID(unconfirmed, fsm.NoLoss)
	}
	return accepting, err
}
