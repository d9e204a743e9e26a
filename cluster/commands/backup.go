package commands

import (
	"crypto/sha256"

	"github.com/keyferry/keyferry/cluster/model"
)

const (
	ActBackupCarry    = "backup.carry"
	ActBackupForget   = "backup.carry-end"
	ActBackupProved   = "backup.proved"
	ActBackupRollback = "backup.rollback"
)

// SetRecoveryCode sets the recovery code, replaces it, or lets the same code confirm the current owner of the cluster.
type SetRecoveryCode struct {
	Public   []byte `json:"public"`
	Owner    string `json:"owner"` // CertificateHash
	Vouch    []byte `json:"vouch"`
	Replaces string `json:"replaces,omitempty"` // Digest of the code that its author wants to replace
	Lock     []byte `json:"lock,omitempty"`     // of a new backup key; if empty, the current one stays

	Proved bool `json:"proved,omitempty" since:"8"` // its author has entered the code that it replaces
}

func (c *SetRecoveryCode) Kind() string { return model.ActRecoveryCode }

func (c *SetRecoveryCode) Describe() (string, string) {
	detail := "check value " + model.CheckValue(model.RecoveryCode{Public: c.Public}.Digest())
	if c.Replaces != "" {
		detail += ", instead of " + model.CheckValue(c.Replaces)
	}
	if c.Proved {
		detail += ", which was entered"
	}
	return "backup/recovery-code", detail
}

func (c *SetRecoveryCode) Validate() error {
	if len(c.Lock) > model.MaxKeyLock {
		return model.Errorf(model.Invalid, "the lock of the backup key has %d bytes; at most %d are allowed", len(c.Lock), model.MaxKeyLock)
	}
	if len(c.Public) != model.RecoveryKeyBytes || len(c.Vouch) != sha256.Size {
		return model.Errorf(model.Invalid, "the public key of the recovery code or its confirmation has a wrong length")
	}
	return model.Check(
		model.Optional(c.Replaces, model.CheckHash("digest of the recovery code to replace", c.Replaces)),
		model.CheckHash("hash of the owner certificate", c.Owner),
	)
}

// SetBackupPlan sets when nodes create backups.
type SetBackupPlan struct {
	Every int `json:"every"`
	At    int `json:"at"`
}

func (c *SetBackupPlan) Kind() string { return "backup.plan" }

func (c *SetBackupPlan) Describe() (string, string) {
	return "backup/plan", "every " + model.Plural(c.Every, "hour")
}

func (c *SetBackupPlan) Validate() error {
	return model.Check(model.CheckRange("the hours between two backups", c.Every, 1, 7*24), model.CheckRange("the hour of the day", c.At, 0, 23))
}

// ReportBackups is a node's report on its backups, for all its destinations.
type ReportBackups struct {
	Runs []model.BackupRun `json:"runs"`
}

func (c *ReportBackups) Kind() string               { return "backup.report" }
func (c *ReportBackups) Describe() (string, string) { return "backup/node", "" }

func (c *ReportBackups) Validate() error {
	if len(c.Runs) > model.MaxTargets {
		return model.Errorf(model.Invalid, "%d places for backups; at most %d are allowed", len(c.Runs), model.MaxTargets)
	}

	for _, r := range c.Runs {
		if r.Size < 0 || r.Before < 0 {
			return model.Errorf(model.Invalid, "the size of a backup is negative")
		}
		if err := model.Check(
			model.CheckName("name of the place for backups", r.Target),
			model.CheckInstant("the last backup", r.Time),
			model.CheckInstant("the last good backup", r.Good),
			model.CheckText("why the backup failed", r.Error, model.MaxText),
			model.CheckText("the file name of the backup", r.File, model.MaxText),
			model.CheckText("the address of the destination", r.Address, model.MaxText),
			model.CheckInstant("the last refused key", r.Refused),
			model.CheckText("the newest backup", r.Newest.File+r.Newest.ID, model.MaxText),
			model.CheckInstant("the newest backup", r.Newest.Created),
			model.CheckText("the digests of the backup", r.Opens+r.Guards+r.Codes, model.MaxText),
			model.CheckText("why the backups cannot be listed", r.Unlisted, model.MaxText),
		); err != nil {
			return err
		}
	}

	return nil
}

// ReportRollback is a node's report of a verified backup that has changes which the node lacks.
type ReportRollback struct {
	Later model.BackupPoint `json:"later"`
}

func (c *ReportRollback) Kind() string               { return ActBackupRollback }
func (c *ReportRollback) Describe() (string, string) { return "backup/" + c.Later.ID, "" }

func (c *ReportRollback) Validate() error {
	p := c.Later
	return model.Check(
		model.CheckToken("id of the backup", p.ID),
		model.CheckText("the file name of the backup", p.File, model.MaxText),
		model.CheckName("node of the backup", p.Node),
		model.CheckHash("hash of the identity key", p.Key),
		model.CheckInstant("time of the backup", p.Created),
		model.CheckText("generation", p.Generation, model.MaxText),
		model.CheckHash("hash of the audit entry", p.Hash),
	)
}

// ReportBackedUp replaces what its node has reported for a slot.
type ReportBackedUp struct {
	Slot  string               `json:"slot"`
	Files []model.StoredBackup `json:"files"`
}

func (c *ReportBackedUp) Kind() string               { return "backup.keys" }
func (c *ReportBackedUp) Describe() (string, string) { return "slot/" + c.Slot, "" }

func (c *ReportBackedUp) Validate() error {
	marks := 0
	for _, f := range c.Files {
		if len(f.Keys) == 0 || len(f.Keys)%model.KeyMarkSize != 0 {
			return model.Errorf(model.Invalid, "the list of the keys in a backup has %d bytes", len(f.Keys))
		}
		marks += len(f.Keys) / model.KeyMarkSize
		if err := model.Check(
			model.CheckText("wrapping key", f.Under, model.MaxText),
			model.CheckName("name of the destination", f.Target),
			model.CheckText("the file name of the backup", f.File, model.MaxText),
			model.CheckToken("id of the backup", f.ID),
			model.CheckInstant("time of the backup", f.Created),
			model.CheckHash("digest of what opens the backup", f.Opens),
		); err != nil {
			return err
		}
	}

	return model.Check(
		model.CheckLabel(c.Slot),
		model.CheckRange("number of backups", len(c.Files), 0, model.MaxStoredFiles),
		model.CheckRange("number of keys in backups", marks, 0, model.MaxKeyMarks),
	)
}
