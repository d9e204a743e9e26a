package webconf

import (
	"fmt"

	"github.com/keyferry/keyferry/internal/backups/restoreflow"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/node/restore"
)

// restoreRoutes returns the routes with which a new node restores a lost cluster.
func restoreRoutes() []route {
	return []route{
		getRoute("/restore", started, restorePage),
		postRoute("/restore/file", started, beforeRestore(uploadBackups)).limit(maxBackup),
		postRoute("/restore/discard", started, discardBackups),
		postRoute("/restore/code", started, beforeRestore(throttled(unlockBackup))),
		postRoute("/restore", started, throttled(restoreCluster)),
	}
}

type restoreView struct {
	restore.ClusterView
	Files []restoreflow.File
	Plan  *restoreflow.Plan // nil until a recovery code opens a file
}

func restorePage(c *call) error { return showRestore(c, c.readForm("restore")) }

func showRestore(c *call, f *form) error {
	if c.m != nil {
		return c.redirect("/")
	}
	now, err := c.flow()
	if err != nil {
		if err := f.blame("", httperr.Expose(err)); err != nil {
			return err
		}
	}
	v := restoreView{Files: now.Files, Plan: now.Plan}
	if v.Plan != nil {
		v.ClusterView = v.Plan.Cluster
	}
	return c.show(restorePageOf(v, f))
}

func restorePageOf(v restoreView, f *form) page {
	return page{Name: "restore", Title: "Restore a lost cluster", Crumbs: startCrumbs(), Form: f, Data: v}
}

// beforeRestore keeps the setup code from reaching the flow of a member, which needs an account.
func beforeRestore(handle func(*call) error) func(*call) error {
	return func(c *call) error {
		if c.m != nil {
			return c.redirect("/")
		}
		return handle(c)
	}
}

func uploadBackups(c *call) error { return c.addBackups("/restore", showRestore) }

func discardBackups(c *call) error {
	if err := c.srv.node.RestoreFlow().Discard(); err != nil {
		return err
	}
	return c.redirect("/restore")
}

func unlockBackup(c *call) error {
	f := c.readForm("code", "code")
	err := c.srv.node.RestoreFlow().Unlock(c.actor, f.code("code"))
	if err == nil {
		_, err = c.flow() // chooses the backup
	}
	if err != nil {
		return c.again(f, "code", httperr.Expose(err), showRestore)
	}
	return c.redirect("/restore")
}

const (
	spareRestorers = 2  // fields for accounts beyond the required ones
	maxRestorers   = 50 // four roles can approve, and a policy asks for at most ten people
)

// Rows numbers the fields for the required accounts, and More those for others.
func (v restoreView) Rows() []int { return numbers(1, v.needed()) }
func (v restoreView) More() []int { return numbers(v.needed()+1, v.needed()+spareRestorers) }

func (v restoreView) needed() int { return max(1, len(v.Restorers.Needed)) }

func numbers(from, to int) (list []int) {
	for n := from; n <= to; n++ {
		list = append(list, n)
	}
	return list
}

func restoreCluster(c *call) error {
	f := c.readForm("restore", "password*")
	var people []restore.Credentials
	for _, n := range numbers(1, maxRestorers) {
		if name := f.text(fmt.Sprint("name", n)); name != "" {
			people = append(people, restore.Credentials{Name: name, Password: f.secret(fmt.Sprint("password", n))})
		}
	}
	if len(people) == 0 {
		f.fail("name1", "Enter the account name of a security officer.")
		return showRestore(c, f)
	}
	if err := c.srv.node.Entrance().Restore(c.Request().Context(), people); err != nil {
		return c.again(f, "name1", httperr.Expose(err), showRestore)
	}
	return c.redirect("/")
}
