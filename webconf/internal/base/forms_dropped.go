package base

import (
	"net/http"
	"net/url"
)

// A form that arrives without a session is dropped, and its sender is led to the login. A cookie remembers the page of that form until the
// next login, whichever way that takes. It has nothing of what was entered, and the node keeps nothing for strangers.

// maxDroppedPage bounds the address in the cookie, because browsers ignore a large one.
const maxDroppedPage = 2000

func (c *Call) droppedCookie() *http.Cookie {
	return &http.Cookie{Name: c.Console.Sessions.CookieName() + "-dropped", Path: "/", Secure: true, HttpOnly: true, SameSite: http.SameSiteStrictMode}
}

// DropForm notes that the form of this request is not carried out, because it needs a login first.
func (c *Call) DropForm() {
	cookie := c.droppedCookie()
	cookie.Value = url.QueryEscape(c.pageOfForm())
	if len(cookie.Value) > maxDroppedPage {
		cookie.Value = url.QueryEscape("/")
	}
	c.SetCookie(cookie)
}

// DroppedForm returns the page of the form that this browser has sent without a session, or "" if there is none.
func (c *Call) DroppedForm() string {
	cookie, err := c.Cookie(c.droppedCookie().Name)
	if err != nil {
		return ""
	}

	page, _ := url.QueryUnescape(cookie.Value) // LocalPath replaces what is damaged
	return LocalPath(page)
}

// TellOfDroppedForm makes the first page of a new session say that a form was dropped, if one was.
func (c *Call) TellOfDroppedForm(because string) error {
	if c.DroppedForm() == "" {
		return nil
	}

	cookie := c.droppedCookie()
	cookie.MaxAge = -1
	c.SetCookie(cookie)
	return c.warnNotDone(because)
}

// warnNotDone says on the next page that the last form was not carried out, and why.
func (c *Call) warnNotDone(because string) error {
	c.Warn("The last form that you sent was not carried out, because " + because + ". Send it again if you still need it.")
	return c.Session.Save(c.Response(), c.Request())
}

// toOwnAccount leads to the only page that a person can use before they have changed their password or added a passkey.
func (c *Call) toOwnAccount(because string) error {
	if c.Request().Method == http.MethodPost {
		if err := c.warnNotDone(because); err != nil {
			return err
		}
	}
	return c.SeeOther("/account")
}
