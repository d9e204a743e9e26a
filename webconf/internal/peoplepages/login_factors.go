package peoplepages

import (
	"net/url"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// Ways to log in besides the password alone.

// A CodeView is the data of the page that asks for an authenticator code.
type CodeView struct{ Next string }

// codePage asks for the one-time password of a login that has begun in this browser.
func codePage(c *base.Call) error {
	next := base.LocalPath(c.QueryParam("next"))
	if l, ok := c.Console.Pending.Logins.Get(c.Console.Pending.Key(c.Request())); !ok || !l.NeedsCode() {
		return c.SeeOther("/login?next=" + url.QueryEscape(next))
	}
	return showCode(c, base.NewForm("code", map[string]string{"next": next}))
}

func showCode(c *base.Call, f *base.Form) error {
	return c.Show(base.Page{Name: "code", Title: "Enter the authenticator code", Form: f, Data: CodeView{base.LocalPath(f.Value("next"))}})
}

// loginCode completes a login. Somebody who took too long begins again, with that said.
func loginCode(c *base.Call) error {
	f := c.ReadForm("code", "code")
	l, ok := c.Console.Pending.Logins.Get(c.Console.Pending.Key(c.Request()))
	if !ok {
		return loginAgain(c, f.Value("next"), people.ErrTooLate)
	}
	if err := c.Member.Accounts.Code(c.Request().Context(), l, f.Secret("code")); err != nil {
		c.Console.Log.Warn("authenticator code refused", "from", c.RealIP())
		httpserve.SetRetryAfter(c, httperr.Classify(err).RetryAfter)
		if err == people.ErrTooLate {
			return loginAgain(c, f.Value("next"), err)
		}
		return c.ShowAgain(f, "code", err, showCode)
	}
	c.Console.Pending.Logins.Take(c.Console.Pending.Key(c.Request()))
	if err := startSession(c, l); err != nil {
		return err
	}
	return c.SeeOther(landingPath(c, f.Values.Get("next")))
}

// loginAgain shows the login page with what went wrong.
func loginAgain(c *base.Call, next string, cause error) error {
	f := base.NewForm("login", map[string]string{"next": base.LocalPath(next)})
	if err := f.Blame("", cause); err != nil {
		return err
	}
	f.Status = httperr.Classify(cause).Status
	return showLogin(c, f, false)
}

// A PasskeyView is what the script of a page needs to talk to the browser's authenticator.
type PasskeyView struct {
	Act     string // "get" or "create"
	Options string // JSON
	Action  string // where the answer goes
	Next    string
	Name    string // of the passkey that is made
	Button  string
	Other   string // another way
	Account string
	Company bool // the account can do little without a passkey

	Text, OtherText string // in place of those for a login
}

// passkeyLoginPage has a challenge in it that is good for one answer from this browser. It is a page of
// its own so that no script is where people type passwords.
func passkeyLoginPage(c *base.Call) error {
	return showPasskeyLogin(c, base.NewForm("passkey", map[string]string{"next": base.LocalPath(c.QueryParam("next"))}))
}

func showPasskeyLogin(c *base.Call, f *base.Form) error {
	ceremony, err := c.Member.Passkeys.BeginLogin()
	if err != nil {
		return err
	}
	c.Console.Pending.Ceremonies.Put(c.Console.Pending.Begin(c.Response()), ceremony)
	next := base.LocalPath(f.Value("next"))
	return c.Show(base.Page{Name: "passkey", Title: "Log in with a passkey", Form: f, Script: PasskeyScript, Data: PasskeyView{
		Act: "get", Options: ceremony.Options, Action: "/login/passkey", Next: next, Button: "Log in with a passkey", Other: "/login?next=" + url.QueryEscape(next)}})
}

// PasskeyScript lets a page talk to the browser's authenticator.
const PasskeyScript = "passkey.js"

func passkeyLogin(c *base.Call) error {
	f := c.ReadForm("passkey", "answer")
	ceremony, _ := c.Console.Pending.Ceremonies.Take(c.Console.Pending.Key(c.Request()))
	l, err := c.Member.Passkeys.FinishLogin(c.Request().Context(), ceremony, []byte(f.Secret("answer")), c.Origin())
	if err != nil {
		return c.ShowAgain(f, "", err, showPasskeyLogin)
	}
	if err := startSession(c, l); err != nil {
		return err
	}
	return c.SeeOther(landingPath(c, f.Values.Get("next")))
}

// A CertificateView is a client certificate that the browser has shown on this connection.
type CertificateView struct{ Account, Subject string }

// shownCertificate is for the login page. It tells of a certificate only to who has its key.
func shownCertificate(c *base.Call) *CertificateView {
	cert := c.Console.ClientCertificate(c.Request())
	if cert == nil {
		return nil
	}
	account := c.Member.Accounts.CertificateAccount(cert)
	if account == "" {
		return nil
	}
	return &CertificateView{account, cert.Subject.String()}
}

// certificateLogin needs a click: a certificate that the browser shows by itself logs nobody in.
func certificateLogin(c *base.Call) error {
	f := c.ReadForm("certificate")
	cert := c.Console.ClientCertificate(c.Request())
	if cert == nil {
		return loginAgain(c, f.Value("next"), httperr.Invalid("the browser has not presented a certificate on this connection: if it has one, close the browser and open it again"))
	}
	l, err := c.Member.Accounts.LoginByCertificate(c.Request().Context(), cert, c.Origin())
	if err != nil {
		return loginAgain(c, f.Value("next"), err)
	}
	if err := startSession(c, l); err != nil {
		return err
	}
	return c.SeeOther(landingPath(c, f.Values.Get("next")))
}
