package webconf

import (
	"errors"
	"net/http"

	"github.com/keyferry/keyferry/node/issuing"
	"github.com/keyferry/keyferry/webconf/paths"
)

// confirmView shows what an import changes, and repeats it with the user's consent.
type confirmView struct {
	*issuing.Unconfirmed
	Back     string // the key's certificate page
	Action   string // below it
	Button   string
	Name     string // of the field that says which certificate it is
	Value    string
	Replaces string
}

// Purpose returns the display name of one of cluster.HeldKinds.
func (confirmView) Purpose(kind string) string { return purposeWords[kind] }

func consentOf(f *form) issuing.Consent {
	return issuing.Consent{Confirm: f.text("confirm") != "", Replaces: f.text("replaces")}
}

// importCertificate accepts a certificate as a file or as text.
func importCertificate(c *call) error {
	f := c.readForm("import")
	content := c.fileOrText(f, "text")
	f.dropPrivateKey("text")
	if len(content) == 0 {
		f.fail("file", "Choose the file that the CA sent, or paste its text.")
		return showCertify(c, f)
	}
	slot, fp := c.theKey()
	err := c.m.Issuing.ImportWith(c.Request().Context(), c.actor, slot, fp, content, consentOf(f))
	if u, ok := errors.AsType[*issuing.Unconfirmed](err); ok {
		if left := issuing.LeftOut(content, u.ChainPEM); left != "" {
			u.Consequences = append(u.Consequences, left)
		}
		return c.askToConfirm(confirmView{Unconfirmed: u, Action: "import", Button: "Import certificate", Name: "text", Value: u.ChainPEM})
	}
	if err != nil {
		return c.again(f, "file", err, showCertify)
	}
	if s, err := c.m.Issuing.Status(c.Request().Context(), slot, fp); err == nil { // otherwise the next page has the error
		if left := issuing.LeftOut(content, s.ChainPEM()); left != "" {
			c.warn(left)
		}
	}
	return c.done(paths.Certificate(slot, fp), "The certificate was imported."+c.storedWithKey(slot))
}

func revertCertificate(c *call) error {
	f := c.readForm("put-back")
	slot, fp := c.theKey()
	err := c.m.Issuing.PutBack(c.Request().Context(), c.actor, slot, fp, f.text("sha256"), consentOf(f))
	if u, ok := errors.AsType[*issuing.Unconfirmed](err); ok {
		return c.askToConfirm(confirmView{Unconfirmed: u, Action: "put-back", Button: "Put certificate back", Name: "sha256", Value: u.After.SHA256})
	}
	if err != nil {
		return c.again(f, "", err, showCertify)
	}
	return c.done(paths.Certificate(slot, fp), "The earlier certificate was put back."+c.storedWithKey(slot))
}

func confirmCertificateLoss(c *call) error {
	f := c.readForm("loss")
	slot, fp := c.theKey()
	if _, err := c.m.Keys.ConfirmCertificateLoss(c.Request().Context(), c.actor, slot, []string{fp}, f.text("reason")); err != nil {
		return c.again(f, "reason", err, showCertify)
	}
	return c.done(paths.Key(slot, fp), "The loss of the certificate is confirmed.")
}

// storedWithKey returns the sentence that follows a new certificate in a slot. Where Keyferry keeps it, the page says so instead.
func (c *call) storedWithKey(slot string) string {
	if c.keepsCertificatesOf(slot) {
		return ""
	}
	return " It is stored with the key."
}

// keepsCertificatesOf reports whether the open token of a slot stores no certificates, so that Keyferry keeps them.
func (c *call) keepsCertificatesOf(slot string) bool {
	token, err := c.m.Slots.Token(slot)
	return err == nil && (token.Profile().NoCertificates || c.m.State().Slots[slot].Seats[c.m.Name()].NoCertificates)
}

func writeCertificate(c *call) error {
	f := c.readForm("write", "management_key")
	slot, fp := c.theKey()
	if err := c.m.Issuing.WriteCertificate(c.Request().Context(), c.actor, slot, fp, f.secret("management_key")); err != nil {
		return c.again(f, issuing.Field(err), err, showCertify)
	}
	return c.done(paths.Certificate(slot, fp), "The certificate was written to the YubiKey.")
}

// askToConfirm answers with an error status, so that a script that posts the form does not mistake the page for success.
func (c *call) askToConfirm(v confirmView) error {
	return c.render(http.StatusConflict, newConfirmPage(v, paths.Certificate(c.theKey())))
}

func newConfirmPage(v confirmView, back string) page {
	if v.Back, v.Replaces = back, issuing.NoCertificate; v.Before != nil {
		v.Replaces = v.Before.SHA256
	}
	return page{Name: "certconfirm", Title: "Confirm change of certificate", Nav: "/keys", Crumbs: []crumb{{"Certificate", back}}, Data: v}
}
