package webconf

import (
	"fmt"
	"net/http"

	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/internal/web/httpserve"
	"github.com/keyferry/keyferry/node/restore"
)

// restoreRoutes returns the routes with which a new node restores a lost cluster.
func restoreRoutes() []route {
	return []route{
		{get, "/restore", started, restorePage, none},
		{post, "/restore/file", started, uploadBackup, maxBackup},
		{post, "/restore/code", started, throttled(unlockBackup), small},
		{post, "/restore", started, throttled(restoreCluster), small},
	}
}

type restoreView struct {
	restore.ClusterView
	Here    string // this node
	Brought bool
	Open    bool // the recovery code was right
}

func restorePage(c *call) error { return showRestore(c, newForm("restore", nil)) }

func showRestore(c *call, f *form) error {
	if c.m != nil {
		return c.redirect("/")
	}
	e := c.srv.node.Entrance().Backup()
	v := restoreView{Here: c.srv.node.Name()}
	v.ClusterView, v.Open = e.Unlocked()
	if !v.Open {
		v.ClusterView, v.Brought = e.Current()
	}
	return c.show(restorePageOf(v, f))
}

func restorePageOf(v restoreView, f *form) page {
	return page{Name: "restore", Title: "Restore a lost cluster", Crumbs: startCrumbs(), Form: f, Data: v}
}

// uploadBackup streams the uploaded file to disk, and checks it there.
func uploadBackup(c *call) error {
	c.patience(uploadTime)
	part, err := c.streamedFile()
	if err == nil {
		_, err = c.srv.node.Entrance().Backup().Take(part)
	}
	if err != nil {
		httpserve.DrainBody(c)
		return c.again(&form{Name: "file", status: http.StatusUnprocessableEntity}, "package", httperr.Expose(err), showRestore)
	}
	return c.redirect("/restore")
}

func unlockBackup(c *call) error {
	f := c.readForm("code", "code")
	if err := c.srv.node.Entrance().Backup().Unlock(c.Request().Context(), f.code("code")); err != nil {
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
