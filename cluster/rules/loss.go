package rules

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// anyLoss is for a command that no loss may stop.
var anyLoss = state.LossRules{Names: func(*state.State, model.LossOfKey) bool { return true }}

// CheckLosses compares s with after, the result of cmd. It returns the losses that the request accepts by the ID in m.Loss, or a refusal
// if that ID is missing or does not match.
func CheckLosses(s, after *state.State, cmd commands.Command, m model.Meta) ([]model.LossOfKey, error) {
	if s.Replays(earlier.LossesUnchecked) {
		return nil, nil
	}
	if m.Actor.Kind == model.ByNode {
		return nil, nil
	}

	r := Of(cmd).Loss
	if s.SkipsLosses(r, m) {
		return nil, nil
	}

	losses := r.Unnamed(s, CompareAvailability(s, after, r.Offline))
	if refusal := s.RefuseUnless(m.Loss, losses, r, m.Actor); refusal != nil {
		return nil, refusal
	}
	return losses, nil
}

// lossRulesOfAct says which losses an act that removes a slot or a key names by its list of keys.
func lossRulesOfAct(c *commands.BeginAct, keys []string) state.LossRules {
	switch c.Act {
	case model.ActRejoin, model.ActLeave:
		return state.LossRules{Confirmed: true, OnlyFinal: c.Act == model.ActLeave}
	case model.ActSeatRemove, model.ActKeyRemoveHere:
	default:
		return state.LossRules{}
	}

	return state.LossRules{Confirmed: true, Offline: c.Offline.Items(), Names: func(s *state.State, l model.LossOfKey) bool {
		// A list of MaxActKeys keys may be truncated, so it names all keys of the slot. A master escrow key in the list also names the
		// keys in escrow for it, which the act's detail counts.
		if c.Act == model.ActSeatRemove {
			return (l.Slot == c.Slot && (len(keys) == model.MaxActKeys || slices.Contains(keys, l.Key))) || slices.Contains(keys, s.Escrow.Keys[l.Key].Master)
		}
		return c.Last && l.Slot == c.Slot && slices.Contains(keys, l.Key)
	}}
}
