package fsm

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

func applySetDestination(c *commands.SetDestination, s *state.State, m model.Meta) error {
	d := c.Destination
	for _, name := range cow.SortedKeys(s.Destinations) {
		if name != d.Name && s.Destinations[name].Address == d.Address {
			return model.Refuse("destination-twice", name)
		}
	}

	if old, exists := s.Destinations[d.Name]; exists && old.Address != d.Address {
		forgetDestination(s, d.Name)
	}

	d.Saved = s.SavedBy(m)
	if s.Destinations = cow.With(s.Destinations, d.Name, d); len(s.Destinations) > model.MaxOutbound {
		return model.Refuse("too-many-destinations", model.MaxOutbound)
	}
	return nil
}

func applyRemoveDestination(c *commands.RemoveDestination, s *state.State) error {
	if _, ok := s.Destinations[c.Name]; !ok {
		return model.Refuse("no-destination", c.Name)
	}
	if s.Destinations = cow.Without(s.Destinations, c.Name); len(s.Destinations) == 0 {
		s.Destinations = nil // as a snapshot has it
	}
	forgetDestination(s, c.Name)
	return nil
}

// forgetDestination drops what nodes have reported about a destination. Otherwise the backups that an offline node has stored there would
// still count.
func forgetDestination(s *state.State, name string) {
	for node, runs := range s.Backup.Runs {
		runs = slices.DeleteFunc(slices.Clone(runs), func(r model.BackupRun) bool { return r.Target == name })
		applyReportBackups(&commands.ReportBackups{Runs: runs}, s, model.Meta{Node: node})
	}
	for key, b := range s.Backup.Keys {
		if b.Files = slices.DeleteFunc(slices.Clone(b.Files), func(f model.StoredBackup) bool { return f.Target == name }); len(b.Files) == 0 {
			forgetBackedUp(s, b.Node, b.Slot)
		} else {
			s.Backup.Keys = cow.With(s.Backup.Keys, key, b)
		}
	}
}

func applySetRecipient(c *commands.SetRecipient, s *state.State, m model.Meta) error {
	r := c.Recipient
	r.Saved = s.SavedBy(m)
	if s.Recipients = cow.With(s.Recipients, r.Name, r); len(s.Recipients) > model.MaxOutbound {
		return model.Refuse("too-many-recipients", model.MaxOutbound)
	}
	return nil
}

func applyRemoveRecipient(c *commands.RemoveRecipient, s *state.State) (err error) {
	if _, ok := s.Recipients[c.Name]; !ok {
		return model.Refuse("no-recipient", c.Name)
	}
	if s.Recipients = cow.Without(s.Recipients, c.Name); len(s.Recipients) == 0 {
		s.Recipients = nil // as a snapshot has it
	}
	// Otherwise the ledger would keep the recipient for a node that is offline.
	rest := slices.DeleteFunc(slices.Clone(s.Notices.Recipients), func(r model.NoticeRecipient) bool { return r.Name == c.Name })
	s.Notices, err = commands.NoticesAfter(s.Notices, &commands.RecordNotices{Version: s.Notices.Version, Recipients: rest})
	return err
}
