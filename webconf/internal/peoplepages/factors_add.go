package peoplepages

import (
	"errors"
	"fmt"
	"html/template"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/people"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// An EnrolView is the data of the page that sets up authenticator codes.
type EnrolView struct {
	QR          template.HTML
	Secret, URI string
}

// beginTOTP shows a new secret. A session that is setting one up gets the same again, because its app may have that already.
func beginTOTP(c *base.Call) error {
	f := c.ReadForm("totp", "password")
	e, err := c.Member.Accounts.BeginTOTP(c.Request().Context(), c.Actor, f.Secret("password"))
	if err != nil {
		return c.ShowAgain(f, "password", err, showAccount)
	}

	if begun, ok := c.Console.Pending.Enrolments.Get(c.Session.ID()); ok {
		e = begun.ExtendedLike(e)
	}
	c.Console.Pending.Enrolments.Put(c.Session.ID(), e)
	return showEnrol(c, base.NewForm("first", nil), e)
}

func showEnrol(c *base.Call, f *base.Form, e *people.Enrolment) error {
	return c.Show(base.Page{Name: "totp", Title: "Set up authenticator codes", Nav: "/account", Form: f,
		Data: EnrolView{DrawQR(e.Matrix), e.Secret, e.URI}})
}

// finishTOTP puts one-time passwords into use. The secret stands on the page again after a wrong code,
// since it is not in use yet and its owner may not have it.
func finishTOTP(c *base.Call) error {
	f := c.ReadForm("first", "code")
	e, ok := c.Console.Pending.Enrolments.Get(c.Session.ID())
	err := c.Member.Accounts.FinishTOTP(c.Request().Context(), c.Caller(), e, f.Secret("code"))
	if err != nil {
		if err := f.Blame("code", err); err != nil {
			return err
		}
		if !ok { // it begins on the page of the account, where other fields are: nothing that was sent belongs into them
			again := base.NewForm("totp", nil)
			again.Status = f.Status
			again.Fail("", "%s", f.Errors[0].Text)
			return showAccount(c, again)
		}
		return showEnrol(c, f, e)
	}
	c.Console.Pending.Enrolments.Take(c.Session.ID())
	return c.Done("/account", "Authenticator codes are set up. Every login with a password now needs one.")
}

// DrawQR draws a QR code as SVG, with the quiet zone that scanners need (ISO/IEC 18004: four modules). It
// is dark on light in both themes.
func DrawQR(matrix [][]bool) template.HTML {
	const quiet = 4
	size := len(matrix) + 2*quiet
	var b strings.Builder
	fmt.Fprintf(&b,
		`<svg class="qr" viewBox="0 0 %d %d" role="img" aria-label="QR code with the secret" shape-rendering="crispEdges"><rect width="%d" height="%d" fill="#fff"/><path fill="#000" d="`, size, size, size, size)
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
func beginPasskey(c *base.Call) error {
	f := c.ReadForm("passkeys", "password")
	if err := model.CheckFactorName(f.Text("name")); err != nil {
		f.Fail("name", "%s", words.Sentence(err.Error()))
		return showAccount(c, f)
	}
	ceremony, field, err := beginRegister(c, f)
	if err != nil {
		return c.ShowAgain(f, field, err, showAccount)
	}
	c.Console.Pending.Ceremonies.Put(c.Session.ID(), ceremony)
	return c.Show(base.Page{Name: "passkey", Title: "Add a passkey", Nav: "/account", Script: PasskeyScript, Data: PasskeyView{
		Company: c.IsCompany(),
		Act:     "create", Options: ceremony.Options, Action: "/account/passkeys/finish", Name: f.Text("name"), Button: "Create passkey", Other: "/account"}})
}

// beginRegister also returns the field that an error is about.
func beginRegister(c *base.Call, f *base.Form) (ceremony *people.Ceremony, field string, err error) {
	if c.IsCompany() {
		ceremony, err = c.Member.Passkeys.BeginCompanyRegister(c.Actor, c.Session.Data.Key, f.Text("name"))
		return ceremony, "", err
	}
	ceremony, err = c.Member.Passkeys.BeginRegister(c.Request().Context(), c.Actor, f.Secret("password"), f.Text("name"))
	return ceremony, "password", err
}

func finishPasskey(c *base.Call) error {
	f := c.ReadForm("passkeys", "answer")
	ceremony, _ := c.Console.Pending.Ceremonies.Take(c.Session.ID())
	err := c.Member.Passkeys.FinishRegister(c.Request().Context(), asOwner(c), ceremony, []byte(f.Secret("answer")))
	if errors.Is(err, people.ErrUnsigned) {
		c.Console.Pending.Ceremonies.Put(c.Session.ID(), ceremony)
		return c.Show(base.Page{Name: "passkey", Title: "Sign for the new passkey", Nav: "/account", Script: PasskeyScript, Data: PasskeyView{
			Company: c.IsCompany(),
			Act:     "get", Options: ceremony.Options, Action: "/account/passkeys/finish", Button: "Use earlier passkey", Other: "/account", OtherText: "Cancel",
			Text: "To finish, use a passkey that your account already has."}})
	}
	if err != nil {
		return c.ShowAgain(f, "", err, showAccount)
	}
	if !c.IsCompany() {
		return c.Done("/account", "The passkey has been added. You can log in with it without your password.")
	}

	if err := c.Session.Replace(c.Response(), c.Request(), c.Session.Data.Confirmed()); err != nil {
		return err
	}
	return c.Done("/account", "The passkey has been added. It confirms your company login, and signs your approvals.")
}

// addCertificate registers a certificate for the account in use, or by whoever manages accounts for
// another. Both enter their own password.
func addCertificate(c *base.Call, account, next, note string, again func(*base.Call, *base.Form) error) error {
	f := c.ReadForm("certificates", "password")
	if !c.Console.Tries.Allow(c.RealIP()) {
		return base.ErrTooFast
	}
	name := f.Text("name")
	if name != "" {
		if err := model.CheckFactorName(name); err != nil {
			f.Fail("name", "%s", words.Sentence(err.Error()))
		}
	}
	cert, err := people.ReadCertificate(c.Files["file"])
	if err != nil {
		f.Fail("file", "%s", words.Sentence(err.Error()))
	}
	if !f.OK() {
		return again(c, f)
	}
	var key *people.SigningKey
	if c.IsCompany() { // only for the accounts of others, which needs no key
		err = confirmPerson(c, f)
	} else {
		key, err = c.Member.Accounts.OpenKey(c.Request().Context(), c.Actor, f.Secret("password"))
	}
	if err != nil {
		return c.ShowAgain(f, "password", err, again)
	}
	if err := c.Member.Accounts.AddCertificate(c.Request().Context(), c.Caller(), key, account, name, cert); err != nil {
		return c.ShowAgain(f, "file", err, again)
	}
	return c.Done(next, note)
}

func addOwnCertificate(c *base.Call) error {
	const note = "The certificate has been registered. Close the browser and open it again, so that it can present the certificate."
	return addCertificate(c, c.Actor.Name, "/account", note, showAccount)
}
