package webconf

import (
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/webconf/paths"
)

// How other people log in: for whoever manages accounts.

// otherAccount returns the account in the path, unless it is the one in use.
func (c *call) otherAccount() (cluster.Account, error) {
	return c.m.Accounts.Other(c.actor, c.Param("name"))
}

// meansPage shows how somebody logs in. One's own is on one's own page.
func meansPage(c *call) error {
	a, err := c.m.Accounts.Account(c.Param("name"))
	if err != nil {
		return err
	}
	if a.Name == c.actor.Name {
		return c.redirect("/account")
	}
	return c.show(page{Name: "means", Title: "Login and sessions of " + a.Name, Nav: "/people", Crumbs: []crumb{{a.Name, paths.Person(a.Name)}}, Data: c.means(a, paths.Login(a.Name))})
}

// unlockPerson lets somebody try passwords again.
func unlockPerson(c *call, a cluster.Account) error {
	if err := c.m.Accounts.Unlock(c.Request().Context(), c.actor, a.Name); err != nil {
		return err
	}
	return c.done(paths.Login(a.Name), a.Name+" can log in with a password again on every node.")
}

func (c *call) theirDoomed() (doomed, error) {
	a, err := c.otherAccount()
	if err != nil {
		return doomed{}, err
	}
	return c.doomedFactor(a, paths.Login(a.Name))
}

func removeTheirPage(c *call, d doomed) error {
	return showRemove(c, d, newForm("remove", nil))
}

// removeTheirFactor is how somebody who has lost a device gets in again.
func removeTheirFactor(c *call, d doomed) error {
	f := c.readForm("remove")
	if f.text("name") != d.account.Name {
		f.fail("name", "To confirm, type the name of the account: %s.", d.account.Name)
		return showRemove(c, d, f)
	}
	if err := c.m.Accounts.RemoveFactor(c.Request().Context(), c.actor, d.account.Name, d.factor, d.id); err != nil {
		return err
	}
	return c.done(d.base, "Removed the "+d.what+" of "+d.account.Name+".")
}

func theirCertificatePage(c *call, a cluster.Account) error {
	return showTheirCertificate(c, a, newForm("certificates", nil))
}

func showTheirCertificate(c *call, a cluster.Account, f *form) error {
	d := certificateDialog("/people", paths.Login(a.Name))
	d.Title, d.Crumbs = d.Title+" for "+a.Name, []crumb{{a.Name, paths.Person(a.Name)}}
	return c.show(d.page(f))
}

func addTheirCertificate(c *call, a cluster.Account) error {
	again := func(c *call, f *form) error { return showTheirCertificate(c, a, f) }
	return addCertificate(c, a.Name, paths.Login(a.Name), "The certificate has been registered for "+a.Name+".", again)
}

func endTheirSession(c *call, a cluster.Account) error {
	f := c.readForm("session")
	if err := c.m.Accounts.EndSession(c.Request().Context(), c.actor, a.Name, f.text("node"), f.text("id")); err != nil {
		return err
	}
	return c.done(paths.Login(a.Name)+"#sessions", "The session has ended.")
}

func endTheirSessions(c *call, a cluster.Account) error {
	if err := c.m.Accounts.EndAllSessions(c.Request().Context(), c.actor, a.Name); err != nil {
		return err
	}
	return c.done(paths.Login(a.Name)+"#sessions", "All sessions of "+a.Name+" have ended. On offline nodes they end when the nodes are back.")
}
