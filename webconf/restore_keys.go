package webconf

import (
	"net/http"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/internal/web/httpserve"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/keysync"
	"github.com/keyferry/keyferry/node/restore"
	"github.com/keyferry/keyferry/webconf/paths"
)

const restorePath = "/backups/keys"

// An openedView is the page on which keys are restored, before or after a backup is opened.
type openedView struct {
	Open      *restore.Opened
	Prompt    *cardPrompt     // while it waits for smart cards
	Ready     int             // keys that can be restored
	Destroyed int             // of these, those that were destroyed on every node
	Previewed bool            // the page of a key has selected it
	Begun     bool            // some keys were chosen before
	Approved  map[string]bool // by the ID of a request
	Choice    backupChoice
	Uploaded  *cluster.Restored // where this node has the file of that restore
}

func newOpenedView(r restore.Opened) openedView {
	v := openedView{Open: &r, Approved: map[string]bool{}}
	for _, s := range r.Slots {
		for _, k := range s.Keys {
			v.Previewed = v.Previewed || k.Selected
			v.Begun = v.Begun || k.Job != "" || k.Approval != ""
			if s.Problem == "" && k.Action == keysync.ActionImport && k.Job == "" {
				v.Ready++
				if k.Destroyed != "" {
					v.Destroyed++
				}
			}
		}
	}
	return v
}

func restoreKeysPage(c *call) error { return showRestoreKeys(c, c.beforeOpening(), nil) }

func (c *call) beforeOpening() openedView {
	best := func(list []backups.Stored, most int) []backups.Stored { return bestForKeys(c.m.State(), list, most) }
	v := openedView{Choice: c.offerBackups(restorePath, best)}
	if c.m.Restores.HasUploaded() {
		v.Uploaded = c.m.State().Backup.After
	}
	return v
}

func showRestoreKeys(c *call, v openedView, f *form) error {
	return c.show(page{Name: "restorekeys", Title: "Restore keys from a backup", Nav: restorePath, Form: f, Data: v}.reloadUntilCard(v.Prompt))
}

// openBackupKeys reads a backup and the recovery code from a form, and redirects to the contents of the backup.
func openBackupKeys(c *call) error {
	r, err := httpserve.OpenBackup(c, c.m, c.actor)
	if err == nil {
		return c.redirect(restorePath + "/" + r.ID)
	}
	httpserve.DrainBody(c)
	f := &form{Name: "backup", status: http.StatusUnprocessableEntity}
	v := c.beforeOpening()
	field := v.Choice.errorField(err)
	if c.QueryParam("form") == restore.Uploaded && c.m.Restores.HasUploaded() { // that form has no other field
		f.Name, field = restore.Uploaded, "code"
	}
	if err := f.blame(field, err); err != nil {
		return err
	}
	return showRestoreKeys(c, v, f)
}

func openedBackupPage(c *call) error { return showOpenedBackup(c, newForm("restore", nil)) }

func showOpenedBackup(c *call, f *form) error {
	r, err := c.m.Restores.Opened(c.actor, c.Param("id"))
	if err != nil {
		return err
	}
	v := newOpenedView(r)
	v.Prompt = c.backupPrompt(r, restorePath+"/"+r.ID, f)
	for _, a := range c.m.Approvals.List(c.actor) {
		v.Approved[a.ID] = a.Ready()
	}
	return showRestoreKeys(c, v, f)
}

func restoreBackupKeys(c *call) error {
	f := c.readForm("restore")
	if len(f.Values["key"]) == 0 {
		f.fail("key", "Select at least one key.")
		return showOpenedBackup(c, f)
	}
	c.patience(uploadTime)
	jobs, err := c.m.Restores.Restore(c.Request().Context(), c.actor, restore.Choice{ID: c.Param("id"), Keys: f.Values["key"],
		Destroyed: f.text("destroyed") != "", Foreign: f.text("other_cluster") != ""})
	switch {
	case err == nil && len(jobs) == 1:
		return c.redirect(paths.Job(jobs[0].ID))
	case err == nil:
		return c.done("/jobs", "The keys are being restored.")
	case httperr.Approval(err) != "":
		return awaitApprovals(c, err)
	case f.markUnconfirmed(err):
		return showOpenedBackup(c, f)
	}
	if err := f.blame("", err); err != nil {
		return err
	}
	return showOpenedBackup(c, f)
}

// awaitApprovals leads back to the open backup, which shows what each key waits for. The page of each request can repeat the form.
func awaitApprovals(c *call, why error) error {
	open, err := c.m.Restores.Opened(c.actor, c.Param("id"))
	if err != nil {
		return why
	}
	kept := map[string]bool{"": true}
	for _, s := range open.Slots {
		for _, k := range s.Keys {
			if !kept[k.Approval] {
				kept[k.Approval] = true
				c.srv.kept.save(c.m.State(), k.Approval, c.Request().URL.EscapedPath(), c.form)
			}
		}
	}
	return c.done(restorePath+"/"+open.ID, words.Sentence(why.Error()))
}
