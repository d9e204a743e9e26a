package peoplepages

import (
	"net/url"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// The login through the company's identity provider. Both ways between the two sites lead over a base.OnwardPage.

const (
	companyPath = "/login/company"
	finishPath  = companyPath + "/finish"
)

// linkPage is where a one-time link leads. It uses nothing up, because programs open links to preview them.
func linkPage(c *base.Call) error {
	code := c.QueryParam("code")
	account, err := c.Member.Accounts.Linked(code)
	if err != nil {
		return loginAgain(c, "", err)
	}

	d := base.Dialog{Title: "Bind the account " + account.Name, Action: companyPath, Button: "Log in with your company account", Back: "/login",
		Hidden: []base.Given{{Name: "link", Value: code}},
		Text:   []string{"The account " + account.Name + " will belong to the person who now logs in at " + account.Binding.Issuer + "."}}
	if d.Warning = words.LinkWarning(c.Member.Passkeys.Offered()); d.Warning == "" {
		d.Text = append(d.Text, "Have the device for your passkey ready. You can add your first passkey only directly after this login.")
	}
	return c.Show(d.Page(base.NewForm("link", nil)))
}

func beginCompanyLogin(c *base.Call) error {
	f := c.ReadForm("company", "link")
	begun, err := c.Member.Accounts.BeginCompanyLogin(c.Request().Context(), f.Secret("link"), base.LocalPath(f.Value("next")))
	if err != nil {
		return loginAgain(c, f.Value("next"), err)
	}

	c.Console.Pending.Company.Put(c.Console.Pending.Begin(c.Response()), begun)
	return c.Show(base.OnwardPage("You are being taken to your company’s login.", begun.URL))
}

// companyCallback comes from the provider's site, and so without the cookie of the login.
func companyCallback(c *base.Call) error {
	answer := url.Values{}
	for _, name := range []string{"code", "state", "iss", "error"} {
		if c.QueryParams().Has(name) {
			answer.Set(name, c.QueryParam(name))
		}
	}
	return c.Show(base.OnwardPage("WebConf is checking your login.", finishPath+"?"+answer.Encode()))
}

func finishCompanyLogin(c *base.Call) error {
	// An answer to another login must not use up this browser's: any site can link here.
	key := c.Console.Pending.Key(c.Request())
	begun, ok := c.Console.Pending.Company.Get(key)
	if ok && begun.Answers(c.QueryParams()) {
		begun, ok = c.Console.Pending.Company.Take(key)
	}
	if !ok || !begun.Answers(c.QueryParams()) {
		return loginAgain(c, "", people.ErrTooLate)
	}

	l, err := c.Member.Accounts.FinishCompanyLogin(c.Request().Context(), begun, c.QueryParams(), c.Origin())
	if err != nil {
		return loginAgain(c, begun.Next, err)
	}
	if err := startSession(c, l); err != nil {
		return err
	}

	account := c.Member.State().Accounts[l.Account]
	if warning := withheldWarning(account, l.TooManyGroups); warning != "" {
		c.Warn(warning)
		if err := c.Session.Save(c.Response(), c.Request()); err != nil {
			return err
		}
	}
	return c.SeeOther(afterCompanyLogin(c, account, landingPath(c, begun.Next)))
}

// afterCompanyLogin returns the page for the person's passkey, or next if there can be none.
func afterCompanyLogin(c *base.Call, account model.Account, next string) string {
	switch {
	case c.Member.Passkeys.Offered() != nil:
		return next
	case len(account.Passkeys) > 0:
		return base.ConfirmPath + "?next=" + url.QueryEscape(next)
	case c.Binds():
		return "/account/passkeys"
	}
	return next
}

// withheldWarning names the roles that have no effect for want of a group, or returns "".
func withheldWarning(account model.Account, tooMany bool) string {
	var roles []string
	for _, r := range account.Roles {
		if account.Withholds(r) {
			roles = append(roles, words.RoleWord(r.Role)+" (group "+r.Group+")")
		}
	}

	switch {
	case len(roles) == 0:
		return ""
	case tooMany:
		return "You are in so many groups that the provider has sent none, so these roles have no effect: " + words.And(roles) +
			". Ask its administrator to send only the groups that are assigned to this application."
	}
	return "Your company login lacks the group for these roles, so they have no effect: " + words.And(roles) + "."
}

// confirmPage asks the person of a company login for their passkey.
func confirmPage(c *base.Call) error {
	next := base.LocalPath(c.QueryParam("next"))
	if !c.IsCompany() {
		return c.SeeOther(next)
	}
	return showConfirm(c, base.NewForm("passkey", map[string]string{"next": next}))
}

func showConfirm(c *base.Call, f *base.Form) error {
	if len(c.Member.State().Accounts[c.Actor.Name].Passkeys) == 0 {
		return explainMissingPasskey(c)
	}

	ceremony, err := c.Member.Passkeys.BeginLogin()
	if err != nil {
		return err
	}
	c.Console.Pending.Ceremonies.Put(c.Session.ID(), ceremony)

	next := base.LocalPath(f.Value("next"))
	return c.Show(base.Page{Name: "passkey", Title: "Confirm with your passkey", Nav: "/account", Form: f, Script: PasskeyScript, Data: PasskeyView{
		Act: "get", Options: ceremony.Options, Action: base.ConfirmPath, Next: next, Button: "Use passkey", Other: withoutPasskey(c, next),
		OtherText: "Continue without passkey",
		Company:   true,
		Text:      "With the company login alone you can view, activate slots and restart applications. Everything else needs your passkey."}})
}

// withoutPasskey returns next, unless that page would lead back to the passkey.
func withoutPasskey(c *base.Call, next string) string {
	if u, err := url.Parse(next); err == nil && c.CheckConfirmed(c.Console.RouteOf("GET", u.EscapedPath()).Permission) == nil {
		return next
	}
	return "/account"
}

func explainMissingPasskey(c *base.Call) error {
	if c.Binds() && c.Member.Passkeys.Offered() == nil {
		return c.SeeOther("/account/passkeys")
	}
	c.Warn("This needs a passkey, and your account has none. Ask a security officer for a new link, with which you can add one.")
	if err := c.Session.Save(c.Response(), c.Request()); err != nil {
		return err
	}
	return c.SeeOther("/account")
}

func confirmLogin(c *base.Call) error {
	f := c.ReadForm("passkey", "answer")
	if !c.IsCompany() {
		return c.SeeOther(base.LocalPath(f.Value("next")))
	}

	ceremony, _ := c.Console.Pending.Ceremonies.Take(c.Session.ID())
	if err := c.Member.Passkeys.ConfirmLogin(c.Request().Context(), c.Actor, ceremony, []byte(f.Secret("answer")), c.Origin()); err != nil {
		return c.ShowAgain(f, "", err, showConfirm)
	}
	if err := c.Session.Replace(c.Response(), c.Request(), c.Session.Data.Confirmed()); err != nil {
		return err
	}
	if err := c.TellOfDroppedForm("you had to confirm the session with your passkey first"); err != nil {
		return err
	}
	return c.SeeOther(base.LocalPath(f.Value("next")))
}
