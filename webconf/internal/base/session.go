package base

import (
	"net/http"
	"net/url"

	"github.com/keyferry/keyferry/api/authn"
)

// FromBrowser finds the session of a request to the console.
func (c *Call) FromBrowser() error {
	if c.Member == nil {
		return c.NoMember
	}
	session, err := c.Console.Sessions.Open(c.Request())
	if err != nil {
		return err
	}
	c.Session = session
	name := session.Data.Account
	if name == "" {
		return nil
	}
	if !session.Data.ValidFor(c.Member.State().Accounts[name]) {
		return c.EndSession()
	}
	c.Actor = session.Data.Actor()
	return nil
}

// LacksPasskey reports whether the session began with a password although the cluster requires a passkey or certificate. It then opens only
// the page of the person's own account, and the forms that add their first one.
func (c *Call) LacksPasskey() bool {
	return c.Session != nil && c.Session.Data.ByPassword && c.Member.State().Settings.RequirePasskey
}

// addsFirstKey reports whether the request serves to add a passkey or certificate to an account that has none. Once the account has one, a
// stolen password must not add another.
func (c *Call) addsFirstKey() bool {
	return c.addsKey && !c.Member.Accounts.HasKey(c.Actor.Name)
}

// Origin says where somebody is, for the audit trail: the address of the connection and what kind of
// browser it is.
func (c *Call) Origin() string { return c.RealIP() + ", " + authn.BrowserName(c.Request().UserAgent()) }

// EndSession forgets the session, here and in the browser.
func (c *Call) EndSession() error { return c.Session.End(c.Response(), c.Request()) }

// Kinds of flashes.
const (
	notes    = "notes"
	warnings = "warnings" // about something that was left undone
)

// Flash keeps a line for the next page that this browser sees.
func (c *Call) Flash(text string) error {
	if c.Answer != nil {
		c.Answer.Notes = append(c.Answer.Notes, text)
		return nil
	}
	c.Session.AddFlash(notes, text)
	return c.Session.Save(c.Response(), c.Request())
}

// Warn adds a warning to the flash that follows.
func (c *Call) Warn(text string) {
	if c.Answer != nil {
		c.Answer.Warnings = append(c.Answer.Warnings, text)
		return
	}
	c.Session.AddFlash(warnings, text)
}

// flashes takes the lines of a kind that were kept for this page. A request that no person made takes none.
func (c *Call) flashes(kind string) []string {
	if c.Session == nil || c.Actor.Kind == "" || authn.IsBackground(c.Request()) {
		return nil
	}
	lines := c.Session.Flashes(kind)
	if len(lines) > 0 {
		_ = c.Session.Save(c.Response(), c.Request()) // only memory
	}
	return lines
}

// Done says what was done on the next page.
func (c *Call) Done(path, note string) error {
	if err := c.Flash(note); err != nil {
		return err
	}
	return c.SeeOther(path)
}

// toLogin leads whoever has no session to where one can be had.
//
// After a link from another node's console the browser withholds the session's cookie, which is
// SameSite=Strict, if the nodes' addresses are different sites (as IP addresses are). So such a request
// gets a page that goes on by itself: the next request comes from this site, and has the cookie.
func (c *Call) toLogin() error {
	r := c.Request()
	where := "/login"
	if r.Method == http.MethodGet && r.URL.Path != "/" {
		where += "?next=" + url.QueryEscape(r.URL.RequestURI())
	}
	if !c.Member.Accounts.Any() {
		where = "/setup"
	}
	if r.Method == http.MethodPost && r.URL.Path != "/logout" { // whoever logs out has what they wanted
		c.DropForm()
	}
	if r.Method == http.MethodGet && r.Header.Get("Sec-Fetch-Site") == "cross-site" {
		return c.ShowWithStatus(http.StatusOK, OnwardPage("You opened this page from another site, so WebConf first checks whether you are logged in here.", where))
	}
	return c.SeeOther(where)
}

// An OnwardView is the data of a page that continues automatically.
type OnwardView struct{ Text, Address string }

// OnwardPage returns a page that leads to an address. Unlike a redirection, that begins a new navigation from this site: the browser
// sends strict cookies with it, and the policy for forms does not stop it.
func OnwardPage(text, address string) Page {
	return Page{Name: "onward", Title: "One moment", Data: OnwardView{text, address}}
}
