package model

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"time"
)

// Limits of the smart cards for backups.
const (
	MaxBackupCards = 100
	MaxCardShares  = 9
	MaxHolderName  = 100
)

// BackupCards holds the smart cards for backups. Once cards protect the keys in backups, those keys are never again written
// for the recovery code alone: if a card is lost, the remaining cards get a new backup key.
type BackupCards struct {
	Known []BackupCard `json:"known,omitempty"` // in the order in which they were registered
	Need  int          `json:"need,omitempty"`  // how many of those with a share open the keys; 0: the recovery code alone does
	Lock  []byte       `json:"lock,omitempty"`  // of the backup key
	Set   time.Time    `json:"set,omitzero"`
	By    string       `json:"by,omitempty"`
}

// A BackupCard is identified by its public key, because programs read different serial numbers from the same card.
type BackupCard struct {
	Point  []byte    `json:"point"` // uncompressed, on P-256, P-384 or P-521
	Holder string    `json:"holder"`
	Added  time.Time `json:"added"`
	By     string    `json:"by"`
	Share  int       `json:"share,omitempty"` // the number of the share that it opens, from 1; 0: none

	Lost bool `json:"lost,omitempty"` // a custodian who also used it has removed it as lost
}

// IsZero reports whether no card is known.
func (c BackupCards) IsZero() bool { return len(c.Known) == 0 && c.Need == 0 }

// Check returns the check value by which users tell cards apart.
func (c BackupCard) Check() string { return CardCheck(c.Point) }

// CardCheck returns the check value of the card with this public key.
func CardCheck(point []byte) string {
	sum := sha256.Sum256(point)
	return CheckValue(hex.EncodeToString(sum[:]))
}

// Find returns the index in c.Known of the card with this public key, or -1.
func (c BackupCards) Find(point []byte) int {
	return slices.IndexFunc(c.Known, func(k BackupCard) bool { return bytes.Equal(k.Point, point) })
}

// InUse reports whether a card opens new backups, and is not lost.
func (c BackupCards) InUse(point []byte) bool {
	i := c.Find(point)
	return i >= 0 && c.Known[i].Share > 0 && !c.Known[i].Lost
}

func CheckPoint(p []byte) error {
	if n := len(p); (n != 65 && n != 97 && n != 133) || p[0] != 4 {
		return Errorf(Invalid, "the public key of a card is a point on P-256, P-384 or P-521")
	}
	return nil
}

// Digest identifies the backup key that cards open. It is "" if there is none.
func (c BackupCards) Digest() string {
	if len(c.Lock) == 0 {
		return ""
	}
	sum := sha256.Sum256(c.Lock)
	return hex.EncodeToString(sum[:])
}

// Lacking returns how many more people with a card that is not lost it would take to open the keys in backups.
func (c BackupCards) Lacking() int {
	shares := map[int]bool{}
	for _, k := range c.Known {
		if k.Share > 0 && !k.Lost {
			shares[k.Share] = true
		}
	}
	return max(0, c.Need-len(shares))
}
