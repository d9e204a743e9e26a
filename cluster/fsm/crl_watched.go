package fsm

import (
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func applyWatchCRL(c *commands.WatchCRL, s *state.State) error {
	w, err := s.AfterWatch(c)
	if err != nil {
		return err
	}
	s.Watched = cow.With(s.Watched, model.WatchedName(w.Slot, w.Issuer.Fingerprint), w)
	return nil
}

func applyUnwatchCRL(c *commands.UnwatchCRL, s *state.State) error {
	s.Watched = s.WithoutWatch(c.Slot, c.Issuer)
	return nil
}

func applyReportCRL(c *commands.ReportCRL, s *state.State) error {
	w, watched := s.WatchedCRL(c.Slot, c.Issuer)
	if !watched { // somebody has stopped that while the node fetched the list
		return model.Refuse("crl-changed")
	}
	return applyWatchCRL(&commands.WatchCRL{Slot: c.Slot, Issuer: w.Issuer, List: c.List}, s)
}
