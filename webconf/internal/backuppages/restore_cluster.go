package backuppages

import (
	"fmt"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/node/backups/restore"
	"github.com/keyferry/keyferry/node/recovery/restoreflow"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// SetupRoutes returns the routes with which a new node restores a lost cluster.
func SetupRoutes() []base.Route {
	return []base.Route{
		base.Get("/restore", base.Started, restorePage),
		base.Post("/restore/file", base.Started, beforeRestore(uploadBackups)).Limit(base.MaxBackup),
		base.Post("/restore/discard", base.Started, discardBackups),
		base.Post("/restore/code", base.Started, beforeRestore(base.Throttled(unlockBackup))),
		base.Post("/restore/history", base.Started, beforeRestore(chooseHistory)),
		base.Post("/restore/rehearsal", base.Started, beforeRestore(chooseRehearsal)),
		base.Post("/restore", base.Started, base.Throttled(restoreCluster)),
	}
}

// A RestoreView is the data of the page on which a new node restores a lost cluster.
type RestoreView struct {
	restore.ClusterView
	Files []restoreflow.File
	Plan  *restoreflow.Plan // nil until a recovery code opens a file
}

func restorePage(c *base.Call) error { return showRestore(c, c.ReadForm("restore")) }

func showRestore(c *base.Call, f *base.Form) error {
	if c.Member != nil {
		return c.SeeOther("/")
	}

	now, err := viewFlow(c)
	if err != nil {
		if err := f.Blame("", httperr.Expose(err)); err != nil {
			return err
		}
	}

	v := RestoreView{Files: now.Files, Plan: now.Plan}
	if v.Plan != nil {
		v.ClusterView = v.Plan.Cluster
	}
	v.Rehearsal = c.Console.Node.Entrance().Backup().RehearsalChosen()
	return c.Show(RestorePageOf(v, f))
}

// RestorePageOf returns the page on which a new node restores a lost cluster.
func RestorePageOf(v RestoreView, f *base.Form) base.Page {
	p := base.Page{Name: "restore", Title: "Restore a lost cluster", Crumbs: base.StartCrumbs(), Form: f, Data: v}
	if v.Rehearsal {
		p.Title = "Rehearse a restore"
		p.Guide = "restore-from-a-backup#rehearse-a-restore"
	}
	return p
}

// beforeRestore lets a handler run only while the node belongs to no cluster. These routes need only the setup code, which must not give
// access to the restore flow of a member: that needs an account.
func beforeRestore(handle func(*base.Call) error) func(*base.Call) error {
	return func(c *base.Call) error {
		if c.Member != nil {
			return c.SeeOther("/")
		}
		return handle(c)
	}
}

func uploadBackups(c *base.Call) error { return addBackups(c, "/restore", showRestore) }

func discardBackups(c *base.Call) error {
	if err := c.Console.Node.RestoreFlow().Discard(); err != nil {
		return err
	}
	return c.SeeOther("/restore")
}

func unlockBackup(c *base.Call) error {
	f := c.ReadForm("code", "code")
	err := c.Console.Node.RestoreFlow().Unlock(c.Actor, f.Code("code"))
	if err == nil {
		_, err = viewFlow(c) // chooses the backup
	}
	if err != nil {
		return c.ShowAgain(f, "code", httperr.Expose(err), showRestore)
	}
	return c.SeeOther("/restore")
}

func chooseHistory(c *base.Call) error {
	f := c.ReadForm("history")
	if err := c.Console.Node.RestoreFlow().ChooseHistory(f.Text("history")); err != nil {
		return c.ShowAgain(f, "", httperr.Expose(err), showRestore)
	}
	return c.SeeOther("/restore")
}

func chooseRehearsal(c *base.Call) error {
	f := c.ReadForm("rehearsal")
	if err := c.Console.Node.RestoreFlow().ChooseRehearsal(f.Text("rehearsal") != ""); err != nil {
		return err
	}
	return c.SeeOther("/restore")
}

const (
	spareRestorers = 2  // fields for accounts beyond the required ones
	maxRestorers   = 50 // four roles can approve, and a policy asks for at most ten people
)

// Rows numbers the fields for the required accounts, and More those for others.
func (v RestoreView) Rows() []int { return numbers(1, v.needed()) }
func (v RestoreView) More() []int { return numbers(v.needed()+1, v.needed()+spareRestorers) }

func (v RestoreView) needed() int { return max(1, len(v.Restorers.Needed)) }

func numbers(from, to int) (list []int) {
	for n := from; n <= to; n++ {
		list = append(list, n)
	}
	return list
}

func restoreCluster(c *base.Call) error {
	f := c.ReadForm("restore", "password*")
	var people []restore.Credentials
	for _, n := range numbers(1, maxRestorers) {
		if name := f.Text(fmt.Sprint("name", n)); name != "" {
			people = append(people, restore.Credentials{Name: name, Password: f.Secret(fmt.Sprint("password", n))})
		}
	}

	if len(people) == 0 {
		f.Fail("name1", "Enter the account name of a security officer.")
		return showRestore(c, f)
	}

	begin := c.Console.Node.Entrance().Restore
	if f.Text("rehearsal") != "" { // as the page said, even if another browser has chosen since
		begin = c.Console.Node.Entrance().Rehearse
	}
	if err := begin(c.Request().Context(), people); err != nil {
		return c.ShowAgain(f, "name1", httperr.Expose(err), showRestore)
	}
	return c.SeeOther("/")
}
