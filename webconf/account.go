package webconf

import (
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/authn"
	"github.com/keyferry/keyferry/node/people"
	"github.com/keyferry/keyferry/webconf/words"
)

type accountView struct {
	Account cluster.Account
	Roles   []string
	Idle    string
	Life    string
	meansView
	custodianView
}

func accountPage(c *call) error { return showAccount(c, newForm("password", nil)) }

func showAccount(c *call, f *form) error {
	account := c.m.State().Accounts[c.actor.Name]
	v := accountView{account, words.RolesWords(account.Roles), words.Span(c.m.Settings.SessionIdle()), words.Span(authn.SessionLifetime), c.means(account, "/account"), newCustodianView(c.m.State(), c.actor.Name)}
	return c.show(page{Name: "account", Title: "Your account", Nav: "/account", Form: f, Data: v})
}

// changePassword ends all sessions of the account, on every node, and begins a new one here.
func changePassword(c *call) error {
	f := c.readForm("password", "old", "new", "again")
	if !c.srv.tries.Allow(c.RealIP()) {
		return errTooFast
	}
	if err := people.CheckPassword(f.secret("new")); err != nil {
		f.fail("new", "%s", words.Sentence(err.Error()))
	}
	if f.twice("new", "again", "new password"); !f.ok() {
		return showAccount(c, f)
	}
	if err := c.m.Accounts.ChangePassword(c.Request().Context(), c.actor, f.secret("old"), f.secret("new")); err != nil {
		return c.again(f, "old", err, showAccount)
	}
	if err := c.renewSession(); err != nil {
		return err
	}
	return c.done("/account", "Your password has been changed. All other sessions of your account have ended.")
}
