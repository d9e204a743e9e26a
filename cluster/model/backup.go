package model

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"sort"
	"time"
)

// This file has the part of the State that is about backups: the public values of the recovery code, the schedule, and the result of each
// node's last backup.
//
// The keys in backups are wrapped for the backup key. A "lock" is an encoded hsm.Lock: the public half of that key, and its private half in
// an encrypted form that only the recovery code or smart cards open.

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

	Earlier []EarlierKey `json:"earlier,omitempty"` // the newest first

	Files  map[string]DrilledFile `json:"files,omitempty"`  // by SHA-256: see backup_carried.go
	Proved map[string]ProvedKeys  `json:"proved,omitempty"` // by that and slot
}

// IsZero reports whether nothing is known of backups.
func (b Backup) IsZero() bool {
	return b.Code.By == "" && b.Cards.IsZero() && b.Plan == (BackupPlan{}) && len(b.Runs) == 0 && b.After == nil && len(b.Drills) == 0 &&
		len(b.Keys) == 0 && len(b.Tested) == 0 && len(b.Recheck.Items) == 0 && len(b.Files) == 0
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

// Limits of what nodes report.
const (
	MaxTargets      = 20
	RecoveryKey     = 1665 // bytes of an encoded public key for ML-KEM-1024 with P-384
	ActRecoveryCode = "backup.code"
	MaxKeyLock      = 64 << 10 // for 5 of 9 smart cards
)

// CheckValue returns the beginning of a digest, for users to compare.
func CheckValue(digest string) string {
	if len(digest) < 16 {
		return ""
	}
	return digest[:4] + " " + digest[4:8] + " " + digest[8:12] + " " + digest[12:16]
}

// A DrillFailure says which backups count for a key that has failed in a drill. It is never changed, only replaced.
type DrillFailure struct {
	Nodes map[string]DrilledBackups `json:"nodes"` // by the node that created the backups
}

// DrilledBackups names two backups of a node by the log index of their states; 0 is none.
type DrilledBackups struct {
	Failed   uint64 `json:"failed,omitempty"`   // the newest in which the key has failed
	Verified uint64 `json:"verified,omitempty"` // a backup in which a later drill has verified the key
}

// Repaired reports whether later backups can be relied on again. That needs a verified backup that is not older than the failed one.
func (b DrilledBackups) Repaired() bool { return b.Verified >= b.Failed }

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

const (
	ActDestinationSet = "destination.set" // the policy also covers removing one
	ActRecipientSet   = "recipient.set"   // the policy also covers removing one

	MaxOutbound   = 10 // destinations, and as many recipients
	MaxMailTo     = 20
	MaxAddress    = 255
	MaxHostKey    = 2 << 10
	MaxIssuersPEM = 16 << 10
)

// A Destination is a place where all nodes store their backups.
type Destination struct {
	Name      string `json:"name"`
	Address   string `json:"address"`              // a directory, https://host/bucket/prefix, or sftp://user@host/directory
	Region    string `json:"region,omitempty"`     // of an S3 store
	Issuers   string `json:"issuers,omitempty"`    // CA certificates for an S3 store, in PEM format; empty: those that the machine trusts
	HostKey   string `json:"host_key,omitempty"`   // the public key of an SFTP server
	PublicKey string `json:"public_key,omitempty"` // the key with which the nodes log in to an SFTP server, for its authorized_keys
	Secret    string `json:"secret_id,omitempty"`  // identifies its secrets, which only the nodes have; empty if it needs none
	Saved     Saved  `json:"saved,omitzero"`
}

// A Recipient gets notifications, from any node.
type Recipient struct {
	Name      string       `json:"name"`
	Kind      string       `json:"kind"`    // mail, slack, teams, alertmanager or json
	Address   string       `json:"address"` // host:port of a mail server, or the scheme, host and port of a webhook, whose URL is a secret
	To        List[string] `json:"to,omitzero"`
	From      string       `json:"from,omitempty"`
	User      string       `json:"user,omitempty"`
	TLS       string       `json:"tls,omitempty"`     // starttls, implicit or none; empty: by the port or the scheme
	Issuers   string       `json:"issuers,omitempty"` // CA certificates for the server, in PEM format; empty: those that the machine trusts
	Severity  string       `json:"severity"`          // the least severe problems that it gets: bad, warn or info
	Approvals bool         `json:"approvals"`         // it also gets requests that wait for approval
	KeyLabels bool         `json:"key_labels"`        // messages may contain the labels of keys
	Secret    string       `json:"secret_id,omitempty"`
	Saved     Saved        `json:"saved,omitzero"`
}

// Saved says who last set a destination or recipient.
type Saved struct {
	By      string    `json:"by"`
	Node    string    `json:"node"` // where its secrets were entered
	Time    time.Time `json:"time"`
	Version uint64    `json:"version"` // increases with each change
}
