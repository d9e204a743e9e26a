package model

import (
	"bytes"
	"crypto/sha256"
	"sort"
	"time"
)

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
	MaxKeyMarks    = 2 * MaxKeys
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
