package webconf

import (
	"cmp"
	"encoding/pem"
	"errors"
	"maps"
	"net/http"
	"slices"
	"strings"
	"unicode"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/api"
	"github.com/keyferry/keyferry/internal/keys/certs"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/httpserve"
	"github.com/keyferry/keyferry/node/issuing"
	"github.com/keyferry/keyferry/webconf/paths"
)

type certifyView struct {
	issuing.Status
	CAs       []issuing.CA // that can sign it
	Uses      []choice
	Guide     caGuide
	Certify   *form  // the form for a new certificate
	Requested bool   // the pending request was just created
	Task      string // the form that is shown: "certify", "import", "sign" or none
}

// The signers of a certificate, besides the CA keys of the node.
const (
	bySelf   = "self"
	byOthers = "request"
)

func certifyPage(c *call) error {
	if signed := c.QueryParam("signed"); signed != "" {
		return c.showSigned(signed)
	}
	return showCertify(c, newForm(c.QueryParam("do"), nil))
}

func showCertify(c *call, f *form) error { return c.showCertificate(f, false) }

func (c *call) showCertificate(f *form, requested bool) error {
	slot, fp := c.theKey()
	st, err := c.m.Issuing.Status(c.Request().Context(), slot, fp)
	if err != nil {
		return err
	}
	cas := c.usableCAs()
	return c.show(newCertifyPage(st, cas, c.guideCA(st, cas), f, requested))
}

// usableCAs returns the CA keys with which the user may sign on this node.
func (c *call) usableCAs() []issuing.CA {
	return c.m.Issuing.CAs(slices.DeleteFunc(openSlots(c.glance()), func(label string) bool {
		return !c.may(cluster.MayManageKeys, label) || c.m.State().Slots[label].Refuses(c.actor, cluster.UsesOfKey(cluster.UseCA)...) != nil
	})...)
}

func openSlots(v *situation.Situation) []string {
	var labels []string
	for _, s := range v.Slots {
		if s.State == cluster.Active {
			labels = append(labels, s.Label)
		}
	}
	return labels
}

func newCertifyPage(st issuing.Status, cas []issuing.CA, guide caGuide, f *form, requested bool) page {
	v := certifyView{Status: st, Uses: certificateUses(), Guide: guide, Requested: requested}
	v.CAs = slices.DeleteFunc(cas, func(ca issuing.CA) bool { return ca.Fingerprint == st.Fingerprint })
	v.Certify = defaultCertifyForm(st, v.CAs)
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
		v.Certify = sent.filledFrom(v.Certify)
	}
	return page{Name: "certify", Title: "Certificate of " + keyTitle(st), Nav: "/keys", Crumbs: certificateCrumbs(st)[:1], Form: f, Data: v}
}

// Path returns the address of the page.
func (v certifyView) Path() string { return paths.Certificate(v.Slot, v.Fingerprint) }

// IsCA reports whether the key can sign requests.
func (v certifyView) IsCA() bool { return len(v.Chain) > 0 && v.Chain[0].CA }

// Serials returns the choices for the serial number of a renewed CA certificate.
func (certifyView) Serials() []choice {
	return []choice{{Value: "", Words: "Keep it if certificates are known to name it"}, {Value: "keep", Words: "Keep it"}, {Value: "new", Words: "Use a new one"}}
}

func certificateUses() (list []choice) {
	for _, u := range issuing.Uses {
		list = append(list, choice{Value: u.Name, Words: u.Words})
	}
	return list
}

func keyTitle(st issuing.Status) string {
	return cmp.Or(st.Label, "key "+st.Fingerprint[:min(len(st.Fingerprint), 12)])
}

// defaultCertifyForm returns the form with its defaults, which renew the certificate if there is one.
func defaultCertifyForm(st issuing.Status, cas []issuing.CA) *form {
	f := contentForm("certify", st.Next)
	f.Values.Set("signer", bySelf)
	if len(st.Chain) > 0 {
		f.Values.Set("replaces", st.Chain[0].SHA256)
	}
	if len(st.Chain) > 0 && !st.SelfSigned || len(st.Chain) == 0 && st.Request != nil {
		f.Values.Set("signer", byOthers)
	}
	if slices.ContainsFunc(cas, func(ca issuing.CA) bool { return ca.Fingerprint == st.IssuerKey && !ca.Revoked }) {
		f.Values.Set("signer", st.IssuerKey)
	}
	return f
}

// certifyRequestOf returns the certificate request in the form, and records an error there if its signer is unknown.
func (c *call) certifyRequestOf(f *form) issuing.Order {
	o := issuing.Order{Wanted: contentOf(f), Replaces: f.text("replaces"), Serial: f.text("serial"),
		Planned: f.text("planned"), SelfSigned: f.text("signer") == bySelf}
	for _, ca := range slices.Concat(c.m.Issuing.CAs(openSlots(c.glance())...), c.usableCAs()) { // the last one counts; others are refused with a reason
		if ca.Fingerprint == f.text("signer") {
			o.IssuerSlot, o.IssuerKey = ca.Slot, ca.Fingerprint
		}
	}
	if o.IssuerKey == "" && !o.SelfSigned {
		f.fail("signer", "This CA key is no longer available on this node. Choose who signs the certificate.")
	}
	return o
}

// withCertifyRequest handles the form of the page. It creates a CSR itself, and passes a request for a certificate to act.
func (c *call) withCertifyRequest(act func(f *form, slot, fingerprint string, o issuing.Order) error) error {
	f := c.readForm("certify")
	slot, fp := c.theKey()
	var err error
	if f.Values.Has("change") {
		return showCertify(c, f)
	} else if f.text("signer") == byOthers {
		if _, err = c.m.Issuing.Request(c.Request().Context(), c.actor, slot, fp, contentOf(f)); err == nil {
			if warning := certs.CountryWarning(contentOf(f).Country); warning != "" {
				c.warn(warning)
			}
			return c.showCertificate(nil, true)
		}
	} else if o := c.certifyRequestOf(f); !f.ok() {
		return showCertify(c, f)
	} else if err = act(f, slot, fp, o); err == nil {
		return nil
	}
	if errors.Is(err, cluster.Changed) { // the page now shows the current state
		f = newForm("changed", nil)
		f.outdated(err)
		return showCertify(c, f)
	}
	return c.again(f, issuing.Field(err), err, showCertify)
}

func previewCertificate(c *call) error {
	return c.withCertifyRequest(func(f *form, slot, fp string, o issuing.Order) error {
		plan, err := c.m.Issuing.Preview(c.Request().Context(), c.actor, slot, fp, o)
		if err != nil {
			return err
		}
		st, err := c.m.Issuing.Status(c.Request().Context(), slot, fp)
		if err != nil {
			return err
		}
		return c.show(newPreviewPage(st, plan, f, paths.Certificate(slot, fp)))
	})
}

func certifyKey(c *call) error {
	return c.withCertifyRequest(func(_ *form, slot, fp string, o issuing.Order) error {
		plan, err := c.m.Issuing.Certify(c.Request().Context(), c.actor, slot, fp, o)
		if err != nil {
			return err
		}
		said := "The certificate was created." + c.storedWithKey(slot)
		if o.Planned == "" { // the user has not seen them in a preview
			said = c.withRemarks(said, plan.Warnings, plan.Notes)
		}
		return c.done(paths.Certificate(slot, fp), said)
	})
}

// downloadRequest creates a request and sends it as a file.
func downloadRequest(c *call) error {
	w := contentOf(c.readForm("certify"))
	slot, fp := c.theKey()
	der, err := c.m.Issuing.Request(c.Request().Context(), c.actor, slot, fp, w)
	if err != nil {
		return err
	}
	httpserve.Attach(c, fileName(w.Name)+".csr")
	return c.Blob(http.StatusOK, "application/x-pem-file", []byte(certs.RequestPEM(der)))
}

// certificateFile sends the certificate of a key, or its whole chain.
func certificateFile(c *call) error {
	slot, fp := c.theKey()
	st, err := c.m.Issuing.Status(c.Request().Context(), slot, fp)
	if err != nil {
		return err
	}
	name := c.Param("file")
	if len(st.Chain) == 0 || name != "certificate.pem" && name != "certificate.der" && name != "chain.pem" {
		return &cluster.Error{Code: cluster.NotFound, Message: "this key has no such certificate file"}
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
		if unicode.IsLetter(r) || unicode.IsDigit(r) || r == '-' || r == '_' {
			return r
		}
		return '-'
	}, label)
	return cmp.Or(strings.Trim(name, "-"), "key")
}

type previewView struct {
	issuing.Plan
	Fields     []given // of the form that it shows the result of
	Sign, Back string  // where they go to sign it, and to change them
}

// Changes returns the parts in which a renewal differs.
func (v previewView) Changes() []issuing.Part {
	return slices.DeleteFunc(slices.Clone(v.Parts), func(p issuing.Part) bool { return !p.Changed })
}

// newPreviewPage shows a plan. The key of st is the one whose page has the form.
func newPreviewPage(st issuing.Status, plan issuing.Plan, f *form, sign string) page {
	v := previewView{Plan: plan, Sign: sign, Back: sign + "/preview"}
	for _, name := range slices.Sorted(maps.Keys(f.Values)) {
		if name != "planned" && name != "change" {
			v.Fields = append(v.Fields, given{name, f.Value(name)}) // also if empty, which removes
		}
	}
	return page{Name: "certpreview", Title: "Review certificate", Nav: "/keys", Crumbs: certificateCrumbs(st), Data: v}
}

func certificateCrumbs(st issuing.Status) []crumb {
	return []crumb{{"Key " + keyTitle(st), paths.Key(st.Slot, st.Fingerprint)}, {"Certificate", paths.Certificate(st.Slot, st.Fingerprint)}}
}

// A splitDetail is the detail of an act, with the parts of the certificate that it signs.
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
