package state

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/access"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// This file keeps people from losing keys by accident. A command that makes a key less available is refused, unless a person has named
// that loss. Either the command's own fields name it, or the person repeats the command with the loss ID from the refusal. A node's
// report is never refused for a loss, because what it reports has already happened.

// LossRules say which losses a command may cause without a loss ID.
type LossRules struct {
	Names     func(s *State, l model.LossOfKey) bool // reports whether the command's own fields name a loss
	OnlyFinal bool                                   // a request without a loss ID may cause losses that a backup or escrow can restore
	Refused   bool                                   // every loss is refused, even with its ID
	Offline   []string                               // nodes whose copies do not count

	Confirmed bool // the proposing node asks for the ID of the whole loss: see fsm.CheckLoss
}

// Unnamed returns the losses that the command's own fields do not name.
func (r LossRules) Unnamed(s *State, losses []model.LossOfKey) []model.LossOfKey {
	return slices.DeleteFunc(slices.Clone(losses), func(l model.LossOfKey) bool { return r.Names != nil && r.Names(s, l) })
}

// RefuseUnless returns the refusal of losses, or nil if there are none or the given ID accepts them.
func (s *State) RefuseUnless(given string, losses []model.LossOfKey, r LossRules, actor model.Actor) *model.Error {
	digest, final := model.SummarizeLosses(losses)
	id := model.FormatLossID(digest, final)
	carried, _ := CarriedLosses(losses)
	switch {
	case len(losses) == 0:
		return nil
	case r.Refused:
		return refuseLosses(losses, s.HiddenFrom(actor))
	case model.AcceptsLoss(given, id), given == "" && r.OnlyFinal && final+carried == 0:
		return nil
	}

	refusal := refuseLosses(losses, s.HiddenFrom(actor))
	refusal.Loss = id
	return refusal
}

// refuseLosses returns the refusal that describes the losses. It conceals the names of the slots in hidden, and of their keys.
func refuseLosses(losses []model.LossOfKey, hidden []string) *model.Error {
	var slots, keys []string
	saved := 0
	forever := false
	for _, l := range losses {
		if slices.Contains(hidden, l.Slot) {
			l.Slot = access.Concealed
			l.Name = access.Concealed
		}
		if l.Key == "" {
			slots = append(slots, l.Slot)
			forever = forever || l.Left == model.Unreachable
			continue
		}
		keys = append(keys, l.Slot+"/"+model.Clip(l.Name))
		if l.Left == model.Restorable {
			saved++
		}
	}

	slices.Sort(keys)
	carried, people := CarriedLosses(losses)
	switch {
	case forever:
		return model.Refuse("loss-of-shares", len(slots), JoinClipped(slots), len(keys), saved)
	case len(slots) > 0:
		return model.Refuse("loss-of-custodians", len(slots), JoinClipped(slots), len(keys), saved)
	case carried > 0:
		return model.Refuse("loss-to-carried", len(keys), JoinClipped(keys), saved+carried, JoinClipped(people))
	case saved == 0:
		return model.Refuse("loss-of-keys", len(keys), JoinClipped(keys))
	}

	return model.Refuse("loss-of-copies", len(keys), JoinClipped(keys), saved)
}

// GivingUp returns an act that describes how a node gives up its history after the time forked, for a review and for CheckLoss. It is
// never proposed.
func (s *State) GivingUp(act, node string, forked time.Time) *commands.BeginAct {
	var keys []model.ActKey
	for _, fp := range cow.SortedKeys(s.Escrow.Keys) {
		if s.Escrow.Keys[fp].Time.After(forked) {
			keys = append(keys, model.ActKey{Fingerprint: fp})
		}
	}
	return &commands.BeginAct{Act: act, Object: "node/" + node, Permission: model.MayManageNodes, Keys: model.ListOf(keys...)}
}
