package certpages

import (
	"net/url"

	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// An ImportCRLView is the data of the preview of an imported CRL.
type ImportCRLView struct {
	issuing.Review
	Path string
	ID   string // of the pending form, which has the file
}

// importCRL imports a file, or first shows what that would do if the form asks for it.
func importCRL(c *base.Call) error {
	f, file := readFileForm(c, "import")
	if len(file) > issuing.MaxCRLFile { // it is refused, and the form must not repeat it
		f.Values.Del("text")
	}
	slot, fp := c.KeyInPath()
	if f.Values.Has("preview") {
		return previewCRLImport(c, f, file)
	}
	review, err := c.Member.CRLs.ImportAll(c.Request().Context(), c.Caller(), slot, fp, issuing.Importing{File: file, OtherName: f.Values.Has("other_name")})
	if err != nil {
		return c.ShowAgain(f, "file", err, showCRL)
	}
	return crlDone(c, withRemarks(c, "The CRL was imported.", review.Warnings, review.Notes))
}

// previewCRLImport accepts lists with another name of the CA, because its page shows both names.
func previewCRLImport(c *base.Call, f *base.Form, file []byte) error {
	slot, fp := c.KeyInPath()
	review, err := c.Member.CRLs.PreviewImport(slot, fp, issuing.Importing{File: file, OtherName: true})
	if err != nil {
		return c.ShowAgain(f, "file", err, showCRL)
	}
	label, _ := issuing.KeyLabel(c.Member.State(), slot, fp)
	id := c.Console.Reviews.Put(c.Actor.Name, base.PendingForm{Path: c.Request().URL.Path, Values: url.Values{"other_name": {"yes"}},
		Files: map[string][]byte{"file": file}})
	return c.Show(base.Page{Name: "crlimport", Title: "Review import", Nav: "/keys",
		Crumbs: crlCrumbs(issuing.CRLStatus{Slot: slot, Label: label, Fingerprint: fp}),
		Data:   ImportCRLView{review, paths.CRL(slot, fp), id}})
}

func confirmCRL(c *base.Call) error {
	f := c.ReadForm("confirm")
	if f.Text("last") == "" {
		f.Fail("last", "Confirm that there is no later CRL, or import it.")
		return showCRL(c, f)
	}
	slot, fp := c.KeyInPath()
	if err := c.Member.CRLs.Confirm(c.Request().Context(), c.Caller(), slot, fp); err != nil {
		return c.ShowAgain(f, "", err, showCRL)
	}
	return crlDone(c, "The key can sign CRLs now.")
}
