package certpages

import (
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
)

// A CA key signs the request of another machine in four steps: read the request, choose the contents, review, sign.

type signView struct {
	issuing.Status
	Asked issuing.Asked
	Uses  []base.Choice
}

// NewSignPage returns the form in which a CA signs a certificate request.
func NewSignPage(st issuing.Status, asked issuing.Asked, f *base.Form) base.Page {
	return base.Page{Name: "certsign", Title: "Sign certificate request", Nav: "/keys", Crumbs: certificateCrumbs(st), Form: f,
		Data: signView{st, asked, certificateUses()}}
}

// readSignForm reads a form with a request as a file or as text, and leaves it there in PEM.
func readSignForm(c *base.Call) (*base.Form, issuing.Asked, error) {
	f := c.ReadForm("sign")
	content := c.FileOrText(f, "request")
	field := "request"
	if c.Files["file"] != nil {
		if f.Text("request") != "" {
			f.Fail("file", "Choose a file or paste the request, not both.")
		}
		field = "file"
	} else if len(content) == 0 {
		f.Fail("file", "Choose the file with the request, or paste its text.")
	}

	f.DropPrivateKey("request")
	if !f.OK() {
		return f, issuing.Asked{}, nil
	}

	asked, err := issuing.ReadRequest(content)
	if err != nil {
		return f, asked, f.Blame(field, err)
	}
	f.Values.Set("request", asked.PEM)
	return f, asked, nil
}

// signingOf returns what the form asks the CA to sign.
func signingOf(f *base.Form) issuing.Signing {
	w := enteredIn(f)
	return issuing.Signing{Request: []byte(f.Text("request")), Copy: f.Text("copy_extensions") != "", Use: w.Use, Hosts: w.Hosts, Days: w.Days,
		Terms: w.Terms, Planned: f.Text("planned")}
}

// signProposal returns the form with what the node proposes for a request.
func signProposal(asked issuing.Asked) *base.Form {
	f := contentForm("sign", asked.Proposal)
	f.Values.Set("request", asked.PEM)
	return f
}

func showSign(c *base.Call, asked issuing.Asked, f *base.Form) error {
	slot, fp := c.KeyInPath()
	st, err := c.Member.Issuing.Status(c.Request().Context(), slot, fp)
	if err != nil {
		return err
	}
	return c.Show(NewSignPage(st, asked, f))
}

// signAgain shows the form again with the operator's choices and an error.
func signAgain(c *base.Call, asked issuing.Asked, f *base.Form, err error) error {
	if !f.Outdated(err) {
		if err := f.Blame(issuing.Field(err), err); err != nil {
			return err
		}
	}
	return showSign(c, asked, f.FilledFrom(signProposal(asked)))
}

// previewSigning shows a request with the choices for it, and then the certificate that they give.
func previewSigning(c *base.Call) error {
	if isLinkForm(c) {
		return previewLink(c)
	}

	f, asked, err := readSignForm(c)
	switch {
	case err != nil:
		return err
	case !f.OK():
		return showCertify(c, f)
	case f.Values.Has("change"):
		return showSign(c, asked, f)
	case !f.Values.Has("use") && !f.Values.Has("days"): // only the request so far
		return showSign(c, asked, signProposal(asked))
	}

	slot, fp := c.KeyInPath()
	plan, err := c.Member.Issuing.PreviewSigning(c.Request().Context(), c.Caller(), slot, fp, signingOf(f))
	if err != nil {
		return signAgain(c, asked, f, err)
	}

	st, err := c.Member.Issuing.Status(c.Request().Context(), slot, fp)
	if err != nil {
		return err
	}
	return c.Show(NewPreviewPage(st, plan, f, paths.Certificate(slot, fp)+"/sign"))
}

// signRequest signs in one step, and shows the result.
func signRequest(c *base.Call) error {
	if isLinkForm(c) {
		return signLink(c)
	}

	f, asked, err := readSignForm(c)
	switch {
	case err != nil:
		return err
	case !f.OK():
		return showCertify(c, f)
	}

	slot, fp := c.KeyInPath()
	signed, err := c.Member.Issuing.SignRequest(c.Request().Context(), c.Caller(), slot, fp, signingOf(f))
	if err != nil {
		return signAgain(c, asked, f, err)
	}
	if f.Text("planned") != "" { // so that reloading the page does not sign again
		return c.SeeOther(paths.Certificate(slot, fp) + "?signed=" + signed.SHA256)
	}

	st, err := c.Member.Issuing.Status(c.Request().Context(), slot, fp)
	if err != nil {
		return err
	}
	return c.Show(NewSignedPage(c.Await(), st, signed))
}

// showSigned shows one of the last certificates that the key has signed.
func showSigned(c *base.Call, sha256 string) error {
	slot, fp := c.KeyInPath()
	st, err := c.Member.Issuing.Status(c.Request().Context(), slot, fp)
	if err != nil {
		return err
	}
	kept, err := issuing.FindKept(st.Issued, sha256)
	if err != nil {
		return err
	}
	return c.Show(NewSignedPage(c.Await(), st, issuing.Signed{Chain: kept.ChainPEM, SHA256: kept.SHA256,
		Plan: issuing.Plan{Subject: kept.Subject, Until: kept.Until}}))
}

type signedView struct {
	issuing.Status
	Signed issuing.Signed
	For    []signedFor
	Link   bool // it is a link certificate, which is published instead of imported
}

// signedFor is a key of this cluster that a signed certificate is for.
type signedFor struct {
	Slot, Name string
	Import     string // where the certificate is posted
}

// NewSignedPage returns the page with a certificate that a CA has just signed.
func NewSignedPage(s *situation.Situation, st issuing.Status, signed issuing.Signed) base.Page {
	fingerprint := signed.Key()
	v := signedView{Status: st, Signed: signed, Link: isLink(st, signed)}
	for i := range s.Coverage {
		if k := &s.Coverage[i]; k.Key.Fingerprint == fingerprint && !v.Link {
			if node := keypages.ActiveOn(s, k.Slot, k.Holders); node != "" {
				v.For = append(v.For, signedFor{k.Slot, situation.KeyName(k.Key), base.PathOn(s.Node, node, paths.Certificate(k.Slot, fingerprint)+"/import")})
			}
		}
	}
	return base.Page{Name: "certsigned", Title: "Signed certificate", Nav: "/keys", Crumbs: certificateCrumbs(st), Data: v}
}
