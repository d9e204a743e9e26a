// This file undoes the creation of a seat that the cluster has refused to record.

package slots

import (
	"context"
	"errors"
	"fmt"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
)

// isFinal reports whether the cluster has certainly not applied a command, and would refuse it again.
func isFinal(err error) bool {
	e, ok := errors.AsType[*model.Error](err)
	if !ok {
		return false
	}
	switch e.Code {
	case model.Invalid, model.Denied, model.NotFound, model.Conflict, model.Upgrade, model.Full:
		return true
	}
	return false
}

// undoRefused removes a new seat that the cluster has refused, and returns the error for the user. The token is only closed, and the
// node keeps a code that nobody else knows. After any other failure the seat stays, and is reported later. The caller holds t.changing.
func (s *Slots) undoRefused(ctx context.Context, t *seat, cause error) error {
	rec := s.recordOf(t)
	known := s.h.State().Slots[rec.Slot].Seats[s.h.Name()]
	if !isFinal(cause) || known.Serial == rec.Serial {
		return cause
	}

	if err := s.leave(ctx, t, rec); err != nil {
		return fmt.Errorf("the cluster has refused slot %q (%w), and removing it from this node failed: %v", rec.Slot, cause, err)
	}

	stays := "keeps its keys and its authentication code"
	if rec.hasOnlyCode() {
		stays = "stays in the HSM, and the node keeps its authentication code for the next attempt"
	}
	return fmt.Errorf("slot %q was not created, and token %s %s: %w", rec.Slot, rec.Serial, stays, cause)
}

// bringIntoRange corrects the minimum and maximum code length in a record that the cluster does not have yet. An older version may
// have stored lengths for which the cluster refuses the seat.
func (r *seatRecord) bringIntoRange() {
	if r.Told {
		return
	}
	t := hsm.TokenInfo{MinCode: r.MinCode, MaxCode: r.MaxCode}.InRange()
	r.MinCode = t.MinCode
	r.MaxCode = t.MaxCode
}
