package backups

import "github.com/keyferry/keyferry/backup"

// A Verdict says what is wrong with a backup that was just stored. It is empty if nothing is.
type Verdict struct {
	// Lacks are the keys that the backup has left out, from the slots in which a key has no other current backup, and was not accepted.
	Lacks []backup.LeftOut `json:"lacks,omitempty"`

	Unrestorable bool `json:"unrestorable,omitempty"` // the recovery code was not entered again since the cluster got a new owner
}

// Judge returns the verdict on a backup that Run has stored.
func (b *Backups) Judge(m backup.Manifest) Verdict {
	return Verdict{Lacks: b.verified().Gaps(b.h.State(), b.h.Name(), m.LeftOut), Unrestorable: len(m.Vouch) == 0}
}
