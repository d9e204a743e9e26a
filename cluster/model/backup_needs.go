package model

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"
)

// This file decides whether the cluster has what a backup needs. The rule on losses, the verdict, retention and the restore all ask it.
// Its answers decide whether commands are refused, so they must be the same in all versions.

// BackupNeeds says what a backup of a slot may need, if the cluster is to restore it: the current recovery code, cards that are in use,
// the slot's wrapping key, and its key domain.
//
// A backup names its recovery code and cards by one digest, which the methods take as opens: see BackupOpens.
type BackupNeeds struct {
	Current    string   // the digest of new backups
	Earlier    []string // those from before the cards were last chosen, as far as the current code and cards still open them
	LacksCards bool     // too many of the cards for new backups are lost
	Unproved   bool     // it is in doubt that anybody has the recovery code and the cards; see Backup.Unproved

	Slot Slot
}

// Counts reports whether the cluster has all that a stored backup needs.
func (n BackupNeeds) Counts(f StoredBackup) bool { return n.Opens(f.Opens) && n.Slot.Unwraps(f.Under) }

// Opens reports whether the recovery code and the cards that are left open a backup.
func (n BackupNeeds) Opens(opens string) bool {
	return slices.Contains(n.Earlier, opens) || (opens == n.Current && !n.LacksCards)
}

// InUse is Opens, but also true while cards for new backups are lost. Nodes keep and report such backups, because a card may be found.
func (n BackupNeeds) InUse(opens string) bool {
	return opens == n.Current || slices.Contains(n.Earlier, opens)
}

// ReachesDomain reports whether the key domain of the slot, if it has one, is locked for a recovery code and cards that are in use. A new
// token needs that to get protected keys. The rule on losses does not ask for it, because the domain can still be relocked.
func (n BackupNeeds) ReachesDomain() bool {
	d := n.Slot.Domain
	return d.ID == "" || n.InUse(BackupOpens(d.Sealed.Code, d.Sealed.Lock))
}

// SameSecrets reports whether n and other accept the same recovery code and cards.
func (n BackupNeeds) SameSecrets(other BackupNeeds) bool {
	return n.Current == other.Current && slices.Equal(n.Earlier, other.Earlier) && n.LacksCards == other.LacksCards && n.Unproved == other.Unproved
}

// Counting returns the files that count.
func (n BackupNeeds) Counting(files []StoredBackup) []StoredBackup {
	return slices.DeleteFunc(slices.Clone(files), func(f StoredBackup) bool { return !n.Counts(f) })
}

// Opens returns the digest of the recovery code and the backup key that new backups need.
func (b Backup) Opens() string { return BackupOpens(b.Code.Digest(), b.KeyLock()) }

// BackupOpens returns StoredBackup.Opens for the digest of a recovery code and the lock of a backup key.
func BackupOpens(code string, lock []byte) string {
	var compact bytes.Buffer // the manifest of a backup has the lock as indented JSON
	if json.Compact(&compact, lock) == nil {
		lock = compact.Bytes()
	}
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%s %x\n", code, lock)))
}
