package model

import (
	"slices"
	"time"
)

// Items of a Recheck.
const (
	ItemChanges = "changes" // only after a rollback
	ItemCode    = "code"
	ItemCards   = "cards"
	ItemPeople  = "people"
)

// A Recheck holds what people have to check after the last forced recovery or rollback.
type Recheck struct {
	Time      time.Time   `json:"time"`
	Items     []string    `json:"items"`
	Open      []string    `json:"open,omitempty"`
	Dismissed []Dismissal `json:"dismissed,omitempty"`
}

// Asks reports whether an item is open.
func (r Recheck) Asks(item string) bool { return slices.Contains(r.Open, item) }

// Unproved reports whether backups may be for a recovery code or smart cards that nobody has any more.
func (b Backup) Unproved() bool { return b.Recheck.Asks(ItemCode) || b.Recheck.Asks(ItemCards) }

// A BackupPoint says where in the history of its cluster a stored backup was created.
type BackupPoint struct {
	ID         string    `json:"id"`
	File       string    `json:"file"` // "destination/file"
	Node       string    `json:"node"`
	Key        string    `json:"key"` // KeyHash of the identity that has signed it
	Created    time.Time `json:"created"`
	Generation string    `json:"generation,omitempty"`
	Seq        uint64    `json:"seq"` // of the last audit entry
	Hash       string    `json:"hash"`
}

// A Rollback records that a backup has changes which the cluster has lost.
type Rollback struct {
	Time  time.Time   `json:"time"` // when that was found
	Later BackupPoint `json:"later"`
}
