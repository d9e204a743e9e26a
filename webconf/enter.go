package webconf

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/authn"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/internal/web/httpserve"
	"github.com/keyferry/keyferry/node/people"
	"github.com/labstack/echo/v4"
)

// toLogin leads whoever has no session to where one can be had.
//
// After a link from another node's console the browser withholds the session's cookie, which is
// SameSite=Strict, if the nodes' addresses are different sites (as IP addresses are). So such a request
// gets a page that goes on by itself: the next request comes from this site, and has the cookie.
func (c *call) toLogin() error {
	r := c.Request()
	where := "/login"
	if r.Method == http.MethodGet && r.URL.Path != "/" {
		where += "?next=" + url.QueryEscape(r.URL.RequestURI())
	}
	if !c.m.Accounts.Any() {
		where = "/setup"
	}
	if r.Method == http.MethodGet && r.Header.Get("Sec-Fetch-Site") == "cross-site" {
		return c.render(http.StatusOK, page{Name: "onward", Title: "One moment", Data: where})
	}
	return c.redirect(where)
}

// toFreshLogin leads somebody who is logged in through logging in again, and then to next. The session goes on
// until the new login replaces it.
func (c *call) toFreshLogin(next string) error {
	return c.redirect("/login?again=1&next=" + url.QueryEscape(next))
}

// localPath is a path of this console, or "/": what comes from a form or an address must not lead
// elsewhere.
func localPath(s string) string {
	u, err := url.Parse(s)
	if err != nil || u.Scheme != "" || u.Host != "" || u.User != nil || !strings.HasPrefix(s, "/") ||
		strings.HasPrefix(s, "//") || strings.ContainsAny(s, "\\\r\n\t") {
		return "/"
	}
	return s
}

type loginView struct {
	Next        string
	Again       bool   // somebody is logged in, and needs a fresh login
	Ended       bool   // a session was open in this browser, and has ended
	Notice      string // for everybody who comes here
	Idle        string
	Life        string
	Passkeys    bool
	Certificate *certificateView // what this connection has shown, if it can log in
}

func loginPage(c *call) error {
	if !c.m.Accounts.Any() {
		return c.redirect("/setup")
	}
	next := localPath(c.QueryParam("next"))
	if c.actor.Kind != "" && c.QueryParams().Has("again") {
		return showLogin(c, newForm("login", map[string]string{"next": next, "name": c.actor.Name}), false)
	}
	if c.actor.Kind != "" {
		return c.redirect(c.landingPath(next))
	}
	_, err := c.Cookie(c.srv.sessions.CookieName())
	if err == nil && c.Request().Header.Get("Sec-Fetch-Site") != "cross-site" {
		if err := c.endSession(); err != nil { // so that it is said once
			return err
		}
	}
	return showLogin(c, newForm("login", map[string]string{"next": next}), err == nil)
}

func showLogin(c *call, f *form, ended bool) error {
	title, again := "Log in", c.actor.Kind != ""
	if again {
		title = "Log in again"
	}
	return c.show(page{Name: "login", Title: title, Form: f, Data: loginView{Next: localPath(f.Value("next")), Again: again, Ended: ended,
		Notice: c.m.Settings.Notice(), Idle: words.Span(c.m.Settings.SessionIdle()),
		Life: words.Span(authn.SessionLifetime), Passkeys: c.m.Passkeys.Offered() == nil, Certificate: c.shownCertificate()}})
}

func login(c *call) error {
	f := c.readForm("login", "password")
	l, err := c.m.Accounts.Login(c.Request().Context(), f.text("name"), f.secret("password"), c.origin())
	if err != nil {
		c.srv.log.Warn("login refused", "from", c.RealIP())
		httpserve.SetRetryAfter(c, httperr.Classify(err).RetryAfter)
		return c.again(f, "password", err, func(c *call, f *form) error { return showLogin(c, f, false) })
	}
	next := localPath(f.Values.Get("next"))
	if l.NeedsCode() {
		c.srv.pending.Logins.Put(c.srv.pending.Begin(c.Response()), l)
		return c.redirect("/login/code?next=" + url.QueryEscape(next))
	}
	if err := c.startSession(l); err != nil {
		return err
	}
	return c.redirect(c.landingPath(next))
}

func logout(c *call) error {
	c.srv.reviewed.drop(c.actor.Name)
	if err := c.m.Accounts.Left(c.Request().Context(), c.actor, c.origin()); err != nil {
		return err
	}
	if err := c.endSession(); err != nil {
		return err
	}
	return c.redirect("/login")
}

type setupView struct {
	Fingerprint string // empty behind a proxy
	Cluster     string
}

// setupPage is there until there is an account; then it is gone for ever.
func setupPage(c *call) error {
	if c.m.Accounts.Any() {
		return c.redirect("/login")
	}
	return showSetup(c, newForm("setup", nil))
}

func showSetup(c *call, f *form) error {
	fingerprint, err := c.shownFingerprint()
	if err != nil {
		return err
	}
	return c.show(page{Name: "setup", Title: "Create the first administrator", Form: f, Data: setupView{fingerprint, c.m.State().Cluster.Name}})
}

func setup(c *call) error {
	if c.m.Accounts.Any() {
		return echo.ErrNotFound
	}
	f := c.readForm("setup", "code", "password", "again")
	if !c.srv.tries.Allow(c.RealIP()) {
		return errTooFast
	}
	name := f.text("name")
	if err := cluster.CheckAccountName(name); err != nil {
		f.fail("name", "%s", words.Sentence(err.Error()))
	}
	if err := people.CheckPassword(f.secret("password")); err != nil {
		f.fail("password", "%s", words.Sentence(err.Error()))
	}
	if f.twice("password", "again", "password"); !f.ok() {
		return showSetup(c, f)
	}
	if err := c.m.Accounts.CreateFirst(c.Request().Context(), f.secret("code"), name, f.secret("password")); err != nil {
		return c.again(f, "code", err, showSetup)
	}
	l, err := c.m.Accounts.Login(c.Request().Context(), name, f.secret("password"), c.origin())
	if err != nil {
		return err
	}
	if err := c.startSession(l); err != nil {
		return err
	}
	return c.redirect("/")
}
