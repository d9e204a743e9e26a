package webconf

import (
	"net/http"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/internal/web/httpserve"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/webconf/paths"
)

// A restoreCodeView is the page on which a node takes the code of a slot from one of its backups.
type restoreCodeView struct {
	Label  string
	Choice backupChoice
}

func restoreCodePage(c *call) error { return showRestoreCode(c, nil) }

func showRestoreCode(c *call, failed error) error {
	own := func(list []backups.Stored, most int) []backups.Stored {
		return backups.Newest(slices.DeleteFunc(slices.Clone(list), func(b backups.Stored) bool { return b.Node != c.m.Name() }), most)
	}
	label := c.Param("label")
	if _, there := c.m.State().Slots[label].Seats[c.m.Name()]; !there {
		return httperr.NotFound("%s has no token in slot %q", c.m.Name(), label)
	}
	v := restoreCodeView{label, c.offerBackups(paths.Slot(label)+"/restore-code", own)}
	if len(v.Choice.Stored) > 0 { // no default: after a rollback, the newest backup has the wrong code
		v.Choice.Stored = slices.Insert(v.Choice.Stored, 0, choice{Words: "Choose a backup from before the rollback"})
	}
	var f *form
	if failed != nil {
		f = &form{Name: "backup", status: http.StatusUnprocessableEntity}
		if err := f.blame(v.Choice.errorField(failed), failed); err != nil {
			return err
		}
	}
	return c.show(page{Name: "restorecode", Title: "Restore the code of slot " + label, Nav: "/slots", Form: f, Data: v})
}

func restoreCode(c *call) error {
	v, err := httpserve.RestoreCode(c, c.m, c.actor)
	if err != nil {
		httpserve.DrainBody(c)
		return showRestoreCode(c, err)
	}
	if v.State != cluster.Active {
		return c.done(paths.SlotToken(v.Label), "The backup has been read. Activate the slot now.")
	}
	return c.done(paths.SlotToken(v.Label), "The authentication code of slot "+v.Label+" has been restored on "+v.Node+".")
}
