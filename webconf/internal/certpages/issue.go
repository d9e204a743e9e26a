package certpages

import (
	"cmp"
	"encoding/pem"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"unicode"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/pki/certs"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
)

type certifyView struct {
	issuing.Status
	CAs       []issuing.CA // that can sign it
	Uses      []base.Choice
	Guide     CAGuide
	Certify   *base.Form // the form for a new certificate
	Requested bool       // the pending request was just created
	Task      string     // the form that is shown: "certify", "import", "sign" or none
}

// The signers of a certificate, besides the CA keys of the node.
const (
	bySelf   = "self"
	byOthers = "request"
	byNobody = "placeholder"
)

func certifyPage(c *base.Call) error {
	if signed := c.QueryParam("signed"); signed != "" {
		return showSigned(c, signed)
	}
	return showCertify(c, base.NewForm(c.QueryParam("do"), nil))
}

func showCertify(c *base.Call, f *base.Form) error { return showCertificate(c, f, false) }

func showCertificate(c *base.Call, f *base.Form, requested bool) error {
	slot, fp := c.KeyInPath()
	st, err := c.Member.Issuing.Status(c.Request().Context(), slot, fp)
	if err != nil {
		return err
	}
	cas := usableCAs(c)
	if like := c.QueryParam("like"); like != "" && f != nil && f.Name == "" && !st.HasRealCertificate() {
		if f, err = rolloverForm(c, st, like, cas); err != nil {
			return err
		}
	}
	return c.Show(NewCertifyPage(st, cas, guideCA(c, st, cas), f, requested))
}

// usableCAs returns the CA keys with which the user may sign on this node.
func usableCAs(c *base.Call) []issuing.CA {
	return c.Member.Issuing.CAs(slices.DeleteFunc(keypages.OpenSlots(c.Glance()), func(label string) bool {
		return !c.May(model.MayManageKeys, label) || c.Member.State().Slots[label].Refuses(c.Actor, model.UsesOfKey(model.UseCA)...) != nil
	})...)
}

// NewCertifyPage returns the page with the certificate of a key, and the form for its next one.
func NewCertifyPage(st issuing.Status, cas []issuing.CA, guide CAGuide, f *base.Form, requested bool) base.Page {
	v := certifyView{Status: st, Uses: certificateUses(), Guide: guide, Requested: requested}
	v.Uses = slices.Insert(v.Uses, 0, base.Choice{Words: defaultUseWords(st, f)})
	v.CAs = slices.DeleteFunc(cas, func(ca issuing.CA) bool { return ca.Fingerprint == st.Fingerprint })
	v.Certify = DefaultCertifyForm(st, v.CAs)
	if guide.Signer != "" {
		v.Certify.Values.Set("signer", guide.Signer)
	}

	switch {
	case f != nil && slices.Contains([]string{"certify", "import", "sign"}, f.Name):
		v.Task = f.Name
	case st.Request != nil, st.Missing != "", st.Problem != "", st.Vanished:
		v.Task = "import"
	case len(st.Chain) == 0:
		v.Task = "certify"
	}

	if sent := f.Of("certify"); sent != nil {
		v.Certify = sent.FilledFrom(v.Certify)
	}
	return base.Page{Name: "certify", Title: "Certificate of " + keyTitle(st), Nav: "/keys", Crumbs: certificateCrumbs(st)[:1], Form: f, Data: v}
}

// Path returns the address of the page.
func (v certifyView) Path() string { return paths.Certificate(v.Slot, v.Fingerprint) }

// IsCA reports whether the key can sign requests.
func (v certifyView) IsCA() bool { return len(v.Chain) > 0 && v.Chain[0].CA }

// Serials returns the choices for the serial number of a renewed CA certificate.
func (certifyView) Serials() []base.Choice {
	return []base.Choice{{Value: "", Words: "Keep it if certificates are known to name it"}, {Value: "keep", Words: "Keep it"},
		{Value: "new", Words: "Use a new one"}}
}

// defaultUseWords words the choice that leaves the purpose of a certificate to the node.
func defaultUseWords(st issuing.Status, f *base.Form) string {
	if f.Of("certify").Value("like") != "" {
		return "Default: as for the old key"
	}

	for _, u := range issuing.Uses {
		if u.Name == st.Next.Use {
			return "Default: " + u.Words
		}
	}
	return "Default: as the other fields imply"
}

func certificateUses() (list []base.Choice) {
	for _, u := range issuing.Uses {
		list = append(list, base.Choice{Value: u.Name, Words: u.Words})
	}
	return list
}

func keyTitle(st issuing.Status) string {
	return cmp.Or(st.Label, "key "+st.Fingerprint[:min(len(st.Fingerprint), 12)])
}

// DefaultCertifyForm returns the form with its defaults, which renew the certificate if there is one.
func DefaultCertifyForm(st issuing.Status, cas []issuing.CA) *base.Form {
	f := contentForm("certify", st.Next)
	f.Values.Set("signer", bySelf)
	if st.NameIsLabel() { // the default, unless the certificate is for TLS
		f.Values.Set("common_name", "")
	}

	// The node would take a proposed value for a person's word, also if the other fields contradict it.
	f.Values.Set("use", "")
	f.Values.Set("days", "")

	if len(st.Chain) > 0 {
		f.Values.Set("replaces", st.Chain[0].SHA256)
	}
	// Propose a request if another CA has signed the current certificate, or if the first certificate was already requested.
	if (st.HasRealCertificate() && !st.SelfSigned) || (!st.HasRealCertificate() && st.Request != nil) {
		f.Values.Set("signer", byOthers)
	}
	if slices.ContainsFunc(cas, func(ca issuing.CA) bool { return ca.Fingerprint == st.IssuerKey && !ca.Revoked }) {
		f.Values.Set("signer", st.IssuerKey)
	}
	return f
}

// certifyRequestOf returns the certificate request in the form, and records an error there if its signer is unknown.
func certifyRequestOf(c *base.Call, f *base.Form) issuing.CertifyRequest {
	if f.Text("signer") == byNobody {
		return issuing.CertifyRequest{Placeholder: true, Replaces: f.Text("replaces"), Planned: f.Text("planned")}
	}

	o := issuing.CertifyRequest{CertificateSpec: contentOf(f), Replaces: f.Text("replaces"), Serial: f.Text("serial"),
		Planned: f.Text("planned"), SelfSigned: f.Text("signer") == bySelf}
	// Find the signer's slot. The last match counts, so a slot in which the user may sign is preferred. A key that the user may not use is
	// passed on too, so that the refusal gives the reason.
	for _, ca := range slices.Concat(c.Member.Issuing.CAs(keypages.OpenSlots(c.Glance())...), usableCAs(c)) {
		if ca.Fingerprint == f.Text("signer") {
			o.IssuerSlot = ca.Slot
			o.IssuerKey = ca.Fingerprint
		}
	}
	if o.IssuerKey == "" && !o.SelfSigned {
		f.Fail("signer", "This CA key is no longer available on this node. Choose who signs the certificate.")
	}
	return o
}

// withCertifyRequest handles the form of the page. It creates a CSR itself, and passes a request for a certificate to act.
func withCertifyRequest(c *base.Call, act func(f *base.Form, slot, fingerprint string, o issuing.CertifyRequest) error) error {
	f := c.ReadForm("certify")
	slot, fp := c.KeyInPath()
	var err error
	if f.Values.Has("change") {
		return showCertify(c, f)
	} else if f.Text("signer") == byOthers {
		if _, err = c.Member.Issuing.Request(c.Request().Context(), c.Caller(), slot, fp, contentOf(f)); err == nil {
			return showCertificate(c, nil, true)
		}
	} else {
		o := certifyRequestOf(c, f)
		if !f.OK() {
			return showCertify(c, f)
		} else if err = act(f, slot, fp, o); err == nil {
			return nil
		}
	}
	if errors.Is(err, model.Changed) { // the page now shows the current state
		f = base.NewForm("changed", nil)
		f.Outdated(err)
		return showCertify(c, f)
	}
	return c.ShowAgain(f, issuing.Field(err), err, showCertify)
}

func previewCertificate(c *base.Call) error {
	return withCertifyRequest(c, func(f *base.Form, slot, fp string, o issuing.CertifyRequest) error {
		plan, err := c.Member.Issuing.Preview(c.Request().Context(), c.Caller(), slot, fp, o)
		if err != nil {
			return err
		}
		st, err := c.Member.Issuing.Status(c.Request().Context(), slot, fp)
		if err != nil {
			return err
		}
		return c.Show(NewPreviewPage(st, plan, f, paths.Certificate(slot, fp)))
	})
}

func certifyKey(c *base.Call) error {
	return withCertifyRequest(c, func(_ *base.Form, slot, fp string, o issuing.CertifyRequest) error {
		plan, err := c.Member.Issuing.Certify(c.Request().Context(), c.Caller(), slot, fp, o)
		if err != nil {
			return err
		}
		said := "The certificate was created." + storedWithKey(c, slot)
		if o.Placeholder {
			said = "The placeholder was created." + storedWithKey(c, slot)
		} else if o.Planned == "" { // there was no preview, so the user has not seen the warnings and notes
			said = withRemarks(c, said, plan.Warnings, plan.Notes)
		}
		return c.Done(paths.Certificate(slot, fp), said)
	})
}

// downloadRequest creates a request and sends it as a file.
func downloadRequest(c *base.Call) error {
	w := contentOf(c.ReadForm("certify"))
	slot, fp := c.KeyInPath()
	der, err := c.Member.Issuing.Request(c.Request().Context(), c.Caller(), slot, fp, w)
	if err != nil {
		return err
	}
	httpserve.Attach(c, fileName(w.Name)+".csr")
	return c.Blob(http.StatusOK, "application/x-pem-file", []byte(certs.RequestPEM(der)))
}

// certificateFile sends the certificate of a key, or its whole chain.
func certificateFile(c *base.Call) error {
	slot, fp := c.KeyInPath()
	st, err := c.Member.Issuing.Status(c.Request().Context(), slot, fp)
	if err != nil {
		return err
	}

	name := c.Param("file")
	if len(st.Chain) == 0 || (name != "certificate.pem" && name != "certificate.der" && name != "chain.pem") {
		return &model.Error{Code: model.NotFound, Message: "this key has no such certificate file"}
	}

	httpserve.Attach(c, fileName(st.Label)+"-"+name)
	switch name {
	case "certificate.der":
		block, _ := pem.Decode([]byte(st.Chain[0].PEM))
		return c.Blob(http.StatusOK, "application/pkix-cert", block.Bytes)
	case "certificate.pem":
		return c.Blob(http.StatusOK, api.PEMChain, []byte(st.Chain[0].PEM))
	}
	return c.Blob(http.StatusOK, api.PEMChain, []byte(st.ChainPEM()))
}

// fileName returns a label without the characters that file systems reject.
func fileName(label string) string {
	name := strings.Map(func(r rune) rune {
		// Many scripts write vowels as marks, and Persian and the scripts of India need the two joiners.
		if unicode.In(r, unicode.Letter, unicode.Mark, unicode.Digit, unicode.Join_Control) || r == '-' || r == '_' {
			return r
		}
		return '-'
	}, label)
	return cmp.Or(strings.Trim(name, "-"), "key")
}

type previewView struct {
	issuing.Plan
	Fields     []base.Given // the fields of the previewed form, which the page sends again
	Sign, Back string       // where the fields are posted to sign the certificate, and to return to the form
	Cancel     string       // the page to return to if there is no form
}

// Changes returns the parts in which a renewal differs.
func (v previewView) Changes() []issuing.Part {
	return slices.DeleteFunc(slices.Clone(v.Parts), func(p issuing.Part) bool { return !p.Changed })
}

// NewPreviewPage shows a plan. The key of st is the one whose page has the form.
func NewPreviewPage(st issuing.Status, plan issuing.Plan, f *base.Form, sign string) base.Page {
	v := previewView{Plan: plan, Sign: sign, Back: sign + "/preview"}
	for _, name := range slices.Sorted(maps.Keys(f.Values)) {
		if name != "planned" && name != "change" {
			v.Fields = append(v.Fields, base.Given{Name: name, Value: f.Value(name)}) // also if empty, which removes
		}
	}
	return v.page(st)
}

func (v previewView) page(st issuing.Status) base.Page {
	return base.Page{Name: "certpreview", Title: "Review certificate", Nav: "/keys", Crumbs: certificateCrumbs(st), Data: v}
}

func certificateCrumbs(st issuing.Status) []base.Crumb {
	return []base.Crumb{{Text: "Key " + keyTitle(st), Path: paths.Key(st.Slot, st.Fingerprint)},
		{Text: "Certificate", Path: paths.Certificate(st.Slot, st.Fingerprint)}}
}

// A splitDetail is the detail text of an audit entry or a request for approval, split into the parts of the certificate and the rest.
type splitDetail struct {
	About string
	Parts []issuing.Part
}

func detailParts(act, detail string) splitDetail {
	about, parts := issuing.PartsIn(act, words.Detail(act, detail))
	return splitDetail{words.Plain(about), parts}
}

// shortDetail returns the detail of an act for a list: of a certificate only the names and the type.
func shortDetail(act, detail string) string {
	d := detailParts(act, detail)
	texts := []string{d.About}
	for _, p := range d.Parts[:len(d.Parts)-len(issuing.NotNames(d.Parts))] {
		texts = append(texts, p.Name+": "+p.String())
	}
	return strings.Join(texts, "; ")
}
