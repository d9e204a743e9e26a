package webconf

import (
	"crypto/x509"
	"net/http"
	"net/url"

	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/internal/web/httpserve"
	"github.com/keyferry/keyferry/node/people"
)

// Ways to log in besides the password alone.

type codeView struct{ Next string }

// codePage asks for the one-time password of a login that has begun in this browser.
func codePage(c *call) error {
	next := localPath(c.QueryParam("next"))
	if l, ok := c.srv.pending.Logins.Get(c.srv.pending.Key(c.Request())); !ok || !l.NeedsCode() {
		return c.redirect("/login?next=" + url.QueryEscape(next))
	}
	return showCode(c, newForm("code", map[string]string{"next": next}))
}

func showCode(c *call, f *form) error {
	return c.show(page{Name: "code", Title: "Enter the authenticator code", Form: f, Data: codeView{localPath(f.Value("next"))}})
}

// loginCode completes a login. Somebody who took too long begins again, with that said.
func loginCode(c *call) error {
	f := c.readForm("code", "code")
	l, ok := c.srv.pending.Logins.Get(c.srv.pending.Key(c.Request()))
	if !ok {
		return loginAgain(c, f.Value("next"), people.ErrTooLate)
	}
	if err := c.m.Accounts.Code(c.Request().Context(), l, f.secret("code")); err != nil {
		c.srv.log.Warn("authenticator code refused", "from", c.RealIP())
		httpserve.SetRetryAfter(c, httperr.Classify(err).RetryAfter)
		if err == people.ErrTooLate {
			return loginAgain(c, f.Value("next"), err)
		}
		return c.again(f, "code", err, showCode)
	}
	c.srv.pending.Logins.Take(c.srv.pending.Key(c.Request()))
	if err := c.startSession(l); err != nil {
		return err
	}
	return c.redirect(c.landingPath(f.Values.Get("next")))
}

// loginAgain shows the login page with what went wrong.
func loginAgain(c *call, next string, cause error) error {
	f := newForm("login", map[string]string{"next": localPath(next)})
	if err := f.blame("", cause); err != nil {
		return err
	}
	f.status = httperr.Classify(cause).Status
	return showLogin(c, f, false)
}

// A passkeyView is what the script of a page needs to talk to the browser's authenticator.
type passkeyView struct {
	Act     string // "get" or "create"
	Options string // JSON
	Action  string // where the answer goes
	Next    string
	Name    string // of the passkey that is made
	Button  string
	Other   string // another way
	Account string
}

// passkeyLoginPage has a challenge in it that is good for one answer from this browser. It is a page of
// its own so that no script is where people type passwords.
func passkeyLoginPage(c *call) error {
	return showPasskeyLogin(c, newForm("passkey", map[string]string{"next": localPath(c.QueryParam("next"))}))
}

func showPasskeyLogin(c *call, f *form) error {
	ceremony, err := c.m.Passkeys.BeginLogin()
	if err != nil {
		return err
	}
	c.srv.pending.Ceremonies.Put(c.srv.pending.Begin(c.Response()), ceremony)
	next := localPath(f.Value("next"))
	return c.show(page{Name: "passkey", Title: "Log in with a passkey", Form: f, Script: passkeyScript, Data: passkeyView{
		Act: "get", Options: ceremony.Options, Action: "/login/passkey", Next: next, Button: "Log in with a passkey", Other: "/login?next=" + url.QueryEscape(next)}})
}

const passkeyScript = "passkey.js"

func passkeyLogin(c *call) error {
	f := c.readForm("passkey", "answer")
	ceremony, _ := c.srv.pending.Ceremonies.Take(c.srv.pending.Key(c.Request()))
	l, err := c.m.Passkeys.FinishLogin(c.Request().Context(), ceremony, []byte(f.secret("answer")), c.origin())
	if err != nil {
		return c.again(f, "", err, showPasskeyLogin)
	}
	if err := c.startSession(l); err != nil {
		return err
	}
	return c.redirect(c.landingPath(f.Values.Get("next")))
}

// A certificateView is a client certificate that the browser has shown on this connection.
type certificateView struct{ Account, Subject string }

// clientCertificate is what the browser has shown on this connection; nil when it is nothing. A certificate of a proxy
// says nothing about its clients.
func (s *Server) clientCertificate(r *http.Request) *x509.Certificate {
	if _, forwarded := s.client(r); r.TLS != nil && len(r.TLS.PeerCertificates) > 0 && !forwarded {
		return r.TLS.PeerCertificates[0]
	}
	return nil
}

// shownCertificate is for the login page. It tells of a certificate only to who has its key.
func (c *call) shownCertificate() *certificateView {
	cert := c.srv.clientCertificate(c.Request())
	if cert == nil {
		return nil
	}
	account := c.m.Accounts.CertificateAccount(cert)
	if account == "" {
		return nil
	}
	return &certificateView{account, cert.Subject.String()}
}

// certificateLogin needs a click: a certificate that the browser shows by itself logs nobody in.
func certificateLogin(c *call) error {
	f := c.readForm("certificate")
	cert := c.srv.clientCertificate(c.Request())
	if cert == nil {
		return loginAgain(c, f.Value("next"), httperr.Invalid("the browser has not presented a certificate on this connection: if it has one, close the browser and open it again"))
	}
	l, err := c.m.Accounts.LoginByCertificate(c.Request().Context(), cert, c.origin())
	if err != nil {
		return loginAgain(c, f.Value("next"), err)
	}
	if err := c.startSession(l); err != nil {
		return err
	}
	return c.redirect(c.landingPath(f.Values.Get("next")))
}
