package fsm

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/fsm/internal/trail"
	"github.com/keyferry/keyferry/cluster/fsm/internal/whereabouts"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/rules"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// This file is the check for losses on the node that proposes a command. It covers what apply cannot decide:
//
//   - An act that removes a key or a token names the keys that it loses, and its node writes that list. Only the node can check that a
//     person has seen them.
//   - A node gives up its history outside the log.
//   - Under NodeLossesUnchecked, apply lets a node be removed whatever is lost.

// CheckLoss refuses a command of a node unless the caller has the ID of all that it loses, including the keys that the command itself
// names. The command must be proposed by the returned caller, for whom apply accepts the same loss and no other.
func CheckLoss(s *state.State, cmd commands.Command, caller callers.Caller, node string) (callers.Caller, error) {
	s = s.Whole()
	for id := range strings.SplitSeq(caller.LossIDs(), model.LossSeparator) {
		if err := model.CheckLossID(id); err != nil {
			return caller, err
		}
	}

	r := rules.Of(cmd).Loss
	losses := foresee(s, cmd, model.Meta{Node: node, Actor: caller.Actor})
	if refusal := s.RefuseUnless(caller.LossIDs(), losses, r, caller.Actor); refusal != nil {
		return caller, refusal
	}
	return caller.AcceptLoss(model.FormatLossID(model.SummarizeLosses(r.Unnamed(s, losses)))), nil
}

// LossesInTurn returns the ID of what each of some nodes loses when one after the other runs an act, or "" for those that lose nothing.
func LossesInTurn(s *state.State, act *commands.BeginAct, nodes []string) (ids []string) {
	for _, losses := range foreseeInTurn(s.Whole(), act, nodes) {
		id := ""
		if len(losses) > 0 {
			id = model.FormatLossID(model.SummarizeLosses(losses))
		}
		ids = append(ids, id)
	}
	return ids
}

// lossToConfirm returns the refusal that a person gets for a command without a loss ID, from CheckLoss or from apply. after is the result of
// the command on the first of the nodes.
func lossToConfirm(s *state.State, cmd commands.Command, m model.Meta, nodes []string, after *state.State) *model.Error {
	r := rules.Of(cmd).Loss
	if !r.Confirmed {
		if _, err := rules.CheckLosses(s, after, cmd, m); err != nil {
			return model.AsError(err)
		}
		return nil
	}

	act, begins := cmd.(*commands.BeginAct)
	if !begins {
		return s.RefuseUnless("", foresee(s, cmd, m), r, m.Actor)
	}

	refusal := s.RefuseUnless("", slices.Concat(foreseeInTurn(s, act, nodes)...), r, m.Actor)
	if refusal != nil {
		refusal.Loss = model.JoinLosses(LossesInTurn(s, act, nodes)...)
	}
	return refusal
}

// foresee returns all that a command would lose. It returns nothing for a command that apply refuses for another reason. An act is never
// such a command, because it names its losses, so that apply would not stop it if that reason went away meanwhile.
func foresee(s *state.State, cmd commands.Command, m model.Meta) []model.LossOfKey {
	after := s.ScratchCopy()
	act, begins := cmd.(*commands.BeginAct)
	if !begins {
		if apply(cmd, after, m) != nil {
			return nil
		}
		return rules.CompareAvailability(s, after, nil)
	}

	switch act.Act {
	case model.ActSeatRemove:
		after.Acts = cow.With(s.Acts, "", model.Act{Act: model.ActSeatRemove, Object: act.Object, Node: m.Node})
	case model.ActKeyRemoveHere:
		if !whereabouts.MarkRemoval(after, act, m.Node) { // a new key on a YubiKey may overwrite what its module does not list
			return []model.LossOfKey{{Slot: act.Slot, Key: act.Detail, Name: "objects that the HSM does not list"}}
		}
	default:
		giveUpEscrow(after, act)
	}
	return rules.CompareAvailability(s, after, act.Offline.Items())
}

// foreseeInTurn is foresee for each of some nodes, after the earlier ones have left the slot.
func foreseeInTurn(s *state.State, act *commands.BeginAct, nodes []string) (list [][]model.LossOfKey) {
	s = s.ScratchCopy()
	for _, node := range nodes {
		m := model.Meta{Node: node}
		list = append(list, foresee(s, act, m))
		if act.Act == model.ActSeatRemove {
			removeSeat(s, act.Slot, node, s.Protocol(), m)
		}
	}
	return list
}

// giveUpEscrow drops the copies in escrow that an act of giving up a history names. s must be a copy.
func giveUpEscrow(s *state.State, act *commands.BeginAct) {
	if act.Act != model.ActRejoin && act.Act != model.ActLeave {
		return
	}

	s.Escrow.Keys = maps.Clone(s.Escrow.Keys)
	for _, k := range act.Keys.Items() {
		delete(s.Escrow.Keys, k.Fingerprint)
	}
}

// ReviewAsFormer is Review on a node that may have applied its own removal. A review tries the command, which only a member can send.
func ReviewAsFormer(ctx context.Context, s *state.State, cmd commands.Command, caller callers.Caller, node string) error {
	s = s.Whole()
	if _, member := s.Nodes[node]; !member {
		s = s.ScratchCopy()
		s.Nodes = cow.With(s.Nodes, node, model.Node{Name: node, Status: model.Connected, Protocol: model.Protocol})
	}
	return caller.Review(ctx, s, cmd)
}

// CheckRejoin checks a node that is about to give up its history after the time forked. It refuses if that would lose keys whose only
// copies were put in escrow since then, unless the caller accepts the loss. It returns a description of an accepted loss for the audit log.
func CheckRejoin(s *state.State, caller callers.Caller, forked time.Time) (accepted string, err error) {
	act := s.GivingUp(model.ActRejoin, "", forked)
	if _, err := CheckLoss(s, act, caller, ""); err != nil {
		return "", err
	}
	if losses := foresee(s, act, model.Meta{}); len(losses) > 0 {
		_, accepted = describeLosses(losses)
	}
	return accepted, nil
}

func applyConfirmLoss(c *commands.ConfirmLoss, s *state.State, m model.Meta) error {
	find := s.VanishedKey
	if c.Certificates {
		find = s.VanishedCertificate
	}

	var orders []model.Destruction
	for _, fp := range c.Keys {
		v, found := find(c.Slot, fp)
		if !found {
			return model.Refuse("not-vanished", model.Clip(fp), c.Slot)
		}
		orders = append(orders, model.Destruction{Slot: c.Slot, Key: v.Key, Time: m.Time, By: m.Actor.String(), Reason: c.Reason,
			DeletedOn: v.Node, DeletedAt: v.Time})
	}

	for keys := range slices.Chunk(c.Keys[min(len(c.Keys), commands.DescribedKeys):], commands.KeysPerEntry) {
		further := slices.DeleteFunc(slices.Clone(keys), func(fp string) bool { return slices.Contains(c.Keys[:min(len(c.Keys), model.MaxEntryKeys)], fp) })
		trail.Record(s, m, model.Entry{Act: c.Kind(), Object: "slot/" + c.Slot, Result: model.Done, Scope: model.NewScope(nil, further...),
			Detail: model.ClipTo("further keys: "+strings.Join(keys, " "), model.MaxText)})
	}

	if c.Certificates {
		whereabouts.ConfirmUncertified(s, c.Slot, c.Keys)
		return nil
	}
	return orderDestruction(s, model.EndedByLoss, orders...)
}
