package model

import (
	"cmp"
	"strings"
	"time"
)

// Limits of carried backups.
const (
	MaxCarried   = 20  // files with a place
	MaxUncarried = 5   // files that wait for their first place
	MaxPlaces    = 5   // of one file
	MaxPlace     = 200 // bytes of a place, and of a file's name
)

// A DrilledFile is a backup file in which a drill has verified keys.
type DrilledFile struct {
	SHA256  string    `json:"sha256"` // of the file, as the drill has read it
	Name    string    `json:"name"`   // at its first place
	ID      string    `json:"id"`     // of the backup in it
	Node    string    `json:"node"`   // the node that created the backup
	Created time.Time `json:"created"`
	Index   uint64    `json:"index"`  // of the state in it
	Opens   string    `json:"opens"`  // see BackupOpens
	Guards  string    `json:"guards"` // see catalog.Guards
	Signed  string    `json:"signed"` // see catalog.Signed

	Drilled time.Time `json:"drilled,omitzero"` // when a drill last verified keys in it; apply sets it
	Void    string    `json:"void,omitempty"`   // VoidFailed or VoidHistory, if it needs another drill
	Places  []KeptAt  `json:"places,omitempty"`
}

// Reasons for which a DrilledFile needs another drill.
const (
	VoidFailed  = "drill-failed"
	VoidHistory = "history-changed" // a restore, forced recovery or rollback may have brought back a record that a person had removed
)

// KeptAt is a person's statement of where a backup file is kept.
type KeptAt struct {
	Place string    `json:"place"`
	File  string    `json:"file"` // the name of the file there
	By    string    `json:"by"`
	Time  time.Time `json:"time"`
}

// Who names the person. Its result is part of the protocol, because refusals and audit entries have it.
func (k KeptAt) Who() string {
	kind, name, _ := strings.Cut(k.By, "/")
	if kind == ByConsole {
		return strings.TrimSpace(name + " (command line)")
	}
	return cmp.Or(name, k.By)
}

// ProvedKeys are the keys of one slot that a drill has verified in a DrilledFile.
type ProvedKeys struct {
	Slot  string `json:"slot"`
	Keys  []byte `json:"keys"`            // as in StoredBackup
	Under string `json:"under,omitempty"` // likewise
}

// A CarriedBackup is a file that people keep, with its keys of one slot.
type CarriedBackup struct {
	DrilledFile
	ProvedKeys
}

// CheckPlace refuses text that cannot be the place of a carried backup.
func CheckPlace(place string) error { return CheckLine("the place", place, MaxPlace) }
