package model

import (
	"slices"
	"time"
)

// An Acceptance is a person's decision that a key which cannot be copied stays where it is. Such a key is not reported as
// missing on other nodes, nor in backups while those are no worse than they were then.
type Acceptance struct {
	Slot   string    `json:"slot"`
	Key    string    `json:"key"`   // the fingerprint of the key
	Nodes  []string  `json:"nodes"` // the nodes that had it then
	Time   time.Time `json:"time"`
	By     string    `json:"by"`
	Reason string    `json:"reason"` // why it stays, for people

	Backup BackupState `json:"backup,omitempty"` // what was accepted; empty if an earlier version has recorded it
}

// A BackupState says what the stored backups have of a key.
type BackupState string

// The backup states.
const (
	BackupNone          BackupState = "none"
	BackupOutdatedLocal BackupState = "outdated-local" // earlier names or certificates, on the machine of a node
	BackupOutdated      BackupState = "outdated"       // the same on another machine
	BackupCurrent       BackupState = "current"
)

// BackupStates lists the backup states, the worst first.
var BackupStates = []BackupState{BackupNone, BackupOutdatedLocal, BackupOutdated, BackupCurrent}

// Covers reports whether the backups of the key are at least as good as those that were accepted.
func (a Acceptance) Covers(now BackupState) bool {
	return slices.Index(BackupStates, now) >= slices.Index(BackupStates, a.Backup)
}
