package backuppages

import (
	"slices"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// A RestoreCodeView is the page on which a node takes the code of a slot from one of its backups.
type RestoreCodeView struct {
	Label  string
	Choice BackupChoice
}

func restoreCodePage(c *base.Call) error { return showRestoreCode(c, nil) }

func showRestoreCode(c *base.Call, failed error) error {
	own := func(list []backups.Stored, most int) []backups.Stored {
		return backups.Newest(slices.DeleteFunc(slices.Clone(list), func(b backups.Stored) bool { return b.Node != c.Member.Name() }), most)
	}

	label := c.Param("label")
	if _, there := c.Member.State().Slots[label].Seats[c.Member.Name()]; !there {
		return httperr.NotFound("%s has no token in slot %q", c.Member.Name(), label)
	}

	v := RestoreCodeView{label, offerBackups(c, paths.Slot(label)+"/restore-code", own)}
	if len(v.Choice.Stored) > 0 { // no default: after a rollback, the newest backup has the wrong code
		v.Choice.Stored = slices.Insert(v.Choice.Stored, 0, base.Choice{Words: "Choose a backup from before the rollback"})
	}

	var f *base.Form
	if failed != nil {
		f = c.ReadForm("backup")
		if err := f.Blame(v.Choice.errorField(failed), failed); err != nil {
			return err
		}
	}
	return c.Show(base.Page{Name: "restorecode", Title: "Restore the code of slot " + label, Nav: "/slots", Form: f, Data: v})
}

func restoreCode(c *base.Call) error {
	v, err := httpserve.RestoreCode(c, c.Member, c.Caller())
	if err != nil {
		httpserve.DrainBody(c)
		return showRestoreCode(c, err)
	}
	if v.State != model.Active {
		return c.Done(paths.SlotToken(v.Label), "The backup has been read. Activate the slot now.")
	}
	return c.Done(paths.SlotToken(v.Label), "The authentication code of slot "+v.Label+" has been restored on "+v.Node+".")
}
