package certpages

import (
	"errors"
	"net/http"

	"github.com/keyferry/keyferry/node/issuing"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
	"github.com/keyferry/keyferry/webconf/paths"
)

// ConfirmView shows what a change of a key's certificate would do, with a form that repeats the request with the user's consent.
type ConfirmView struct {
	*issuing.Unconfirmed
	Back     string // the key's certificate page
	Action   string // the last segment of the form's path, below Back
	Button   string
	Name     string // the hidden field that identifies the new certificate; Value is its content
	Value    string
	Replaces string // the SHA-256 of the current certificate, or issuing.NoCertificate
}

// Purpose returns the display name of one of fsm.HeldKinds.
func (ConfirmView) Purpose(kind string) string { return base.PurposeWords[kind] }

func consentOf(f *base.Form) issuing.Consent {
	return issuing.Consent{Confirm: f.Text("confirm") != "", Replaces: f.Text("replaces")}
}

// importCertificate accepts a certificate as a file or as text.
func importCertificate(c *base.Call) error {
	f := c.ReadForm("import")
	content := c.FileOrText(f, "text")
	f.DropPrivateKey("text")
	if len(content) == 0 {
		f.Fail("file", "Choose the file that the CA sent, or paste its text.")
		return showCertify(c, f)
	}

	slot, fp := c.KeyInPath()
	err := c.Member.Issuing.ImportWith(c.Request().Context(), c.Actor, slot, fp, content, consentOf(f))
	if u, ok := errors.AsType[*issuing.Unconfirmed](err); ok {
		if left := issuing.LeftOut(content, u.ChainPEM); left != "" {
			u.Consequences = append(u.Consequences, left)
		}
		return askToConfirm(c, ConfirmView{Unconfirmed: u, Action: "import", Button: "Import certificate", Name: "text", Value: u.ChainPEM})
	}

	if err != nil {
		return c.ShowAgain(f, "file", err, showCertify)
	}

	if s, err := c.Member.Issuing.Status(c.Request().Context(), slot, fp); err == nil { // otherwise the next page has the error
		if left := issuing.LeftOut(content, s.ChainPEM()); left != "" {
			c.Warn(left)
		}
	}
	return c.Done(paths.Certificate(slot, fp), "The certificate was imported."+storedWithKey(c, slot))
}

func revertCertificate(c *base.Call) error {
	f := c.ReadForm("put-back")
	slot, fp := c.KeyInPath()
	err := c.Member.Issuing.PutBack(c.Request().Context(), c.Actor, slot, fp, f.Text("sha256"), consentOf(f))
	if u, ok := errors.AsType[*issuing.Unconfirmed](err); ok {
		return askToConfirm(c, ConfirmView{Unconfirmed: u, Action: "put-back", Button: "Put certificate back", Name: "sha256", Value: u.After.SHA256})
	}
	if err != nil {
		return c.ShowAgain(f, "", err, showCertify)
	}
	return c.Done(paths.Certificate(slot, fp), "The earlier certificate was put back."+storedWithKey(c, slot))
}

func confirmCertificateLoss(c *base.Call) error {
	f := c.ReadForm("loss")
	slot, fp := c.KeyInPath()
	if _, err := c.Member.Keys.ConfirmCertificateLoss(c.Request().Context(), c.Actor, slot, []string{fp}, f.Text("reason")); err != nil {
		return c.ShowAgain(f, "reason", err, showCertify)
	}
	return c.Done(paths.Key(slot, fp), "The loss of the certificate is confirmed.")
}

// storedWithKey returns a sentence that says that the new certificate is on the token. It is empty for a slot whose certificates Keyferry
// keeps itself, because the next page says that.
func storedWithKey(c *base.Call, slot string) string {
	if keypages.KeepsCertificatesOf(c, slot) {
		return ""
	}
	return " It is stored with the key."
}

func writeCertificate(c *base.Call) error {
	f := c.ReadForm("write", "management_key")
	slot, fp := c.KeyInPath()
	if err := c.Member.Issuing.WriteCertificate(c.Request().Context(), c.Actor, slot, fp, f.Secret("management_key")); err != nil {
		return c.ShowAgain(f, issuing.Field(err), err, showCertify)
	}
	return c.Done(paths.Certificate(slot, fp), "The certificate was written to the YubiKey.")
}

// askToConfirm answers with an error status, so that a script that posts the form does not mistake the page for success.
func askToConfirm(c *base.Call, v ConfirmView) error {
	return c.ShowWithStatus(http.StatusConflict, NewConfirmPage(v, paths.Certificate(c.KeyInPath())))
}

// NewConfirmPage returns the page that confirms a change of a key's certificates.
func NewConfirmPage(v ConfirmView, back string) base.Page {
	v.Back = back
	v.Replaces = issuing.NoCertificate
	if v.Before != nil {
		v.Replaces = v.Before.SHA256
	}
	return base.Page{Name: "certconfirm", Title: "Confirm change of certificate", Nav: "/keys", Crumbs: []base.Crumb{{Text: "Certificate", Path: back}}, Data: v}
}
