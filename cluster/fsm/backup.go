package fsm

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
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
	maxTargets   = 20
	recoveryKey  = 1665 // bytes of an encoded public key for ML-KEM-1024 with P-384
	recoveryCode = "backup.code"
	maxKeyLock   = 64 << 10 // for 5 of 9 smart cards
)

// SetRecoveryCode sets the recovery code, replaces it, or lets the same code confirm the current owner of the cluster.
type SetRecoveryCode struct {
	Public   []byte `json:"public"`
	Owner    string `json:"owner"` // CertificateHash
	Vouch    []byte `json:"vouch"`
	Replaces string `json:"replaces,omitempty"` // Digest of the code that its author wants to replace
	Lock     []byte `json:"lock,omitempty"`     // of a new backup key; if empty, the current one stays
}

func (c *SetRecoveryCode) Kind() string { return recoveryCode }
func (c *SetRecoveryCode) rules() rules { return personal(noScope, noEffects) }

func (c *SetRecoveryCode) describe() (string, string) {
	detail := "check value " + CheckValue(RecoveryCode{Public: c.Public}.Digest())
	if c.Replaces != "" {
		detail += ", instead of " + CheckValue(c.Replaces)
	}
	return "backup/recovery-code", detail
}

// CheckValue returns the beginning of a digest, for users to compare.
func CheckValue(digest string) string {
	if len(digest) < 16 {
		return ""
	}
	return digest[:4] + " " + digest[4:8] + " " + digest[8:12] + " " + digest[12:16]
}

func (c *SetRecoveryCode) validate() error {
	if len(c.Lock) > maxKeyLock {
		return Errorf(Invalid, "the lock of the backup key has %d bytes; at most %d are allowed", len(c.Lock), maxKeyLock)
	}
	if len(c.Public) != recoveryKey || len(c.Vouch) != sha256.Size {
		return Errorf(Invalid, "the public key of the recovery code or its confirmation has a wrong length")
	}
	return check(optional(c.Replaces, checkHash("digest of the recovery code to replace", c.Replaces)),
		checkHash("hash of the owner certificate", c.Owner))
}

func (c *SetRecoveryCode) apply(s *State, m Meta) error {
	next := RecoveryCode{Public: c.Public, Owner: c.Owner, Vouch: c.Vouch, Set: m.Time, By: m.Actor.String(), Lock: c.Lock}
	old := s.Backup.Code
	switch {
	case c.Owner != CertificateHash(s.Cluster.Owner):
		return refuse("recovery-owner-changed")
	case old.Digest() == next.Digest(): // the code stays, and confirms the current owner
		next.Set = old.Set
		next.By = old.By
		if len(next.Lock) == 0 {
			next.Lock = old.Lock
		}
	case old.Digest() != c.Replaces && c.Replaces == "":
		return refuse("recovery-code-exists", old.Set.UTC().Format("2006-01-02"))
	case old.Digest() != c.Replaces:
		return refuse("recovery-code-changed")
	default:
		s.retireBackupKey()
	}

	if s.Backup.Cards.Need > 0 {
		next.Lock = nil // only the cards open the backup key: see BackupCards.Lock
	}

	s.Backup.Code = next
	s.rechecked(ItemCode)
	return nil
}

// SetBackupPlan sets when nodes create backups.
type SetBackupPlan struct {
	Every int `json:"every"`
	At    int `json:"at"`
}

func (c *SetBackupPlan) Kind() string { return "backup.plan" }
func (c *SetBackupPlan) rules() rules { return scriptable(noScope, noEffects) }
func (c *SetBackupPlan) describe() (string, string) {
	return "backup/plan", "every " + plural(c.Every, "hour")
}

func (c *SetBackupPlan) validate() error {
	return check(checkRange("the hours between two backups", c.Every, 1, 7*24), checkRange("the hour of the day", c.At, 0, 23))
}

func (c *SetBackupPlan) apply(s *State, _ Meta) error {
	s.Backup.Plan = BackupPlan(*c)
	return nil
}

// ReportBackups is a node's report on its backups, for all its destinations.
type ReportBackups struct {
	Runs []BackupRun `json:"runs"`
}

func (c *ReportBackups) Kind() string               { return "backup.report" }
func (c *ReportBackups) rules() rules               { return report(noScope) }
func (c *ReportBackups) describe() (string, string) { return "backup/node", "" }

func (c *ReportBackups) validate() error {
	if len(c.Runs) > maxTargets {
		return Errorf(Invalid, "%d places for backups; at most %d are allowed", len(c.Runs), maxTargets)
	}

	for _, r := range c.Runs {
		if r.Size < 0 || r.Before < 0 {
			return Errorf(Invalid, "the size of a backup is negative")
		}
		if err := check(checkName("name of the place for backups", r.Target), checkInstant("the last backup", r.Time), checkInstant("the last good backup", r.Good),
			checkText("why the backup failed", r.Error, maxText), checkText("the file name of the backup", r.File, maxText),
			checkText("the address of the destination", r.Address, maxText), checkInstant("the last refused key", r.Refused),
			checkText("the newest backup", r.Newest.File+r.Newest.ID, maxText), checkInstant("the newest backup", r.Newest.Created),
			checkText("the digests of the backup", r.Opens+r.Guards+r.Codes, maxText), checkText("why the backups cannot be listed", r.Unlisted, maxText)); err != nil {
			return err
		}
	}

	return nil
}

func (c *ReportBackups) apply(s *State, m Meta) error {
	runs := with(s.Backup.Runs, m.Node, c.Runs)
	if len(c.Runs) == 0 {
		runs = without(s.Backup.Runs, m.Node)
	}
	if len(runs) == 0 {
		runs = nil // as a snapshot has it
	}
	s.Backup.Runs = runs
	return nil
}

// forgetBackups drops a node's reports on its backups. The files stay.
func (s *State) forgetBackups(node string) {
	if _, told := s.Backup.Runs[node]; told {
		(&ReportBackups{}).apply(s, Meta{Node: node})
	}
	for _, reported := range s.Backup.Keys {
		if reported.Node == node {
			s.forgetBackedUp(node, reported.Slot)
		}
	}
}

// StillClosed returns the accounts that a restore has disabled and nobody has enabled since, sorted.
func (s *State) StillClosed() []string {
	if s.Backup.After == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.Backup.After.Closed), func(name string) bool {
		a, there := s.Accounts[name]
		return !there || !a.Disabled || !a.Created.Before(s.Backup.After.Time)
	})
}
