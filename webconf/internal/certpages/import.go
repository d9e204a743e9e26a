package certpages

import (
	"errors"
	"net/http"

	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
)

// consentOf returns what a script confirms with its form. A person confirms in the review instead.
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
	err := c.Member.Issuing.ImportWith(c.Request().Context(), c.Caller(), slot, fp, content, consentOf(f))
	if err != nil {
		return showRefusedImport(c, f, "file", err)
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
	err := c.Member.Issuing.PutBack(c.Request().Context(), c.Caller(), slot, fp, f.Text("sha256"), consentOf(f))
	if err != nil {
		return showRefusedImport(c, f, "", err)
	}
	return c.Done(paths.Certificate(slot, fp), "The earlier certificate was put back."+storedWithKey(c, slot))
}

func confirmCertificateLoss(c *base.Call) error {
	f := c.ReadForm("loss")
	slot, fp := c.KeyInPath()
	if _, err := c.Member.Keys.ConfirmCertificateLoss(c.Request().Context(), c.Caller(), slot, []string{fp}, f.Text("reason")); err != nil {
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
	if err := c.Member.Issuing.WriteCertificate(c.Request().Context(), c.Caller(), slot, fp, f.Secret("management_key")); err != nil {
		return c.ShowAgain(f, issuing.Field(err), err, showCertify)
	}
	return c.Done(paths.Certificate(slot, fp), "The certificate was written to the YubiKey.")
}

// showRefusedImport shows the form again with an error. A script that has not confirmed the consequences gets the status of a conflict.
func showRefusedImport(c *base.Call, f *base.Form, field string, err error) error {
	if _, unconfirmed := errors.AsType[*issuing.Unconfirmed](err); unconfirmed {
		f.Status = http.StatusConflict
	}
	return c.ShowAgain(f, field, err, showCertify)
}
