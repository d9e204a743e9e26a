package base

import (
	"net/http"
	"net/url"

	"github.com/keyferry/keyferry/cluster/model"
)

// ConfirmPath is the page on which a company login is confirmed with a passkey.
const ConfirmPath = "/login/confirm"

// IsCompany reports whether the account in use logs in through the identity provider.
func (c *Call) IsCompany() bool { return c.Member.State().Accounts[c.Actor.Name].IsCompany() }

// Binds reports whether this session has used the link of its account, and can still add the passkey for which that stands.
func (c *Call) Binds() bool { return c.Session != nil && c.Member.Accounts.CanBind(c.Session.Data.Key) }

// CheckConfirmed refuses what the provider's login alone does not open. It leads to the passkey, so pages still offer the action.
func (c *Call) CheckConfirmed(p model.Permission) error {
	if !c.Actor.ProviderOnly || p == Public || p == LoggedIn {
		return nil
	}
	if c.addsKey && c.Binds() {
		return nil
	}
	if model.Permissions[p].Provider && !c.Member.State().Settings.RequirePasskey {
		return nil
	}
	return ErrUnconfirmed
}

// ToConfirmation leads to the passkey, and from there back to the page of this request.
func (c *Call) ToConfirmation() error {
	next := c.Request().URL.RequestURI()
	if c.Request().Method == http.MethodPost {
		c.DropForm()
		next = c.pageOfForm()
	}
	return c.SeeOther(ConfirmPath + "?next=" + url.QueryEscape(next))
}
