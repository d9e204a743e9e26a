// This file closes the slots that were closed in the lost cluster, once the restore no longer needs them.

package restore

import (
	"context"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/coverage/checklist"
)

// closeSlots deactivates each such slot on this node, after its keys are sealed again. If that fails, the checklist still asks for it.
func (rs *Restores) closeSlots(ctx context.Context, s *state.State) {
	me := rs.h.Name()
	for label := range s.Backup.After.Slots {
		due := slices.Contains(s.Reopened(label), me) && checklist.MayClose(s, label)
		if !due || rs.deps.HasKeysToSeal(s, label) || hasClosed(s, label, me) {
			continue
		}
		if _, err := rs.deps.Slots.Token(label); err != nil { // it is closed, and the cluster is about to learn of that
			continue
		}

		if err := rs.deps.Deactivate(ctx, rs.h.Self(), label); err != nil {
			rs.h.Log.Warn("a slot that was closed before the restore cannot be deactivated", "slot", label, "error", err)
		}
	}
}

// hasClosed reports whether a node has already tried to close a slot since the restore. It does so only once, so that a person can activate
// the slot afterwards.
func hasClosed(s *state.State, label, node string) bool {
	for _, e := range slices.Backward(s.Audit) {
		if e.Seq <= s.Backup.After.Seq {
			break
		}
		if e.Act == "slot.deactivate" && e.Object == "slot/"+label && e.Node == node && e.Actor.Kind == model.ByNode {
			return true
		}
	}
	return false
}
