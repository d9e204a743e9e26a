package webconf

import (
	"net/http"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/node/issuing"
	"github.com/keyferry/keyferry/webconf/paths"
)

// A CA key signs the request of another machine in four steps: read the request, choose the contents, review, sign.

type signView struct {
	issuing.Status
	Asked issuing.Asked
	Uses  []choice
}

func newSignPage(st issuing.Status, asked issuing.Asked, f *form) page {
	return page{Name: "certsign", Title: "Sign certificate request", Nav: "/keys", Crumbs: certificateCrumbs(st), Form: f,
		Data: signView{st, asked, certificateUses()}}
}

// readSignForm reads a form with a request as a file or as text, and leaves it there in PEM.
func (c *call) readSignForm() (*form, issuing.Asked, error) {
	f := c.readForm("sign")
	content, field := c.fileOrText(f, "request"), "request"
	if c.files["file"] != nil {
		if f.text("request") != "" {
			f.fail("file", "Choose a file or paste the request, not both.")
		}
		field = "file"
	} else if len(content) == 0 {
		f.fail("file", "Choose the file with the request, or paste its text.")
	}
	f.dropPrivateKey("request")
	if !f.ok() {
		return f, issuing.Asked{}, nil
	}
	asked, err := issuing.ReadRequest(content)
	if err != nil {
		return f, asked, f.blame(field, err)
	}
	f.Values.Set("request", asked.PEM)
	return f, asked, nil
}

func signingOf(f *form, asked issuing.Asked) issuing.Signing {
	w, copies := contentOf(f), f.text("copy_extensions") != ""
	if copies { // the form does not propose these, so an empty field is no decision
		w.Remove = slices.DeleteFunc(w.Remove, func(field string) bool {
			return f.text(field) == "" && (field == "policies" || strings.HasSuffix(field, "_urls"))
		})
	} else if w.Use == issuing.ForTLS && len(asked.Proposal.Hosts) == 0 { // nor did it propose a host
		w.Remove = slices.DeleteFunc(w.Remove, func(field string) bool { return field == "alternative_names" })
	}
	return issuing.Signing{Request: []byte(f.text("request")), Copy: copies, Use: w.Use, Hosts: w.Hosts, Days: w.Days, Terms: w.Terms, Planned: f.text("planned")}
}

// signProposal returns the form with its defaults. A request cannot preselect a CA certificate.
func signProposal(asked issuing.Asked) *form {
	w := asked.Proposal
	if w.Use == issuing.ForCA || w.Use == issuing.ForTLS && len(w.Hosts) == 0 {
		w.Use = ""
	}
	f := contentForm("sign", w)
	f.Values.Set("request", asked.PEM)
	return f
}

func (c *call) showSign(asked issuing.Asked, f *form) error {
	slot, fp := c.theKey()
	st, err := c.m.Issuing.Status(c.Request().Context(), slot, fp)
	if err != nil {
		return err
	}
	return c.show(newSignPage(st, asked, f))
}

// signAgain shows the form again with the operator's choices and an error.
func (c *call) signAgain(asked issuing.Asked, f *form, err error) error {
	if !f.outdated(err) {
		if err := f.blame(issuing.Field(err), err); err != nil {
			return err
		}
	}
	return c.showSign(asked, f.filledFrom(signProposal(asked)))
}

// previewSigning shows a request with the choices for it, and then the certificate that they give.
func previewSigning(c *call) error {
	f, asked, err := c.readSignForm()
	switch {
	case err != nil:
		return err
	case !f.ok():
		return showCertify(c, f)
	case f.Values.Has("change"):
		return c.showSign(asked, f)
	case !f.Values.Has("use") && !f.Values.Has("days"): // only the request so far
		return c.showSign(asked, signProposal(asked))
	case f.text("use") == "":
		f.fail("use", "Choose what the certificate is for.")
		return c.showSign(asked, f)
	}
	slot, fp := c.theKey()
	plan, err := c.m.Issuing.PreviewSigning(c.Request().Context(), c.actor, slot, fp, signingOf(f, asked))
	if err != nil {
		return c.signAgain(asked, f, err)
	}
	st, err := c.m.Issuing.Status(c.Request().Context(), slot, fp)
	if err != nil {
		return err
	}
	return c.show(newPreviewPage(st, plan, f, paths.Certificate(slot, fp)+"/sign"))
}

// signRequest signs in one step, and shows the result.
func signRequest(c *call) error {
	f, asked, err := c.readSignForm()
	switch {
	case err != nil:
		return err
	case !f.ok():
		return showCertify(c, f)
	case f.text("use") == "" && asked.Proposal.Use == issuing.ForCA:
		f = signProposal(asked)
		f.status = http.StatusUnprocessableEntity
		f.fail("use", "Nothing was signed: the request asks for a CA certificate. Choose what to issue.")
		return c.showSign(asked, f)
	}
	slot, fp := c.theKey()
	signed, err := c.m.Issuing.SignRequest(c.Request().Context(), c.actor, slot, fp, signingOf(f, asked))
	if err != nil {
		return c.signAgain(asked, f, err)
	}
	if f.text("planned") != "" { // so that reloading the page does not sign again
		return c.redirect(paths.Certificate(slot, fp) + "?signed=" + signed.SHA256)
	}
	st, err := c.m.Issuing.Status(c.Request().Context(), slot, fp)
	if err != nil {
		return err
	}
	return c.show(newSignedPage(c.await(), st, signed))
}

// showSigned shows one of the last certificates that the key has signed.
func (c *call) showSigned(sha256 string) error {
	slot, fp := c.theKey()
	st, err := c.m.Issuing.Status(c.Request().Context(), slot, fp)
	if err != nil {
		return err
	}
	kept, err := issuing.FindKept(st.Issued, sha256)
	if err != nil {
		return err
	}
	return c.show(newSignedPage(c.await(), st, issuing.Signed{Chain: kept.ChainPEM, SHA256: kept.SHA256,
		Plan: issuing.Plan{Subject: kept.Subject, Until: kept.Until}}))
}

type signedView struct {
	issuing.Status
	Signed issuing.Signed
	For    []signedFor
}

// signedFor is a key of this cluster that a signed certificate is for.
type signedFor struct {
	Slot, Name string
	Import     string // where the certificate is posted
}

func newSignedPage(s *situation.Situation, st issuing.Status, signed issuing.Signed) page {
	v, fingerprint := signedView{Status: st, Signed: signed}, signed.Key()
	for i := range s.Coverage {
		if k := &s.Coverage[i]; k.Key.Fingerprint == fingerprint {
			if node := activeOn(s, k.Slot, k.Holders); node != "" {
				v.For = append(v.For, signedFor{k.Slot, situation.KeyName(k.Key), pathOn(s.Node, node, paths.Certificate(k.Slot, fingerprint)+"/import")})
			}
		}
	}
	return page{Name: "certsigned", Title: "Signed certificate", Nav: "/keys", Crumbs: certificateCrumbs(st), Data: v}
}
