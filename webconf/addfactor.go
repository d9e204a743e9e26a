package webconf

import (
	"fmt"
	"html/template"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/node/people"
)

type enrolView struct {
	QR          template.HTML
	Secret, URI string
}

// beginTOTP shows a new secret, once: it is on this page and nowhere else.
func beginTOTP(c *call) error {
	f := c.readForm("totp", "password")
	e, err := c.m.Accounts.BeginTOTP(c.Request().Context(), c.actor, f.secret("password"))
	if err != nil {
		return c.again(f, "password", err, showAccount)
	}
	c.srv.pending.Enrolments.Put(c.session.ID(), e)
	return showEnrol(c, newForm("first", nil), e)
}

func showEnrol(c *call, f *form, e *people.Enrolment) error {
	return c.show(page{Name: "totp", Title: "Set up authenticator codes", Nav: "/account", Form: f,
		Data: enrolView{drawQR(e.Matrix), e.Secret, e.URI}})
}

// finishTOTP puts one-time passwords into use. The secret stands on the page again after a wrong code,
// since it is not in use yet and its owner may not have it.
func finishTOTP(c *call) error {
	f := c.readForm("first", "code")
	e, ok := c.srv.pending.Enrolments.Get(c.session.ID())
	err := c.m.Accounts.FinishTOTP(c.Request().Context(), c.actor, e, f.secret("code"))
	if err != nil {
		if err := f.blame("code", err); err != nil {
			return err
		}
		if !ok { // it begins on the page of the account, where other fields are: nothing that was sent belongs into them
			again := newForm("totp", nil)
			again.status = f.status
			again.fail("", "%s", f.Errors[0].Text)
			return showAccount(c, again)
		}
		return showEnrol(c, f, e)
	}
	c.srv.pending.Enrolments.Take(c.session.ID())
	return c.done("/account", "Authenticator codes are set up. Every login with a password now needs one.")
}

// done says what was done on the next page.
func (c *call) done(path, note string) error {
	if err := c.flash(note); err != nil {
		return err
	}
	return c.redirect(path)
}

// drawQR draws a QR code as SVG, with the quiet zone that scanners need (ISO/IEC 18004: four modules). It
// is dark on light in both themes.
func drawQR(matrix [][]bool) template.HTML {
	const quiet = 4
	size := len(matrix) + 2*quiet
	var b strings.Builder
	fmt.Fprintf(&b, `<svg class="qr" viewBox="0 0 %d %d" role="img" aria-label="QR code with the secret" shape-rendering="crispEdges"><rect width="%d" height="%d" fill="#fff"/><path fill="#000" d="`, size, size, size, size)
	for y, row := range matrix {
		for x, dark := range row {
			if dark {
				fmt.Fprintf(&b, "M%d %dh1v1h-1z", x+quiet, y+quiet)
			}
		}
	}
	b.WriteString(`"/></svg>`)
	return template.HTML(b.String())
}

// beginPasskey asks the browser's authenticator for a new passkey, on a page of its own.
func beginPasskey(c *call) error {
	f := c.readForm("passkeys", "password")
	if err := cluster.CheckFactorName(f.text("name")); err != nil {
		f.fail("name", "%s", words.Sentence(err.Error()))
		return showAccount(c, f)
	}
	ceremony, err := c.m.Passkeys.BeginRegister(c.Request().Context(), c.actor, f.secret("password"), f.text("name"))
	if err != nil {
		return c.again(f, "password", err, showAccount)
	}
	c.srv.pending.Ceremonies.Put(c.session.ID(), ceremony)
	return c.show(page{Name: "passkey", Title: "Add a passkey", Nav: "/account", Script: passkeyScript, Data: passkeyView{
		Act: "create", Options: ceremony.Options, Action: "/account/passkeys/finish", Name: f.text("name"), Button: "Create passkey", Other: "/account"}})
}

func finishPasskey(c *call) error {
	f := c.readForm("passkeys", "answer")
	ceremony, _ := c.srv.pending.Ceremonies.Take(c.session.ID())
	if err := c.m.Passkeys.FinishRegister(c.Request().Context(), c.actor, ceremony, []byte(f.secret("answer"))); err != nil {
		return c.again(f, "", err, showAccount)
	}
	return c.done("/account", "The passkey has been added. You can log in with it without your password.")
}

// addCertificate registers a certificate for the account in use, or by whoever manages accounts for
// another. Both enter their own password.
func addCertificate(c *call, account, next, note string, again func(*call, *form) error) error {
	f := c.readForm("certificates", "password")
	if !c.srv.tries.Allow(c.RealIP()) {
		return errTooFast
	}
	name := f.text("name")
	if name != "" {
		if err := cluster.CheckFactorName(name); err != nil {
			f.fail("name", "%s", words.Sentence(err.Error()))
		}
	}
	cert, err := people.ReadCertificate(c.files["file"])
	if err != nil {
		f.fail("file", "%s", words.Sentence(err.Error()))
	}
	if !f.ok() {
		return again(c, f)
	}
	if err := c.m.Accounts.Confirm(c.Request().Context(), c.actor, f.secret("password")); err != nil {
		return c.again(f, "password", err, again)
	}
	if err := c.m.Accounts.AddCertificate(c.Request().Context(), c.actor, account, name, cert); err != nil {
		return c.again(f, "file", err, again)
	}
	return c.done(next, note)
}

func addOwnCertificate(c *call) error {
	const note = "The certificate has been registered. Close the browser and open it again, so that it can present the certificate."
	return addCertificate(c, c.actor.Name, "/account", note, showAccount)
}
