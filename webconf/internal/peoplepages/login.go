package peoplepages

import (
	"cmp"
	"net/url"

	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/labstack/echo/v4"
)

// toFreshLogin leads somebody who is logged in through logging in again, and then to next. The session goes on
// until the new login replaces it.
func toFreshLogin(c *base.Call, next string) error {
	if c.IsCompany() {
		return c.SeeOther(base.ConfirmPath + "?next=" + url.QueryEscape(next))
	}
	return c.SeeOther("/login?again=1&next=" + url.QueryEscape(next))
}

// A LoginView is the data of the login page.
type LoginView struct {
	Next        string
	Again       bool   // somebody is logged in, and needs a fresh login
	Ended       bool   // a session was open in this browser, and has ended
	Dropped     bool   // a form was not carried out, for lack of a session
	Notice      string // for everybody who comes here
	Idle        string
	Life        string
	Passkeys    bool
	NeedsKey    bool             // the cluster requires a passkey or certificate
	Company     bool             // the cluster has an identity provider
	Outage      string           // why that has just failed
	Certificate *CertificateView // what this connection has shown, if it can log in
}

func loginPage(c *base.Call) error {
	if !c.Member.Accounts.Any() {
		return c.SeeOther("/setup")
	}
	next := base.LocalPath(cmp.Or(c.QueryParam("next"), c.DroppedForm()))
	if c.Actor.Kind != "" && c.QueryParams().Has("again") {
		return showLogin(c, base.NewForm("login", map[string]string{"next": next, "name": c.Actor.Name}), false)
	}
	if c.Actor.Kind != "" {
		return c.SeeOther(landingPath(c, next))
	}
	_, err := c.Cookie(c.Console.Sessions.CookieName())
	if err == nil && c.Request().Header.Get("Sec-Fetch-Site") != "cross-site" {
		if err := c.EndSession(); err != nil { // so that it is said once
			return err
		}
	}
	return showLogin(c, base.NewForm("login", map[string]string{"next": next}), err == nil)
}

func showLogin(c *base.Call, f *base.Form, ended bool) error {
	title, again := "Log in", c.Actor.Kind != "" && !c.IsCompany()
	if again {
		title = "Log in again"
	}

	outage := ""
	if err := c.Member.Accounts.ProviderOutage(); err != nil && f.OK() {
		outage = words.Sentence(err.Error())
	}
	return c.Show(base.Page{Name: "login", Title: title, Form: f, Data: LoginView{Next: base.LocalPath(f.Value("next")), Again: again, Ended: ended,
		Notice: c.Member.Settings.Notice(), Idle: words.Span(c.Member.Settings.SessionIdle()),
		Life: words.Span(authn.SessionLifetime), Passkeys: c.Member.Passkeys.Offered() == nil, Certificate: shownCertificate(c),
		NeedsKey: c.Member.State().Settings.RequirePasskey, Dropped: c.DroppedForm() != "",
		Company: c.Member.State().Provider.Issuer != "", Outage: outage}})
}

func login(c *base.Call) error {
	f := c.ReadForm("login", "password")
	l, err := c.Member.Accounts.WebLogin(c.Request().Context(), f.Text("name"), f.Secret("password"), c.Origin())
	if err != nil {
		c.Console.Log.Warn("login refused", "from", c.RealIP())
		httpserve.SetRetryAfter(c, httperr.Classify(err).RetryAfter)
		return c.ShowAgain(f, "password", err, func(c *base.Call, f *base.Form) error { return showLogin(c, f, false) })
	}
	next := base.LocalPath(f.Values.Get("next"))
	if l.NeedsCode() {
		c.Console.Pending.Logins.Put(c.Console.Pending.Begin(c.Response()), l)
		return c.SeeOther("/login/code?next=" + url.QueryEscape(next))
	}
	if err := startSession(c, l); err != nil {
		return err
	}
	return c.SeeOther(landingPath(c, next))
}

func logout(c *base.Call) error {
	c.Console.Reviews.Drop(c.Actor.Name)
	if err := c.Member.Accounts.Left(c.Request().Context(), c.Actor, c.Origin()); err != nil {
		return err
	}
	if err := c.EndSession(); err != nil {
		return err
	}
	return c.SeeOther("/login")
}

// A SetupView is the data of the page that creates the first account.
type SetupView struct {
	Fingerprint string // empty behind a proxy
	Cluster     string
}

// setupPage is there until there is an account; then it is gone for ever.
func setupPage(c *base.Call) error {
	if c.Member.Accounts.Any() {
		return c.SeeOther("/login")
	}
	return showSetup(c, base.NewForm("setup", nil))
}

func showSetup(c *base.Call, f *base.Form) error {
	fingerprint, err := c.ShownFingerprint()
	if err != nil {
		return err
	}
	return c.Show(base.Page{Name: "setup", Title: "Create the first administrator", Form: f, Data: SetupView{fingerprint, c.Member.State().Cluster.Name}})
}

func setup(c *base.Call) error {
	if c.Member.Accounts.Any() {
		return echo.ErrNotFound
	}
	f := c.ReadForm("setup", "code", "password", "again")
	if !c.Console.Tries.Allow(c.RealIP()) {
		return base.ErrTooFast
	}
	name := f.Text("name")
	if err := model.CheckAccountName(name); err != nil {
		f.Fail("name", "%s", words.Sentence(err.Error()))
	}
	if err := people.CheckPassword(f.Secret("password")); err != nil {
		f.Fail("password", "%s", words.Sentence(err.Error()))
	}
	if f.Twice("password", "again", "password"); !f.OK() {
		return showSetup(c, f)
	}
	if err := c.Member.Accounts.CreateFirst(c.Request().Context(), f.Secret("code"), name, f.Secret("password")); err != nil {
		return c.ShowAgain(f, "code", err, showSetup)
	}
	l, err := c.Member.Accounts.Login(c.Request().Context(), name, f.Secret("password"), c.Origin())
	if err != nil {
		return err
	}
	if err := startSession(c, l); err != nil {
		return err
	}
	return c.SeeOther("/")
}

// landingPath returns the page after a login: the next step of an unfinished restore, unless the user asked for a page.
func landingPath(c *base.Call, next string) string {
	if next = base.LocalPath(next); next == "/" && c.Member.State().Unfinished() {
		if restoresSlots(c) {
			return base.RestoreFlowPath
		}
		if c.Member.State().IsRehearsal() {
			return base.RehearsalPath
		}
		return paths.Checklist
	}
	return next
}

// restoresSlots reports whether this node still lacks slots or keys of a lost cluster, or restores those of other nodes.
func restoresSlots(c *base.Call) bool {
	v, err := c.Console.Node.RestoreFlow().View(c.Request().Context(), model.Actor{Kind: model.ByNode, Name: c.Member.Name()})
	return err == nil && (!v.Complete() || v.Leads)
}

// startSession logs an account in, under a new cookie whatever the browser had before.
func startSession(c *base.Call, l *people.Login) error {
	if err := c.Session.Replace(c.Response(), c.Request(), authn.NewLogin(l, c.RealIP(), c.Request().UserAgent())); err != nil {
		return err
	}
	return c.TellOfDroppedForm("you had to log in first")
}

// renewSession goes on under a new cookie, after a change that ended all sessions of the account.
func renewSession(c *base.Call) error {
	return c.Session.Replace(c.Response(), c.Request(), c.Session.Data.Renewed(c.Member.State().Accounts[c.Actor.Name]))
}
