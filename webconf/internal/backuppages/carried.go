package backuppages

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// This file records where people keep a backup. A place is added on the result of a drill, which names the file by its digest.

const carriedPath = paths.Backups + "#carried"

// A carryOffer is the part of a drill's result about keeping its file.
type carryOffer struct {
	model.DrilledFile
	Open bool // a place can be recorded
}

func offerToCarry(s *state.State, d model.Drill) carryOffer {
	f, drilled := s.Backup.Files[d.SHA256]
	return carryOffer{f, drilled && d.Good() && f.Void == "" && f.Opens == s.Backup.Opens()}
}

// recordedName returns the name that a person has recorded for the file, or "". The name that the node gave the backup is not proposed,
// because the drilled file can be an archive around it.
func (o carryOffer) recordedName() string {
	if len(o.Places) == 0 {
		return ""
	}
	return o.Places[0].File
}

func carryBackup(c *base.Call) error {
	f := c.ReadForm("carry")
	if f.Text("file") == "" {
		f.Fail("file", "Enter the name of the file.")
	}
	if f.Text("place") == "" {
		f.Fail("place", "Enter where the file is kept.")
	}
	if !f.OK() {
		return showDrillResult(c, f)
	}

	if err := c.Member.Backups.Carry(c.Request().Context(), c.Caller(), f.Text("sha256"), f.Text("file"), f.Text("place")); err != nil {
		return c.ShowAgain(f, "place", err, showDrillResult)
	}
	return c.Done(carriedPath, "The place is recorded. Print the recovery sheet again.")
}

func forgetCarried(c *base.Call) error {
	f := c.ReadForm("forget")
	if err := c.Member.Backups.ForgetCarried(c.Request().Context(), c.Caller(), c.Param("sha256"), f.Text("place")); err != nil {
		return err
	}
	return c.Done(carriedPath, "The place is removed. Print the recovery sheet again.")
}

// LastDrillOf returns the ID of the newest listed drill that has passed with a file, or "". Its result has the form for further places.
func (v BackupsView) LastDrillOf(sha256 string) string {
	for _, d := range v.Drills {
		if d.SHA256 == sha256 && d.Good() {
			return d.ID
		}
	}
	return ""
}
