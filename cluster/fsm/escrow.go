package fsm

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func applyPutEscrowed(c *commands.PutEscrowed, s *state.State, m model.Meta) error {
	e := c.Escrowed
	_, seat, err := s.FindSeat(e.Slot, m.Node)
	if err != nil {
		return err
	}
	if e.Master != s.Escrow.ActiveMaster() {
		return model.Refuse("escrow-changed")
	}

	_, again := s.Escrow.Keys[c.Key]
	if again && c.Once {
		return model.Refuse("escrow-exists", model.Clip(e.Label))
	}
	if !again && len(s.Escrow.Keys) >= commands.MaxEscrowed {
		return model.Refuse("escrow-full", len(s.Escrow.Keys))
	}
	if err := model.Check(s.CheckReplaceEscrowed(c.Key), s.CheckEscrowGuards(e, seat)); err != nil {
		return err
	}

	e.By = m.Actor.String()
	e.Node = m.Node
	e.Level = seat.Level
	e.Time = m.Time
	if !s.Replays(earlier.EscrowUnverified) {
		return listCopy(s, c.Key, e, m)
	}
	s.Escrow.Keys = cow.With(s.Escrow.Keys, c.Key, e)
	return nil
}

func applyDropEscrowed(c *commands.DropEscrowed, s *state.State) error {
	if e, kept := s.Escrow.Keys[c.Key]; !kept || e.Label != c.Label {
		return model.Refuse("not-in-escrow", model.Clip(c.Label))
	}
	s.Escrow.Keys = cow.Without(s.Escrow.Keys, c.Key)
	dropReplacement(s, c.Key)
	return nil
}
