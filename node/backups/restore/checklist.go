// This file serves the checklist of what is left to do after a restore of the cluster, and records when all of it is done.

package restore

import (
	"context"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage/checklist"
)

// Checklist returns what is left to do after the last restore, forced recovery or rollback.
func (rs *Restores) Checklist() (checklist.List, error) { return rs.ChecklistFor(rs.h.Self().Actor) }

// ChecklistFor is Checklist without the slots that an actor does not see.
func (rs *Restores) ChecklistFor(actor model.Actor) (checklist.List, error) {
	l := checklist.Current(rs.h.StateFor(actor), rs.deps.Modules())
	if len(l.Items) == 0 {
		const message = "there is no checklist: it begins when a cluster is restored from a backup, forced to continue or rolled back"
		return checklist.List{}, acts.Refusing(&model.Error{Code: model.NotFound, Message: message})
	}
	l.Uploaded = rs.HasUploaded()
	return l, nil
}

// Dismiss ends an item of the checklist, or some of its keys, without doing it.
func (rs *Restores) Dismiss(ctx context.Context, caller callers.Caller, d checklist.Dismissal) error {
	l, err := rs.Checklist()
	if err != nil {
		return err
	}

	commands, err := l.Commands(d)
	if err != nil {
		return err
	}

	for _, c := range commands {
		if _, err := rs.h.Cluster.Apply(ctx, c, caller); err != nil {
			return err
		}
	}
	return nil
}

// checklistPause is the longest interval between checks: modules come up without a change of state.
const checklistPause = 5 * time.Second

// Finish waits until the checklist has no open item, records that, and deletes the uploaded backup. Then it returns for good, because
// another restore of the cluster would begin on a new node.
func (rs *Restores) Finish(ctx context.Context) {
	for {
		s, changed := rs.h.Cluster.Watch()
		switch {
		case s.Nodes[rs.h.Name()].Status != model.Connected: // a node that joins has not seen everything yet
		case !s.Unfinished():
			err := removeUploaded(rs.deps.Dir)
			if err == nil {
				return
			}
			rs.h.Log.Error("the uploaded backup cannot be deleted", "error", err)
		case !s.IsRehearsal() && checklist.Of(s, rs.deps.Modules()).Open == 0: // a rehearsal ends when it is erased
			if _, err := rs.h.Cluster.Apply(ctx, &commands.FinishRestore{}, rs.h.Self()); err != nil {
				rs.h.Log.Info("the cluster does not know yet that the restore is finished", "error", err)
				changed = nil // wait the whole pause: a refusal changes the state too, and would end the wait at once
			}
		default:
			rs.closeSlots(ctx, s)
		}

		if retry.SleepOr(ctx, checklistPause, changed) != nil {
			return
		}
	}
}
