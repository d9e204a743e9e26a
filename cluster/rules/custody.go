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

func addCustodianCardRules() Rules { return personal(noScope, noEffects) }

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
