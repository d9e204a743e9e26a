package model

import (
	"crypto/sha256"
	"encoding/hex"
	"time"
)

// This file has the part of the State that is about backups: the public values of the recovery code, the schedule, and the result of each
// node's last backup.
//
// The keys in backups are wrapped for the backup key. A "lock" is an encoded hsm.Lock: the public half of that key, and its private half in
// an encrypted form that only the recovery code or smart cards open.

// The acts that choose what opens backups.
const (
	ActRecoveryCode = "backup.code"
	ActBackupCards  = "backup.cards"
)

// Limits of destinations, and of the public values of the recovery code.
const (
	MaxTargets       = 20
	RecoveryKeyBytes = 1665     // bytes of an encoded public key for ML-KEM-1024 with P-384
	MaxKeyLock       = 64 << 10 // for 5 of 9 smart cards
)

// Backup holds the replicated state of backups. Each node creates its own backups, which needs no secret: the recovery code
// is on paper, and the State has only the public values that seal a backup.
type Backup struct {
	Code  RecoveryCode           `json:"code,omitzero"`
	Cards BackupCards            `json:"cards,omitzero"`
	Plan  BackupPlan             `json:"plan,omitzero"`
	Runs  map[string][]BackupRun `json:"runs,omitempty"`     // by node: the result of its last backup to each destination
	After *Restored              `json:"restored,omitempty"` // the last restore of the whole cluster

	Drills []Drill `json:"drills,omitempty"` // the newest last

	Keys map[string]BackedUp `json:"keys,omitempty"` // by node and slot: see backup_stored.go

	Tested map[string]Tested `json:"tested,omitempty"` // by fingerprint and slot: see backup_drill.go

	Recheck  Recheck  `json:"recheck,omitzero"`
	Rollback Rollback `json:"rollback,omitzero"` // the last one

	Lost []LostHistory `json:"lost,omitempty" since:"8"` // the oldest first; read it with histories.Of

	Earlier []EarlierKey `json:"earlier,omitempty"` // the newest first

	OfficerLocks []SealedDomain `json:"officer_locks,omitempty" since:"8"` // replaced locks, without Key, that still have the SO PIN of a token

	Files  map[string]DrilledFile `json:"files,omitempty"`  // by SHA-256: see backup_carried.go
	Proved map[string]ProvedKeys  `json:"proved,omitempty"` // by that and slot
}

// IsZero reports whether nothing is known of backups.
func (b Backup) IsZero() bool {
	return b.Code.By == "" && b.Cards.IsZero() && b.Plan == (BackupPlan{}) && len(b.Runs) == 0 && b.After == nil && len(b.Drills) == 0 &&
		len(b.Keys) == 0 && len(b.Tested) == 0 && len(b.Recheck.Items) == 0 && len(b.Files) == 0 && len(b.Lost) == 0
}

// KeyLock returns the lock of the current backup key, or nil.
func (b Backup) KeyLock() []byte {
	if b.Cards.Need > 0 {
		return b.Cards.Lock
	}
	return b.Code.Lock
}

// RecoveryCode holds the public values of the code that opens all backups, but not the code.
type RecoveryCode struct {
	Public []byte    `json:"public"` // seals backups
	Owner  string    `json:"owner"`  // CertificateHash of the owner that Vouch is about
	Vouch  []byte    `json:"vouch"`  // lets the code confirm which cluster a backup belongs to
	Set    time.Time `json:"set"`
	By     string    `json:"by"`

	Lock []byte `json:"lock,omitempty"` // lets the code open, inside an HSM, the backup key for which the keys in backups are wrapped
}

// Digest returns the SHA-256 of the code's public key in hexadecimal, or "" if there is no code.
func (c RecoveryCode) Digest() string {
	if len(c.Public) == 0 {
		return ""
	}
	sum := sha256.Sum256(c.Public)
	return hex.EncodeToString(sum[:])
}

// BackupPlan says when nodes create backups.
type BackupPlan struct {
	Every int `json:"every,omitempty"` // hours; 0: 24
	At    int `json:"at,omitempty"`    // hour of the day, UTC, from which the hours are counted
}

// A BackupRun is the result of a node's last backup to one destination. Times are by the clock of that node.
type BackupRun struct {
	Target string    `json:"target"`           // the name of the destination in the node's configuration
	Time   time.Time `json:"time,omitzero"`    // when it was last attempted; zero if never
	Error  string    `json:"error,omitempty"`  // why that attempt failed
	Good   time.Time `json:"good,omitzero"`    // when it last succeeded; zero if never
	File   string    `json:"file,omitempty"`   // the file of the last successful backup
	Size   int64     `json:"size,omitempty"`   // its size in bytes
	Before int64     `json:"before,omitempty"` // the size of the successful one before it
	Local  bool      `json:"local,omitempty"`  // the destination is on the machine of the node

	// Opens is a digest that describes the newest backup there that can be restored, as are Guards and Codes; see catalog.OpensOf.
	// They are empty if there is none.
	Opens  string `json:"opens,omitempty"`
	Guards string `json:"guards,omitempty"`
	Codes  string `json:"codes,omitempty"`

	Unlisted string `json:"unlisted,omitempty"` // why the node cannot verify that its backups are still there

	Newest NewestBackup `json:"newest,omitzero"` // the backup that Opens, Guards and Codes describe

	Address string `json:"address,omitempty"` // the directory or URL of the destination

	// Refused is set if the node's HSM refused keys for its last backup. It is the latest time at which one of them became due.
	Refused time.Time `json:"refused,omitzero"`
}

// A NewestBackup is the newest backup at a destination that can be restored.
type NewestBackup struct {
	File    string    `json:"file"`
	ID      string    `json:"id"`
	Created time.Time `json:"created"`
	Index   uint64    `json:"index"` // the log index of the state in it
}

// CheckValue returns the beginning of a digest, for users to compare.
func CheckValue(digest string) string {
	if len(digest) < 16 {
		return ""
	}
	return digest[:4] + " " + digest[4:8] + " " + digest[8:12] + " " + digest[12:16]
}
