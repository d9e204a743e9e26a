package fsm

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// maxRisks allows several items for each slot.
const maxRisks = 8 * model.MaxSlots

func applyAcceptRisk(c *commands.AcceptRisk, s *state.State, m model.Meta) error {
	if c.Risk.Slot != "" {
		if _, err := s.FindSlot(c.Risk.Slot); err != nil {
			return err
		}
	}
	if _, replaces := s.Risks[c.Risk.Name()]; !replaces && len(s.Risks) >= maxRisks {
		return model.Refuse("risks-full", maxRisks)
	}

	a := model.AcceptedRisk{Item: c.Risk.Item, Slot: c.Risk.Slot, Facts: c.Facts, Time: m.Time, By: m.Actor.String(), Reason: c.Reason}
	s.Risks = cow.With(s.Risks, c.Risk.Name(), a)
	return nil
}

func applyWithdrawRisk(c *commands.WithdrawRisk, s *state.State) error {
	if _, accepted := s.Risks[c.Risk.Name()]; !accepted {
		return model.Refuse("risk-not-accepted", c.Risk.Item)
	}

	s.Risks = model.OrNil(cow.Without(s.Risks, c.Risk.Name()))
	return nil
}

func applyLapseRisk(c *commands.LapseRisk, s *state.State) error {
	a := s.Risks[c.Risk.Name()]
	a.Facts = slices.DeleteFunc(slices.Clone(a.Facts), func(fact string) bool { return slices.Contains(c.Facts, fact) })
	if len(a.Facts) == 0 {
		s.Risks = model.OrNil(cow.Without(s.Risks, c.Risk.Name()))
		return nil
	}

	s.Risks = cow.With(s.Risks, c.Risk.Name(), a)
	return nil
}
