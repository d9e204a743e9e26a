package fsm

import (
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// A key that cannot be copied raises alerts, because other nodes and backups lack it. This file lets a person accept that for one key,
// and ends the acceptance when the facts change.

// completeAcceptances fills in Backup for the acceptances in a slot that an earlier version has recorded without it. It uses the backup
// that the key still has, so that a later loss of that backup is reported.
func completeAcceptances(s *state.State, slot string) {
	for name, a := range s.Accepted {
		if s.Replays(earlier.ConfirmationsLast) {
			continue
		}
		if a.Slot != slot || a.Backup != "" {
			continue
		}
		if b := s.NewestBackupOf(slot, a.Key); b.File != "" {
			a.Backup = model.BackupOutdated
			if b.Local {
				a.Backup = model.BackupOutdatedLocal
			}
			s.Accepted = cow.With(s.Accepted, name, a)
		}
	}
}

func applyAcceptKey(c *commands.AcceptKey, s *state.State, m model.Meta) error {
	if _, err := s.FindSlot(c.Slot); err != nil {
		return err
	}

	holders := s.HoldersOf(c.Slot, c.Key)
	_, ordered := s.Destruction(c.Slot, c.Key)
	called := func(node string) bool { return s.Keys[c.Slot][node].List().Get(c.Key).Label == c.Label }
	switch old, accepted := s.Acceptance(c.Slot, c.Key); {
	case accepted && (c.Backup == "" || old.Covers(c.Backup)):
		return model.Refuse("accepted-already", model.By(old.By), model.Clip(c.Key), c.Slot, old.Time.UTC().Format(time.RFC3339))
	case len(holders) == 0:
		return model.Refuse("no-key", model.Clip(c.Key), c.Slot)
	case ordered:
		return model.Refuse("being-destroyed", model.Clip(c.Key), c.Slot)
	case !slices.ContainsFunc(holders, called):
		return model.Refuse("accepted-another", model.Clip(c.Key), c.Slot, model.Clip(c.Label))
	case !s.NoneCanSend(c.Slot, c.Key, holders):
		return model.Refuse("can-be-copied", model.Clip(c.Key), c.Slot)
	case !accepted && len(s.Accepted) >= model.MaxAccepted:
		return model.Refuse("accepted-full", len(s.Accepted))
	}

	a := model.Acceptance{Slot: c.Slot, Key: c.Key, Nodes: holders, Time: m.Time, By: m.Actor.String(), Reason: c.Reason, Backup: c.Backup}
	s.Accepted = cow.With(s.Accepted, state.AcceptedName(c.Slot, c.Key), a)
	return nil
}

func applyReportKeyAgain(c *commands.ReportKeyAgain, s *state.State) error {
	if _, accepted := s.Acceptance(c.Slot, c.Key); !accepted {
		return model.Refuse("not-accepted", model.Clip(c.Key), c.Slot)
	}
	forgetAccepted(s, state.AcceptedName(c.Slot, c.Key))
	return nil
}

func forgetAccepted(s *state.State, name string) {
	if s.Accepted = cow.Without(s.Accepted, name); len(s.Accepted) == 0 {
		s.Accepted = nil // as a snapshot has it
	}
}

// pruneAcceptances ends the acceptances in a slot whose key can now be copied, is gone from all nodes, or is on another token.
func pruneAcceptances(s *state.State, slot string) {
	if len(s.Accepted) == 0 {
		return
	}

	for _, name := range cow.SortedKeys(s.Accepted) {
		a := s.Accepted[name]
		if a.Slot != slot {
			continue
		}
		holders := s.HoldersOf(slot, a.Key)
		elsewhere := slices.ContainsFunc(holders, func(node string) bool { return !s.SameSerial(slot, node, a.Nodes) })
		if len(holders) == 0 || elsewhere || !s.NoneCanSend(slot, a.Key, holders) {
			forgetAccepted(s, name)
		}
	}
}
