package peoplepages

import (
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// How other people log in: for whoever manages accounts.

// otherAccount returns the account in the path, unless it is the one in use.
func otherAccount(c *base.Call) (model.Account, error) {
	return c.Member.Accounts.Other(c.Actor, c.Param("name"))
}

// meansPage shows how somebody logs in. One's own is on one's own page.
func meansPage(c *base.Call) error {
	a, err := c.Member.Accounts.Account(c.Param("name"))
	if err != nil {
		return err
	}
	if a.Name == c.Actor.Name {
		return c.SeeOther("/account")
	}
	return c.Show(base.Page{Name: "means", Title: "Login and sessions of " + a.Name, Nav: "/people",
		Crumbs: []base.Crumb{{Text: a.Name, Path: paths.Person(a.Name)}}, Data: meansOf(c, a, paths.Login(a.Name))})
}

// unlockPerson lets somebody try passwords again.
func unlockPerson(c *base.Call, a model.Account) error {
	if err := c.Member.Accounts.Unlock(c.Request().Context(), c.Caller(), a.Name); err != nil {
		return err
	}
	return c.Done(paths.Login(a.Name), a.Name+" can log in with a password again on every node.")
}

func theirDoomed(c *base.Call) (doomed, error) {
	a, err := otherAccount(c)
	if err != nil {
		return doomed{}, err
	}
	return doomedFactor(c, a, paths.Login(a.Name))
}

func removeTheirPage(c *base.Call, d doomed) error {
	return showRemove(c, d, base.NewForm("remove", nil))
}

// removeTheirFactor is how somebody who has lost a device gets in again.
func removeTheirFactor(c *base.Call, d doomed) error {
	f := c.ReadForm("remove")
	if f.Text("name") != d.account.Name {
		f.Fail("name", "To confirm, type the name of the account: %s.", d.account.Name)
		return showRemove(c, d, f)
	}
	if err := c.Member.Accounts.RemoveFactor(c.Request().Context(), c.Caller(), d.account.Name, d.factor, d.id); err != nil {
		return err
	}
	return c.Done(d.path, "Removed the "+d.what+" of "+d.account.Name+".")
}

func theirCertificatePage(c *base.Call, a model.Account) error {
	return showTheirCertificate(c, a, base.NewForm("certificates", nil))
}

func showTheirCertificate(c *base.Call, a model.Account, f *base.Form) error {
	d := CertificateDialog("/people", paths.Login(a.Name))
	d.Title, d.Crumbs = d.Title+" for "+a.Name, []base.Crumb{{Text: a.Name, Path: paths.Person(a.Name)}}
	return showConfirming(c, d, f)
}

func addTheirCertificate(c *base.Call, a model.Account) error {
	again := func(c *base.Call, f *base.Form) error { return showTheirCertificate(c, a, f) }
	return addCertificate(c, a.Name, paths.Login(a.Name), "The certificate has been registered for "+a.Name+".", again)
}

func endTheirSession(c *base.Call, a model.Account) error {
	f := c.ReadForm("session")
	if err := c.Member.Accounts.EndSession(c.Request().Context(), c.Caller(), a.Name, f.Text("node"), f.Text("id")); err != nil {
		return err
	}
	return c.Done(paths.Login(a.Name)+"#sessions", "The session has ended.")
}

func endTheirSessions(c *base.Call, a model.Account) error {
	if err := c.Member.Accounts.EndAllSessions(c.Request().Context(), c.Caller(), a.Name); err != nil {
		return err
	}
	return c.Done(paths.Login(a.Name)+"#sessions", "All sessions of "+a.Name+" have ended. On offline nodes they end when the nodes are back.")
}
