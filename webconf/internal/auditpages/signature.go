package auditpages

import (
	"slices"

	"github.com/keyferry/keyferry/api/auditlog"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

const signaturePath = "/audit/signature"

func signaturePage(c *base.Call) error { return showSignatureForm(c, base.NewForm("signature", nil)) }

func showSignatureForm(c *base.Call, f *base.Form) error {
	return c.Show(base.Dialog{Title: "Find a signature", Nav: "/audit", Guide: signatureGuide, Action: signaturePath, Button: "Find signature",
		Text: []string{"Find out which client has created a signature, and when. This works for clients with a record of each use."},
		Fields: []base.Input{
			{Name: "file", Label: "File", Type: "file", Optional: true, Hint: "A signature, certificate, CRL, signed JAR or PKCS #7 signature."},
			{Name: "text", Label: "Or paste it", Rows: 4, Optional: true, Hint: "In hexadecimal, base64 or PEM."},
		},
	}.Page(f))
}

const signatureGuide = "audit#find-out-what-a-client-signed"

// findSignature shows the audit log with only the records of the signatures in the form.
func findSignature(c *base.Call) error {
	f := c.ReadForm("signature")
	content := c.FileOrText(f, "text")
	if len(content) == 0 {
		f.Fail("file", "Choose a file, or paste the signature.")
		return showSignatureForm(c, f)
	}

	search, err := auditlog.NewSearch(content)
	if err != nil {
		f.Fail("file", "This cannot be searched for: %s.", err)
		return showSignatureForm(c, f)
	}

	s := c.Glance()
	found := search.FindIn(c.Member, s.State)
	v := auditView{Total: len(s.State.Audit), Node: s.Node, Status: s.Audit, Outcome: auditlog.Outcome(found), Gaps: found.Gaps}
	if found.Missing > 0 {
		v.Missing = true
		v.Gaps = append(slices.Clone(v.Gaps), auditlog.Unrecorded)
	}

	cover := coveringOf(c)
	for _, e := range found.Entries {
		v.Rows = append(v.Rows, AuditRow{Entry: e, Seal: NewSeal(s.Audit, e.Seq, cover)})
	}
	return c.Show(base.Page{Name: "audit", Title: "Audit log", Nav: "/audit", Guide: signatureGuide, Data: v})
}
