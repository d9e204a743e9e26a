package fsm

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// LossWithNode previews the removal of a node. It returns the ID of the loss, and how many of the lost items are not keys on that node.
func LossWithNode(s *state.State, node string) (id string, indirect int) {
	after := s.ScratchCopy()
	forgetNode(after, node, model.Meta{})
	losses := rules.CompareAvailability(s, after, nil)
	for _, l := range losses {
		if !s.Keys[l.Slot][node].List().Has(l.Key) {
			indirect++
		}
	}
	digest, final := model.SummarizeLosses(losses)
	return model.FormatLossID(digest, final), indirect
}

// foreseeLosses is CheckLosses for a command that waits for approval. If the command fails for another reason, foreseeLosses returns no
// error: that refusal comes when the command is carried out.
func foreseeLosses(s *state.State, cmd commands.Command, m model.Meta) ([]model.LossOfKey, error) {
	after := s.ScratchCopy()
	if apply(cmd, after, m) != nil {
		return nil, nil
	}
	return rules.CheckLosses(s, after, cmd, m)
}

// recordLosses writes an audit entry for each slot with accepted losses.
func recordLosses(s *state.State, losses []model.LossOfKey, m model.Meta) {
	bySlot := map[string][]model.LossOfKey{}
	for _, l := range losses {
		bySlot[l.Slot] = append(bySlot[l.Slot], l)
	}
	for _, slot := range cow.SortedKeys(bySlot) {
		keys, detail := describeLosses(bySlot[slot])
		trail.Record(s, m, model.Entry{Act: model.ActLoss, Object: "slot/" + slot, Result: model.Done, Detail: detail, Scope: model.NewScope(nil, keys...)})
	}
}

// describeLosses returns the fingerprints of the lost keys, and a text for the audit log and for approvers. The text names no slot,
// because approvers may not see all slots.
func describeLosses(losses []model.LossOfKey) (keys []string, detail string) {
	for _, l := range losses {
		if l.Key != "" {
			keys = append(keys, l.Key)
		}
	}
	detail = model.Plural(len(keys), "key") + " without a usable copy"
	if carried, people := state.CarriedLosses(losses); carried > 0 {
		detail += " (" + strconv.Itoa(carried) + " only in a carried backup, on the word of " + state.JoinClipped(people) + ")"
	}
	if len(keys) < len(losses) {
		detail += ", too few custodians"
	}
	return keys, detail
}

// keyLosses returns the lost keys for display. It conceals the names of the slots in hidden, and of their keys.
func keyLosses(losses []model.LossOfKey, hidden []string) (list []model.KeyLoss) {
	for _, l := range losses {
		if slices.Contains(hidden, l.Slot) {
			l.Slot = access.Concealed
			l.Name = access.Concealed
		}
		if l.Key != "" {
			list = append(list, model.KeyLoss{Slot: l.Slot, Name: l.Name, Restorable: l.Left == model.Restorable, OnWordOf: l.Word})
		}
	}
	return list
}

// LostByRequest returns the keys that a waiting request would leave without a usable copy, if it were carried out now. s may be a view.
func LostByRequest(s *state.State, a model.Approval, now time.Time) []model.KeyLoss {
	cmd := commands.Requested(a)
	if cmd == nil {
		return nil
	}
	return keyLosses(foresee(s.Whole(), cmd, model.Meta{Time: now, Node: a.Node, Actor: a.Asker}), s.Hidden().Labels)
}

// CheckLossForOlder is CheckLoss for the removal of a node, while apply does not check that. It first shows the command to the review.
func CheckLossForOlder(ctx context.Context, s *state.State, cmd *commands.RemoveNode, caller callers.Caller, node string) (callers.Caller, error) {
	if !s.NeedsUpgrade() {
		return caller, nil
	}
	if err := caller.Review(ctx, s, cmd); err != nil {
		return caller, err
	}
	return CheckLoss(s, cmd, caller, node)
}
