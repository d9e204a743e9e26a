// This file has the steps of a rollover to a new key: its certificate or request, and the link certificates. The old key's page leads here.

package certpages

import (
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// rolloverForm returns the form for the first certificate of the key of st, with the values that would renew that of the key like.
func rolloverForm(c *base.Call, st issuing.Status, like string, cas []issuing.CA) (*base.Form, error) {
	old, err := c.Member.Issuing.Status(c.Request().Context(), st.Slot, like)
	if err != nil {
		return nil, err
	}

	f := DefaultCertifyForm(old, cas)
	f.Values.Del("replaces")
	f.Values.Set("like", like)
	return f, nil
}

// isLinkForm reports whether the form for signing asks for a link certificate, and has no request.
func isLinkForm(c *base.Call) bool { return c.Request().PostForm.Has("link") }

// isLink reports whether the CA key of st has signed a certificate for its own subject.
func isLink(st issuing.Status, signed issuing.Signed) bool {
	return len(st.Chain) > 0 && signed.Plan.Subject == st.Chain[0].Subject
}

func previewLink(c *base.Call) error {
	f := c.ReadForm("link")
	slot, fp := c.KeyInPath()
	plan, err := c.Member.Issuing.PreviewSigning(c.Request().Context(), c.Caller(), slot, fp, issuing.Signing{Link: f.Text("link")})
	if err != nil {
		return err
	}

	st, err := c.Member.Issuing.Status(c.Request().Context(), slot, fp)
	if err != nil {
		return err
	}

	v := previewView{Plan: plan, Fields: f.Given("link"), Sign: paths.Certificate(slot, fp) + "/sign", Cancel: paths.Key(slot, fp)}
	return c.Show(v.page(st))
}

func signLink(c *base.Call) error {
	f := c.ReadForm("link")
	slot, fp := c.KeyInPath()
	signed, err := c.Member.Issuing.SignRequest(c.Request().Context(), c.Caller(), slot, fp, issuing.Signing{Link: f.Text("link"), Planned: f.Text("planned")})
	if err != nil {
		return err
	}
	return c.SeeOther(paths.Certificate(slot, fp) + "?signed=" + signed.SHA256)
}
