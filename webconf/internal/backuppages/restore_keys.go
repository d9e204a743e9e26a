package backuppages

import (
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/backups"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/keys/keysync"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/cardprompt"
)

// An OpenedView is the page on which keys are restored, before or after a backup is opened.
type OpenedView struct {
	Open      *restore.Opened
	Prompt    *cardprompt.Prompt // while it waits for smart cards
	Ready     int                // the number of keys that can be restored
	Destroyed int                // how many of those were destroyed on every node
	Previewed bool               // a key is already selected, because the user comes from its page
	Begun     bool               // some keys were chosen before
	Approved  map[string]bool    // whether each request for approval is approved, by its ID
	Choice    BackupChoice
	Uploaded  *model.Restored // the restore of the cluster, if this node still has the file that it came from
}

// NewOpenedView returns the data of the page of an opened backup.
func NewOpenedView(r restore.Opened) OpenedView {
	v := OpenedView{Open: &r, Approved: map[string]bool{}}
	for _, s := range r.Slots {
		for _, k := range s.Keys {
			v.Previewed = v.Previewed || k.Selected
			v.Begun = v.Begun || k.Job != "" || k.Approval != ""
			if s.Problem == "" && (k.Action == keysync.ActionImport || k.Certificate) && k.Job == "" {
				v.Ready++
				if k.Destroyed != "" {
					v.Destroyed++
				}
			}
		}
	}

	return v
}

func restoreKeysPage(c *base.Call) error { return showRestoreKeys(c, beforeOpening(c), nil) }

// beforeOpening returns the view of the first step, in which the user chooses a backup.
func beforeOpening(c *base.Call) OpenedView {
	best := func(list []backups.Stored, most int) []backups.Stored {
		return bestForKeys(c.Member.State(), list, most)
	}
	v := OpenedView{Choice: offerBackups(c, base.RestoreKeysPath, best)}
	if c.Member.Restores.HasUploaded() {
		v.Uploaded = c.Member.State().Backup.After
	}
	return v
}

func showRestoreKeys(c *base.Call, v OpenedView, f *base.Form) error {
	return c.Show(cardprompt.ReloadUntilCard(base.Page{Name: "restorekeys", Title: "Restore keys from a backup", Nav: base.RestoreKeysPath, Form: f,
		Data: v}, v.Prompt))
}

// openBackupKeys reads a backup and the recovery code from a form, and redirects to the contents of the backup.
func openBackupKeys(c *base.Call) error {
	r, err := httpserve.OpenBackup(c, c.Member, c.Caller())
	if err == nil {
		return c.SeeOther(base.RestoreKeysPath + "/" + r.ID)
	}

	httpserve.DrainBody(c)
	f := c.ReadForm("backup")
	v := beforeOpening(c)
	field := v.Choice.errorField(err)
	if c.QueryParam("form") == restore.Uploaded && c.Member.Restores.HasUploaded() { // that form has no other field
		f.Name = restore.Uploaded
		field = "code"
	}
	if err := f.Blame(field, err); err != nil {
		return err
	}
	return showRestoreKeys(c, v, f)
}

func openedBackupPage(c *base.Call) error { return showOpenedBackup(c, base.NewForm("restore", nil)) }

func showOpenedBackup(c *base.Call, f *base.Form) error {
	r, err := c.Member.Restores.Opened(c.Actor, c.Param("id"))
	if err != nil {
		return err
	}
	v := NewOpenedView(r)
	v.Prompt = cardprompt.ForBackup(c, r, base.RestoreKeysPath+"/"+r.ID, f)
	for _, a := range c.Member.Approvals.List(c.Actor) {
		v.Approved[a.ID] = a.Ready()
	}
	return showRestoreKeys(c, v, f)
}

func restoreBackupKeys(c *base.Call) error {
	f := c.ReadForm("restore")
	if len(f.Values["key"]) == 0 {
		f.Fail("key", "Select at least one key.")
		return showOpenedBackup(c, f)
	}

	c.ExtendDeadline(base.UploadTime)
	jobs, err := c.Member.Restores.Restore(c.Request().Context(), c.Caller(), restore.Choice{ID: c.Param("id"), Keys: f.Values["key"],
		Destroyed: f.Text("destroyed") != "", Foreign: f.Text("other_cluster") != ""})
	switch {
	case err == nil && len(jobs) == 1:
		return c.SeeOther(paths.Job(jobs[0].ID))
	case err == nil:
		return c.Done("/jobs", "The keys are being restored.")
	case httperr.Approval(err) != "":
		return awaitApprovals(c, err)
	}

	if err := f.Blame("", err); err != nil {
		return err
	}
	return showOpenedBackup(c, f)
}

// awaitApprovals leads back to the opened backup, which shows what each key waits for. It saves the form for each request for approval, so
// that the page of that request can send the form again.
func awaitApprovals(c *base.Call, why error) error {
	open, err := c.Member.Restores.Opened(c.Actor, c.Param("id"))
	if err != nil {
		return why
	}

	kept := map[string]bool{"": true} // the requests whose form is saved; "" skips keys without a request
	for _, s := range open.Slots {
		for _, k := range s.Keys {
			if !kept[k.Approval] {
				kept[k.Approval] = true
				c.Console.Saved.Save(c.Member.State(), k.Approval, c.Request().URL.EscapedPath(), c.Form)
			}
		}
	}

	return c.Done(base.RestoreKeysPath+"/"+open.ID, words.Sentence(why.Error()))
}

// submitRestoreCard accepts the answer of a card while keys are restored.
func submitRestoreCard(c *base.Call) error {
	path := base.RestoreKeysPath + "/" + c.Param("id")
	return cardprompt.GiveToBackup(c, c.Param("id"), path, base.RestoreKeysPath, showOpenedBackup, func() error {
		return c.Done(path, "Enough cards have been read. Select the keys to restore.")
	})
}
