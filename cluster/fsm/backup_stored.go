package fsm

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/cow"
)

// Each node keeps a catalog of its stored backups, and reports only what the others need: for each key, the newest file that restores it.
// So the state grows with the keys, not with the backups. Package node/coverage/catalog reads and writes these reports.
//
// A "mark" is the record of one key in such a report. It has KeyMarkSize bytes, and begins with the key's KeyMarkID.

func applyReportBackedUp(c *commands.ReportBackedUp, s *state.State, m model.Meta) error {
	completeAcceptances(s, c.Slot)
	if len(c.Files) == 0 {
		forgetBackedUp(s, m.Node, c.Slot)
		return nil
	}
	if _, err := s.FindSlot(c.Slot); err != nil {
		return err
	}
	s.Backup.Keys = cow.With(s.Backup.Keys, state.BackedUpName(m.Node, c.Slot), model.BackedUp{Node: m.Node, Slot: c.Slot, Files: c.Files})
	return nil
}

func forgetBackedUp(s *state.State, node, slot string) {
	if s.Backup.Keys = cow.Without(s.Backup.Keys, state.BackedUpName(node, slot)); len(s.Backup.Keys) == 0 {
		s.Backup.Keys = nil // as a snapshot has it
	}
}

// keepBackupsOf keeps the part of a leaving node's report that lists the only backups of keys on other machines. It also drops what was
// kept at earlier removals and is no longer needed.
func keepBackupsOf(s *state.State, leaving string) {
	if s.Replays(earlier.BackupsEndWithNodes) {
		return
	}
	for _, name := range cow.SortedKeys(s.Backup.Keys) {
		if b := s.Backup.Keys[name]; strings.HasPrefix(b.Node, state.RemovedPrefix) {
			forgetBackedUp(s, b.Node, b.Slot)
			keepNeeded(s, b, leaving)
		}
	}
	for _, slot := range cow.SortedKeys(s.Slots) {
		files := slices.Concat(s.BackedUp(leaving, slot), s.BackedUp(state.RemovedPrefix+leaving, slot))
		keepNeeded(s, model.BackedUp{Node: state.RemovedPrefix + leaving, Slot: slot, Files: files}, leaving)
	}
}

// keepNeeded stores a report with only the keys that are still expected, and that no remaining node has backed up on another machine.
func keepNeeded(s *state.State, b model.BackedUp, leaving string) {
	needed := map[model.KeyMarkID]bool{}
	for _, inv := range s.Keys[b.Slot] {
		for fp := range inv.List().Fingerprints() {
			needed[model.MarkID(fp)] = true
		}
	}

	for _, v := range s.Vanished {
		if v.Slot == b.Slot {
			needed[model.MarkID(v.Key.Fingerprint)] = true
		}
	}

	// take returns the marks of the needed keys that f has on another machine. These keys then count as no longer needed.
	take := func(f model.StoredBackup) (marks []byte) {
		for mark := range slices.Chunk(f.Keys, model.KeyMarkSize) {
			if id := model.KeyMarkID(mark); needed[id] && !f.Local {
				marks = append(marks, mark...)
				needed[id] = false
			}
		}
		return marks
	}

	// Strike out the keys that the remaining nodes have backed up, and then keep the files of b that have any of the rest.
	for _, other := range s.CurrentBackups(b.Slot) {
		for _, f := range other.Files {
			if other.Node != leaving {
				take(f)
			}
		}
	}

	var files []model.StoredBackup
	for _, f := range b.Files {
		if f.Keys = take(f); len(f.Keys) > 0 && len(files) < model.MaxStoredFiles {
			files = append(files, f)
		}
	}

	b.Files = files
	if len(files) > 0 {
		s.Backup.Keys = cow.With(s.Backup.Keys, state.BackedUpName(b.Node, b.Slot), b)
	}
}
