package state

import (
	"cmp"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/earlier"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/internal/cow"
)

// StillClosed returns the accounts that a restore has disabled and nobody has enabled since, sorted.
func (s *State) StillClosed() []string {
	if s.Backup.After == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.Backup.After.Closed), func(name string) bool {
		a, there := s.Accounts[name]
		return !there || !a.Disabled || !a.Created.Before(s.Backup.After.Time)
	})
}

func ProvedName(sha256, slot string) string { return sha256 + " " + slot }

// CarriedFiles returns the files that have a place, the newest first.
func CarriedFiles(s *State) (files []model.DrilledFile) {
	for _, f := range s.Backup.Files {
		if len(f.Places) > 0 {
			files = append(files, f)
		}
	}

	slices.SortFunc(files, func(a, b model.DrilledFile) int {
		return cmp.Or(cmp.Compare(b.Index, a.Index), b.Created.Compare(a.Created), cmp.Compare(a.SHA256, b.SHA256))
	})
	return files
}

// CarriedBackups returns the carried backups that count for keys of a slot, the newest first. Unlike a stored backup, one from before the
// last choice of cards does not count, because no node replaces it.
func CarriedBackups(s *State, slot string) (list []model.CarriedBackup) {
	files := CarriedFiles(s)
	if len(files) == 0 {
		return nil
	}

	needs := s.BackupNeeds(slot)
	for _, f := range files {
		keys, proved := s.Backup.Proved[ProvedName(f.SHA256, slot)]
		if proved && f.Opens == needs.Current && needs.Counts(model.StoredBackup{Opens: f.Opens, Under: keys.Under}) {
			list = append(list, model.CarriedBackup{DrilledFile: f, ProvedKeys: keys})
		}
	}
	return list
}

// Tested returns what drills have shown of a key, or the zero Tested.
func (s *State) Tested(slot, fp string) model.Tested {
	if len(s.Backup.Tested) == 0 { // fast path: this is called for every key
		return model.Tested{}
	}
	return s.Backup.Tested[model.DestructionName(slot, fp)]
}

const maxEarlierKeys = 20 // backups for a forgotten backup key do not count

// RetireBackupKey remembers the recovery code and the cards, before one of them changes.
func (s *State) RetireBackupKey() {
	code := s.Backup.Code.Digest()
	b := &s.Backup
	if s.Replays(earlier.EarlierBackupKeysForgotten) {
		return
	}
	if code == "" {
		return
	}
	e := model.EarlierKey{Opens: b.Opens(), Code: code, Need: b.Cards.Need}
	for _, k := range b.Cards.Known {
		if k.Share > 0 {
			e.Cards = append(e.Cards, k)
		}
	}
	b.Earlier = append([]model.EarlierKey{e}, b.Earlier[:min(len(b.Earlier), maxEarlierKeys-1)]...)
}

// BackupNeeds returns what a backup of a slot may need. The slot may have been removed. Without a label, no wrapping key is accepted.
func (s *State) BackupNeeds(label string) model.BackupNeeds {
	b := s.Backup
	return model.BackupNeeds{Current: b.Opens(), Earlier: b.StillOpen(), LacksCards: b.Cards.Lacking() > 0, Unproved: b.Unproved(), Slot: s.Labeled(label)}
}

// CurrentBackups returns the stored backups of a slot that count, by node.
func (s *State) CurrentBackups(slot string) (list []model.BackedUp) {
	if len(s.Backup.Keys) == 0 {
		return nil
	}

	needs := s.BackupNeeds(slot)
	for _, node := range cow.SortedKeys(s.Nodes) {
		list = append(list, model.BackedUp{Node: node, Slot: slot, Files: needs.Counting(s.BackedUp(node, slot))})
	}
	return list
}

// UsableBackups is CurrentBackups, but returns none while it is in doubt that anybody has the recovery code and cards.
func (s *State) UsableBackups(slot string) []model.BackedUp {
	if s.Backup.Unproved() {
		return nil
	}
	return s.CurrentBackups(slot)
}

// NewestBackupOf returns the newest reported backup of a key, if possible one on another machine.
func (s *State) NewestBackupOf(slot, fp string) (best model.StoredAt) {
	id := model.MarkID(fp)
	index := uint64(0)
	for _, node := range cow.SortedKeys(s.Nodes) {
		for _, f := range s.BackedUp(node, slot) {
			better := best.File == "" || (best.Local && !f.Local) || (best.Local == f.Local && f.Index > index)
			if _, has := id.Find(f.Keys); has && better {
				best = model.StoredAt{Node: node, Target: f.Target, File: f.File, Local: f.Local}
				index = f.Index
			}
		}
	}
	return best
}

// BackedUp returns what a node has reported for a slot.
func (s *State) BackedUp(node, slot string) []model.StoredBackup {
	return s.Backup.Keys[BackedUpName(node, slot)].Files
}

func BackedUpName(node, slot string) string { return node + " " + slot }

// A removed node no longer checks its files, so they do not count. But they may be the only backups of keys that cannot be backed up
// again. So the node's report on those keys stays in the State, under a name that no node can have.
const RemovedPrefix = "removed/"

// RemovedBackups is CurrentBackups for the files of removed nodes, which nobody checks.
func (s *State) RemovedBackups(slot string) (list []model.BackedUp) {
	for _, b := range s.Backup.Keys {
		if node, removed := strings.CutPrefix(b.Node, RemovedPrefix); removed && b.Slot == slot {
			list = append(list, model.BackedUp{Node: node, Slot: slot, Files: s.BackupNeeds(slot).Counting(b.Files)})
		}
	}
	slices.SortFunc(list, func(a, b model.BackedUp) int { return strings.Compare(a.Node, b.Node) })
	return list
}

func (s *State) SavedBy(m model.Meta) model.Saved {
	return model.Saved{By: m.Actor.String(), Node: m.Node, Time: m.Time, Version: s.Index}
}

// OutboundSecrets returns the IDs of the secrets that destinations and recipients need, also those that wait for approval.
func (s *State) OutboundSecrets() []string {
	var ids []string
	for _, d := range s.Destinations {
		ids = append(ids, d.Secret)
	}

	for _, r := range s.Recipients {
		ids = append(ids, r.Secret)
	}

	for _, a := range s.Approvals {
		if a.State != model.ApprovalWaiting || (a.Kind != model.ActDestinationSet && a.Kind != model.ActRecipientSet) {
			continue
		}
		switch cmd, _ := commands.DecodeCommand(a.Kind, a.Data); c := cmd.(type) {
		case *commands.SetDestination:
			ids = append(ids, c.Destination.Secret)
		case *commands.SetRecipient:
			ids = append(ids, c.Recipient.Secret)
		}
	}

	slices.Sort(ids)
	return slices.DeleteFunc(slices.Compact(ids), func(id string) bool { return id == "" })
}
