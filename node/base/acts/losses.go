package acts

import (
	"context"

	"github.com/keyferry/keyferry/cluster/fsm"
)

// ConfirmLoss shows an act that removes keys to the request's review, and refuses it unless the request has the ID of what it loses in the
// state s. The act must run in the returned context.
//
// unconfirmed is the act's own refusal for a request without an ID, or nil if it has none. It may apply although no key is lost, and then
// any ID overcomes it, because the request has seen the consequences.
func (h *Host) ConfirmLoss(ctx context.Context, s *fsm.State, act *fsm.BeginAct, actor fsm.Actor, unconfirmed error) (context.Context, error) {
	if err := s.Review(ctx, act, actor); err != nil {
		return ctx, err
	}

	accepting, err := s.CheckLoss(ctx, act, actor, h.Name())
	switch id := fsm.LossID(err); {
	case unconfirmed != nil && id != "":
		return ctx, fsm.WithLossID(unconfirmed, id)
	case unconfirmed != nil && !fsm.HasLossID(ctx):
		return ctx, fsm.WithLossID(unconfirmed, fsm.NoLoss)
	}
	return accepting, err
}
