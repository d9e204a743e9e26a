package fsm

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func applyImportCRL(c *commands.ImportCRL, s *state.State, m model.Meta) error {
	act, err := s.ActOn(c.Of, c.Act, model.ActImportCRL, m.Node)
	if err != nil {
		return err
	}

	all, err := s.JoinedCRL(c.Staged, model.CRLPart{Act: c.Act, DER: c.List.DER, Entries: c.Entries, Changes: c.Changes})
	if err != nil {
		return err
	}

	whole := *c
	whole.List.DER = all.DER
	whole.Entries = all.Entries
	whole.Changes = all.Changes
	l, err := state.MergedCRL(&whole, s, s.Index, m.Time)
	if err != nil {
		return err
	}
	if len(l.Current.DER) > 0 {
		l.Current.By = cmp.Or(l.Current.By, act.Actor.String())
	}
	s.CRLs = cow.With(s.CRLs, l.Key, l)
	return nil
}

func applyStageCRL(c *commands.StageCRL, s *state.State, m model.Meta) error {
	name := model.ActSignCRL
	if s.Acts[c.Part.Act].Act == model.ActImportCRL {
		name = model.ActImportCRL
	}
	if _, err := s.ActOn(c.Of, c.Part.Act, name, m.Node); err != nil {
		return err
	}
	dropParts(s)
	if len(s.CRLParts) >= commands.MaxParts {
		return model.Refuse("crl-busy")
	}
	s.CRLParts = append(slices.Clip(s.CRLParts), c.Part)
	return nil
}

// dropParts forgets the parts of acts that have ended.
func dropParts(s *state.State) {
	var kept []model.CRLPart
	for _, p := range s.CRLParts {
		if _, runs := s.Acts[p.Act]; runs {
			kept = append(kept, p)
		}
	}
	s.CRLParts = kept
}

func applyReserveCRL(c *commands.ReserveCRL, s *state.State, m model.Meta) error {
	act, err := s.ActOn(c.Of, c.Act, model.ActSignCRL, m.Node)
	if err != nil {
		return err
	}

	l, err := s.SignableCRL(c.Of.Slot, c.Of.Key, act.Actor)
	if err != nil {
		return err
	}
	if c.Version != l.Version || c.Number != l.NextNumber().String() {
		return model.Refuse("crl-changed")
	}

	l.Number = c.Number
	s.CRLs = cow.With(s.CRLs, l.Key, l)
	return nil
}

func applyStoreCRL(c *commands.StoreCRL, s *state.State, m model.Meta) error {
	act, err := s.ActOn(c.Of, c.Act, model.ActSignCRL, m.Node)
	if err != nil {
		return err
	}

	all, err := s.JoinedCRL(c.Staged, model.CRLPart{Act: c.Act, DER: c.List.DER})
	if err != nil {
		return err
	}

	l, err := s.SignableCRL(c.Of.Slot, c.Of.Key, act.Actor)
	switch {
	case err != nil:
		return err
	case model.CompareNumbers(c.List.Number, l.Number) > 0 || c.List.Covers != l.Version:
		return model.Refuse("crl-changed")
	case model.CompareNumbers(c.List.Number, l.Current.Number) > 0:
		l.Current = c.List
		l.Issuer = c.List.Issuer
		l.Current.DER = all.DER
		l.Current.By = act.Actor.String()
		l.Current.Imported = false
		l.Partial = false // if it was set, SignableCRL has admitted only a person
		s.CRLs = cow.With(s.CRLs, l.Key, l)
	}

	return nil
}
