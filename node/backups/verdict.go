package backups

import (
	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/node/coverage/catalog"
)

// A Verdict says what is wrong with a backup that was just stored. It is empty if nothing is.
type Verdict struct {
	// Lacks are the keys that the backup has left out, from the slots in which a key has no other current backup, and was not accepted.
	Lacks []backup.LeftOut `json:"lacks,omitempty"`

	// Unsaved are those of them that no current backup has. The file itself names no keys, because it can be read without the recovery code.
	Unsaved []catalog.Key `json:"not_backed_up,omitempty"`

	Unrestorable bool `json:"unrestorable,omitempty"` // the recovery code was not entered again since the cluster got a new owner
}

// Judge returns the verdict on a backup that Run has stored.
func (b *Backups) Judge(m backup.Manifest) Verdict {
	lacks, unsaved := b.verified().Gaps(b.h.State(), b.h.Name(), m.LeftOut)
	return Verdict{Lacks: lacks, Unsaved: unsaved, Unrestorable: len(m.Vouch) == 0}
}
