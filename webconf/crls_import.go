package webconf

import (
	"slices"
)

func importCRL(c *call) error {
	f, file := c.readFileForm("import")
	slot, fp := c.theKey()
	review, err := c.m.CRLs.Import(c.Request().Context(), c.actor, slot, fp, file)
	if err != nil {
		return c.again(f, "file", err, showCRL)
	}
	return c.crlDone("The list was imported.", slices.Concat(review.Warnings, review.Notes)...)
}

func confirmCRL(c *call) error {
	f := c.readForm("confirm")
	if f.text("last") == "" {
		f.fail("last", "Confirm that there is no later list, or import it.")
		return showCRL(c, f)
	}
	slot, fp := c.theKey()
	if err := c.m.CRLs.Confirm(c.Request().Context(), c.actor, slot, fp); err != nil {
		return c.again(f, "", err, showCRL)
	}
	return c.crlDone("The key can sign lists again.")
}
