package rules

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

func putCustodianRules() Rules { // no custodian alone destroys what others guard with them
	return personal(noScope, effects{Loss: state.LossRules{Refused: true}})
}

func putSplitRules(c *commands.PutSplit) Rules {
	return scriptable(naming(c.Slot).on(c.Split.Nodes...), effects{Renews: c.Slot})
}

func removeSplitRules(c *commands.RemoveSplit) Rules { return scriptable(naming(c.Slot), noEffects) }

func addCustodianCardRules(c *commands.AddCustodianCard) Rules {
	handOver := func(s *state.State, _ model.Meta) []string {
		if len(inheritedSlots(c, s)) > 0 {
			return []string{model.ActCustodyPut}
		}
		return nil
	}
	return personal(noScope, effects{alsoNow: handOver, AlsoIn: forCommand(c, inheritedSlots)})
}

// inheritedSlots returns the slots of which a card has shares that are older than the account. They may be those of a removed account
// with the same name, so registering the card amounts to a hand-over.
func inheritedSlots(c *commands.AddCustodianCard, s *state.State) (slots []string) {
	if s.Protocol() < 8 {
		return nil
	}

	for _, share := range s.SharesOn(c.Point) {
		if share.Account == c.Account && share.Split.Created.Before(s.Accounts[c.Account].Created) {
			slots = append(slots, share.Slot)
		}
	}
	return slices.Compact(slots)
}

func removeCustodianCardRules() Rules {
	return personal(noScope, effects{Loss: state.LossRules{Names: anyLoss.Names, Confirmed: true}})
}

func handOverCardRules() Rules { return personal(noScope, noEffects) }

func carrySeatRules(c *commands.CarrySeat) Rules {
	e := effects{Renews: c.Slot, Loss: anyLoss} // replaced custodians stay out, even if their successors have no accounts yet
	if len(c.Splits) > 0 {
		e.also = []string{model.ActCustodyPut, model.ActSlotSetMode, model.ActSlotChangeCode}
	}
	if c.Domain.ID != "" || c.Officer.Key != "" {
		e.also = slices.Concat(e.also, []string{model.ActSlotCreate, model.ActSeatAdmit}, state.WrapActs)
	}
	return personal(naming(c.Slot), e)
}
