package webconf

import (
	"net/url"

	"github.com/keyferry/keyferry/node/issuing"
	"github.com/keyferry/keyferry/webconf/paths"
)

type importCRLView struct {
	issuing.Review
	Path string
	ID   string // of the pending form, which has the file
}

// importCRL imports a file, or first shows what that would do if the form asks for it.
func importCRL(c *call) error {
	f, file := c.readFileForm("import")
	if len(file) > issuing.MaxCRLFile { // it is refused, and the form must not repeat it
		f.Values.Del("text")
	}
	slot, fp := c.theKey()
	if f.Values.Has("preview") {
		return previewCRLImport(c, f, file)
	}
	review, err := c.m.CRLs.ImportAll(c.Request().Context(), c.actor, slot, fp, issuing.Importing{File: file, OtherName: f.Values.Has("other_name")})
	if err != nil {
		return c.again(f, "file", err, showCRL)
	}
	return c.crlDone(c.withRemarks("The CRL was imported.", review.Warnings, review.Notes))
}

// previewCRLImport accepts lists with another name of the CA, because its page shows both names.
func previewCRLImport(c *call, f *form, file []byte) error {
	slot, fp := c.theKey()
	review, err := c.m.CRLs.PreviewImport(slot, fp, issuing.Importing{File: file, OtherName: true})
	if err != nil {
		return c.again(f, "file", err, showCRL)
	}
	label, _ := issuing.KeyLabel(c.m.State(), slot, fp)
	id := c.srv.reviewed.put(c.actor.Name, pendingForm{path: c.Request().URL.Path, values: url.Values{"other_name": {"yes"}}, files: map[string][]byte{"file": file}})
	return c.show(page{Name: "crlimport", Title: "Review import", Nav: "/keys", Crumbs: crlCrumbs(issuing.CRLStatus{Slot: slot, Label: label, Fingerprint: fp}),
		Data: importCRLView{review, paths.CRL(slot, fp), id}})
}

func confirmCRL(c *call) error {
	f := c.readForm("confirm")
	if f.text("last") == "" {
		f.fail("last", "Confirm that there is no later CRL, or import it.")
		return showCRL(c, f)
	}
	slot, fp := c.theKey()
	if err := c.m.CRLs.Confirm(c.Request().Context(), c.actor, slot, fp); err != nil {
		return c.again(f, "", err, showCRL)
	}
	return c.crlDone("The key can sign CRLs again.")
}
