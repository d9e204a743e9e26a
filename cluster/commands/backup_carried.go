package commands

import (
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
)

// ReportProved is a node's report of the keys of one slot that a drill has verified in a file. No key has failed in that drill.
type ReportProved struct {
	File model.DrilledFile `json:"file"` // Drilled, Void and Places are ignored
	Keys model.ProvedKeys  `json:"keys"`
}

func (c *ReportProved) Kind() string               { return ActBackupProved }
func (c *ReportProved) Describe() (string, string) { return "slot/" + c.Keys.Slot, "" }

func (c *ReportProved) Validate() error {
	f := c.File
	marks := c.Keys.Keys
	if len(marks)%model.KeyMarkSize != 0 {
		return model.Errorf(model.Invalid, "the list of the keys in a backup has %d bytes", len(marks))
	}

	return model.Check(
		checkFileDigest(f.SHA256),
		checkFileName(f.Name),
		model.CheckToken("id of the backup", f.ID),
		model.CheckName("node of the backup", f.Node),
		model.CheckInstant("time of the backup", f.Created),
		model.CheckHash("digest of what opens the backup", f.Opens),
		model.CheckText("the digests of the backup", f.Guards+f.Signed, model.MaxText),
		model.CheckLabel(c.Keys.Slot),
		model.CheckText("wrapping key", c.Keys.Under, model.MaxText),
		model.CheckRange("number of keys in the backup", len(marks)/model.KeyMarkSize, 1, model.MaxKeys),
	)
}

func checkFileDigest(sha256 string) error {
	return model.CheckHash("SHA-256 of the backup file", sha256)
}

func checkFileName(name string) error {
	if strings.Contains(name, "/") {
		return model.Errorf(model.Invalid, "the file name must not contain a slash: name its folder in the place")
	}
	return model.CheckLine("the file name", name, model.MaxPlace)
}

// CarryBackup records a place at which a drilled file is kept. If another file has the same name and place, it was overwritten, and loses
// that place.
type CarryBackup struct {
	SHA256 string `json:"sha256"`
	Name   string `json:"name"`
	Place  string `json:"place"`
	Once   bool   `json:"once,omitempty"` // the file must not have the place yet: see callers.Caller.Once
}

func (c *CarryBackup) Kind() string { return ActBackupCarry }

func (c *CarryBackup) Describe() (string, string) {
	return "backup/" + c.SHA256, "the file " + c.Name + " is kept at: " + c.Place
}

func (c *CarryBackup) Validate() error {
	return model.Check(checkFileDigest(c.SHA256), model.About("file", checkFileName(c.Name)), model.About("place", model.CheckPlace(c.Place)))
}

// ForgetCarried removes one place of a carried backup, or all of them.
type ForgetCarried struct {
	SHA256 string `json:"sha256"`
	Name   string `json:"name"`            // for approvers and the audit log; it must be that of the file
	Place  string `json:"place,omitempty"` // empty: all
}

func (c *ForgetCarried) Kind() string { return ActBackupForget }

func (c *ForgetCarried) Describe() (string, string) {
	if c.Place == "" {
		return "backup/" + c.SHA256, "the file " + c.Name + " is no longer kept"
	}
	return "backup/" + c.SHA256, "the file " + c.Name + " is no longer kept at: " + c.Place
}

func (c *ForgetCarried) Validate() error {
	return model.Check(checkFileDigest(c.SHA256), model.CheckText("the file name", c.Name, model.MaxPlace), model.CheckText("the place", c.Place, model.MaxPlace))
}
