package model

import "slices"

// Each choice of smart cards creates a new backup key. The State remembers the earlier backup keys, because their backups still count as
// long as the current recovery code and cards open them.

// An EarlierKey says what opens the backups from before a change of the recovery code or the cards.
type EarlierKey struct {
	Opens string       `json:"opens"` // see BackupOpens
	Code  string       `json:"code"`  // the digest of the recovery code
	Need  int          `json:"need,omitempty"`
	Cards []BackupCard `json:"cards,omitempty"` // those that had a share
}

// StillOpen returns the Opens of the earlier backups that need only the current recovery code and cards in use.
func (b Backup) StillOpen() (list []string) {
	for _, e := range b.Earlier {
		// Take the cards of that time, and count those as lost that are no longer in use.
		then := BackupCards{Need: e.Need, Known: slices.Clone(e.Cards)}
		for i, k := range then.Known {
			then.Known[i].Lost = !b.Cards.InUse(k.Point)
		}
		if then.Lacking() == 0 && e.Code == b.Code.Digest() {
			list = append(list, e.Opens)
		}
	}
	return list
}
