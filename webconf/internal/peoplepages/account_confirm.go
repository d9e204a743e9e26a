package peoplepages

import (
	"net/http"
	"slices"

	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// What outlasts a session must not be set up at an unattended screen. So such a form asks for the person's password or, since a company
// account has none, needs a recent use of its passkey.

// ownPassword is the field in which users prove that the session is theirs.
var ownPassword = base.Input{Name: "password", Label: "Your password", Type: "password", Autocomplete: "current-password", Own: true}

// showConfirming shows a dialog that may have the field ownPassword.
func showConfirming(c *base.Call, d base.Dialog, f *base.Form) error {
	isOwn := func(in base.Input) bool { return in.Own }
	if !c.IsCompany() || !slices.ContainsFunc(d.Fields, isOwn) {
		return c.Show(d.Page(f))
	}
	if c.Request().Method == http.MethodGet && !c.Session.Data.Fresh() {
		return c.ToConfirmation()
	}

	d.Fields = slices.DeleteFunc(slices.Clone(d.Fields), isOwn)
	return c.Show(d.Page(f))
}

// confirmPerson checks the form of showConfirming.
func confirmPerson(c *base.Call, f *base.Form) error {
	if !c.IsCompany() {
		return c.Member.Accounts.Confirm(c.Request().Context(), c.Actor, f.Secret("password"))
	}
	if !c.Session.Data.Fresh() {
		return base.ErrUnconfirmed
	}
	return nil
}

// localOnly closes a page to company accounts.
func localOnly(handle func(*base.Call) error) func(*base.Call) error {
	return func(c *base.Call) error {
		if c.IsCompany() {
			return acts.Refuse("your account uses the company login, so it has no password, authenticator codes or certificates")
		}
		return handle(c)
	}
}
