package fsm

import (
	"bytes"
	"crypto/sha256"
	"slices"
	"sort"
	"strings"
	"time"
)

// Each node keeps a catalog of its stored backups, and reports only what the others need: for each key, the newest file that restores it.
// So the state grows with the keys, not with the backups. Package node/coverage/catalog reads and writes these reports.
//
// A "mark" is the record of one key in such a report. It has KeyMarkSize bytes, and begins with the key's KeyMarkID.

// BackedUp lists the stored backups of a node that restore the keys of a slot.
type BackedUp struct {
	Node  string         `json:"node"`
	Slot  string         `json:"slot"`
	Files []StoredBackup `json:"files"` // the newest first
}

// A StoredBackup is a file that its node has read from a destination, and has found there since.
type StoredBackup struct {
	Target  string    `json:"target"`
	File    string    `json:"file"`
	ID      string    `json:"id"`
	Created time.Time `json:"created"`         // by the clock of its node
	Index   uint64    `json:"index"`           // of the state in it; orders backups regardless of clocks
	Local   bool      `json:"local,omitempty"` // it is on the machine of its node
	Opens   string    `json:"opens"`           // digest of the recovery code and the backup key that it needs
	Keys    []byte    `json:"keys"`            // those for which it is the newest, KeyMarkSize bytes each

	Under string `json:"under,omitempty"` // the ID of the wrapping key that they need as well
}

// Limits of a ReportBackedUp, which fits one command: a key is listed twice at most, for its own machine and for others.
const (
	KeyMarkSize    = 16
	MaxKeyMarks    = 2 * maxKeys
	MaxStoredFiles = 200
)

// A KeyMarkID is the part of a mark that identifies the key: a prefix of a hash of its fingerprint. Marks are sorted by it.
type KeyMarkID [12]byte

// MarkID returns the KeyMarkID of a key.
func MarkID(fingerprint string) KeyMarkID {
	sum := sha256.Sum256([]byte(fingerprint))
	return KeyMarkID(sum[:len(KeyMarkID{})])
}

// Find returns the position of the key's mark among marks, and whether it is there.
func (id KeyMarkID) Find(marks []byte) (int, bool) {
	return sort.Find(len(marks)/KeyMarkSize, func(i int) int { return bytes.Compare(id[:], marks[i*KeyMarkSize:][:len(id)]) })
}

// StoredAt says where a node has stored a backup.
type StoredAt struct {
	Node   string `json:"node"`
	Target string `json:"target"` // the name of the destination
	File   string `json:"file"`
	Local  bool   `json:"local,omitempty"` // it is on the machine of that node
}

// newestBackupOf returns the newest reported backup of a key, if possible one on another machine.
func (s *State) newestBackupOf(slot, fp string) (best StoredAt) {
	id := MarkID(fp)
	index := uint64(0)
	for _, node := range sorted(s.Nodes) {
		for _, f := range s.BackedUp(node, slot) {
			better := best.File == "" || (best.Local && !f.Local) || (best.Local == f.Local && f.Index > index)
			if _, has := id.Find(f.Keys); has && better {
				best = StoredAt{node, f.Target, f.File, f.Local}
				index = f.Index
			}
		}
	}
	return best
}

// BackedUp returns what a node has reported for a slot.
func (s *State) BackedUp(node, slot string) []StoredBackup {
	return s.Backup.Keys[backedUpName(node, slot)].Files
}

func backedUpName(node, slot string) string { return node + " " + slot }

// ReportBackedUp replaces what its node has reported for a slot.
type ReportBackedUp struct {
	Slot  string         `json:"slot"`
	Files []StoredBackup `json:"files"`
}

func (c *ReportBackedUp) Kind() string               { return "backup.keys" }
func (c *ReportBackedUp) rules() rules               { return report(naming(c.Slot)) }
func (c *ReportBackedUp) describe() (string, string) { return "slot/" + c.Slot, "" }

func (c *ReportBackedUp) validate() error {
	marks := 0
	for _, f := range c.Files {
		if len(f.Keys) == 0 || len(f.Keys)%KeyMarkSize != 0 {
			return Errorf(Invalid, "the list of the keys in a backup has %d bytes", len(f.Keys))
		}
		marks += len(f.Keys) / KeyMarkSize
		if err := check(checkText("wrapping key", f.Under, maxText),
			checkName("name of the destination", f.Target), checkText("the file name of the backup", f.File, maxText),
			checkToken("id of the backup", f.ID), checkInstant("time of the backup", f.Created), checkHash("digest of what opens the backup", f.Opens)); err != nil {
			return err
		}
	}

	return check(checkLabel(c.Slot), checkRange("number of backups", len(c.Files), 0, MaxStoredFiles),
		checkRange("number of keys in backups", marks, 0, MaxKeyMarks))
}

func (c *ReportBackedUp) apply(s *State, m Meta) error {
	s.completeAcceptances(c.Slot)
	if len(c.Files) == 0 {
		s.forgetBackedUp(m.Node, c.Slot)
		return nil
	}
	if _, err := s.slot(c.Slot); err != nil {
		return err
	}
	s.Backup.Keys = with(s.Backup.Keys, backedUpName(m.Node, c.Slot), BackedUp{Node: m.Node, Slot: c.Slot, Files: c.Files})
	return nil
}

func (s *State) forgetBackedUp(node, slot string) {
	if s.Backup.Keys = without(s.Backup.Keys, backedUpName(node, slot)); len(s.Backup.Keys) == 0 {
		s.Backup.Keys = nil // as a snapshot has it
	}
}

// A removed node no longer checks its files, so they do not count. But they may be the only backups of keys that cannot be backed up
// again. So the node's report on those keys stays in the State, under a name that no node can have.
const removedPrefix = "removed/"

// keepBackupsOf keeps the part of a leaving node's report that lists the only backups of keys on other machines. It also drops what was
// kept at earlier removals and is no longer needed.
func (s *State) keepBackupsOf(leaving string) {
	if s.replays(backupsEndWithNodes) {
		return
	}
	for _, name := range sorted(s.Backup.Keys) {
		if b := s.Backup.Keys[name]; strings.HasPrefix(b.Node, removedPrefix) {
			s.forgetBackedUp(b.Node, b.Slot)
			s.keepNeeded(b, leaving)
		}
	}
	for _, slot := range sorted(s.Slots) {
		files := slices.Concat(s.BackedUp(leaving, slot), s.BackedUp(removedPrefix+leaving, slot))
		s.keepNeeded(BackedUp{removedPrefix + leaving, slot, files}, leaving)
	}
}

// keepNeeded stores a report with only the keys that are still expected, and that no remaining node has backed up on another machine.
func (s *State) keepNeeded(b BackedUp, leaving string) {
	needed := map[KeyMarkID]bool{}
	for _, inv := range s.Keys[b.Slot] {
		for fp := range inv.List().Fingerprints() {
			needed[MarkID(fp)] = true
		}
	}

	for _, v := range s.Vanished {
		if v.Slot == b.Slot {
			needed[MarkID(v.Key.Fingerprint)] = true
		}
	}

	// take returns the marks of the needed keys that f has on another machine. These keys then count as no longer needed.
	take := func(f StoredBackup) (marks []byte) {
		for mark := range slices.Chunk(f.Keys, KeyMarkSize) {
			if id := KeyMarkID(mark); needed[id] && !f.Local {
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

	var files []StoredBackup
	for _, f := range b.Files {
		if f.Keys = take(f); len(f.Keys) > 0 && len(files) < MaxStoredFiles {
			files = append(files, f)
		}
	}

	b.Files = files
	if len(files) > 0 {
		s.Backup.Keys = with(s.Backup.Keys, backedUpName(b.Node, b.Slot), b)
	}
}

// RemovedBackups is CurrentBackups for the files of removed nodes, which nobody checks.
func (s *State) RemovedBackups(slot string) (list []BackedUp) {
	for _, b := range s.Backup.Keys {
		if node, removed := strings.CutPrefix(b.Node, removedPrefix); removed && b.Slot == slot {
			list = append(list, BackedUp{node, slot, s.BackupNeeds(slot).counting(b.Files)})
		}
	}
	slices.SortFunc(list, func(a, b BackedUp) int { return strings.Compare(a.Node, b.Node) })
	return list
}
