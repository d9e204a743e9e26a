package webconf

import (
	"cmp"
	"encoding/pem"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node/issuing"
	"github.com/keyferry/keyferry/webconf/paths"
	"github.com/keyferry/keyferry/webconf/situation"
	"github.com/keyferry/keyferry/webconf/words"
)

// The page on which a key gets its certificate.

type certifyView struct {
	issuing.Status
	CAs     []issuing.CA // that can sign it
	Uses    []issuing.Use
	Certify *form  // the form for a new certificate
	Request string // PEM, where one was just created
	Signed  string // PEM: what the key has just certified
}

// Who signs a certificate, besides the CA keys of the node.
const (
	bySelf   = "self"
	byOthers = "request"
)

func certifyPage(c *call) error { return showCertify(c, nil) }

func showCertify(c *call, f *form) error { return c.showCertificate(f, "") }

func (c *call) showCertificate(f *form, request string) error {
	slot, fp := c.theKey()
	st, err := c.m.Issuing.Status(c.Request().Context(), slot, fp)
	if err != nil {
		return err
	}
	signs := slices.DeleteFunc(openSlots(c.look()), func(label string) bool { // what would be refused is not offered
		return !c.may(cluster.MayManageKeys, label) || c.m.State().Slots[label].Refuses(c.actor, cluster.UsesOfKey(cluster.UseCA)...) != nil
	})
	return c.show(newCertifyPage(st, c.m.Issuing.CAs(signs...), f, request))
}

// openSlots are the slots of this node that are open.
func openSlots(v *situation.Situation) []string {
	var labels []string
	for _, s := range v.Slots {
		if s.State == cluster.Active {
			labels = append(labels, s.Label)
		}
	}
	return labels
}

func newCertifyPage(st issuing.Status, cas []issuing.CA, f *form, request string) page {
	v := certifyView{Status: st, Uses: issuing.Uses, Certify: f.Of("certify"), Request: request}
	v.CAs = slices.DeleteFunc(cas, func(ca issuing.CA) bool { return ca.Fingerprint == st.Fingerprint })
	if v.Certify == nil {
		v.Certify = proposed(st, v.CAs)
	}
	name := cmp.Or(st.Label, "key "+st.Fingerprint[:min(len(st.Fingerprint), 12)])
	return page{Name: "certify", Title: "Certificate of " + name, Nav: "/coverage", Crumbs: []crumb{{"Key coverage", "/coverage"}, {"Key " + name, paths.Key(st.Slot, st.Fingerprint)}}, Form: f, Data: v}
}

// proposed is the form as it is before anybody changes it: a renewal where there is a certificate.
func proposed(st issuing.Status, cas []issuing.CA) *form {
	w := st.Next
	f := newForm("certify", map[string]string{"use": w.Use, "common_name": w.Name, "organization": w.Organization, "organizational_unit": w.Unit, "locality": w.Locality, "state": w.State, "country": w.Country,
		"alternative_names": strings.Join(w.Hosts, ", "), "signer": bySelf})
	if w.Days > 0 {
		f.Values.Set("days", strconv.Itoa(w.Days))
	}
	if len(st.Chain) > 0 {
		f.Values.Set("replaces", st.Chain[0].SHA256)
		if !st.SelfSigned {
			f.Values.Set("signer", byOthers)
		}
	}
	for _, ca := range cas {
		if ca.Fingerprint == st.IssuerKey {
			f.Values.Set("signer", ca.Fingerprint)
		}
	}
	return f
}

// wantedOf is what the form asks for.
func wantedOf(f *form) issuing.Wanted {
	w := issuing.Wanted{Use: f.text("use"), Name: f.text("common_name"), Organization: f.text("organization"), Unit: f.text("organizational_unit"), Locality: f.text("locality"), State: f.text("state"), Country: f.text("country"),
		Hosts: strings.FieldsFunc(f.text("alternative_names"), func(r rune) bool { return unicode.IsSpace(r) || r == ',' || r == ';' })}
	if days := f.text("days"); days != "" {
		var err error
		if w.Days, err = strconv.Atoi(days); err != nil || w.Days == 0 {
			w.Days = -1 // which is refused
		}
	}
	return w
}

func certifyKey(c *call) error {
	f := c.readForm("certify")
	slot, fp := c.theKey()
	w := wantedOf(f)
	var err error
	if f.text("signer") == byOthers {
		var der []byte
		if der, err = c.m.Issuing.Request(c.Request().Context(), c.actor, slot, fp, w); err == nil {
			return c.showCertificate(f, requestPEM(der))
		}
	} else {
		o := issuing.Order{Wanted: w, Replaces: f.text("replaces")}
		for _, ca := range c.m.Issuing.CAs(openSlots(c.look())...) {
			if ca.Fingerprint == f.text("signer") {
				o.IssuerSlot, o.IssuerKey = ca.Slot, ca.Fingerprint
			}
		}
		if o.IssuerKey == "" && f.text("signer") != bySelf {
			f.fail("signer", "This CA key is no longer available on this node. Choose who signs the certificate.")
			return showCertify(c, f)
		}
		err = c.m.Issuing.Issue(c.Request().Context(), c.actor, slot, fp, o)
	}
	if errors.Is(err, cluster.Changed) { // the page now shows what there is
		f = newForm("changed", nil)
		f.status = http.StatusConflict
		f.fail("", "%s", words.Sentence(judge(err).message))
		return showCertify(c, f)
	}
	if err != nil {
		return c.again(f, issuing.Field(err), err, showCertify)
	}
	return c.done(paths.Certificate(slot, fp), "The certificate was created. It is stored with the key.")
}

// downloadRequest sends the request that the page shows as a file. It is signed again, since nobody has kept it.
func downloadRequest(c *call) error {
	w := wantedOf(c.readForm("certify"))
	slot, fp := c.theKey()
	der, err := c.m.Issuing.Request(c.Request().Context(), c.actor, slot, fp, w)
	if err != nil {
		return err
	}
	c.attach(fileName(w.Name) + ".csr")
	return c.Blob(http.StatusOK, "application/x-pem-file", []byte(requestPEM(der)))
}

func requestPEM(der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der}))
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
	c.attach(fileName(st.Label) + "-" + name)
	switch name {
	case "certificate.der":
		block, _ := pem.Decode([]byte(st.Chain[0].PEM))
		return c.Blob(http.StatusOK, "application/pkix-cert", block.Bytes)
	case "certificate.pem":
		return c.Blob(http.StatusOK, pemType, []byte(st.Chain[0].PEM))
	}
	return c.Blob(http.StatusOK, pemType, []byte(st.ChainPEM()))
}

// fileName is a label without what file systems do not take.
func fileName(label string) string {
	name := strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) || r == '-' || r == '_' {
			return r
		}
		return '-'
	}, label)
	return cmp.Or(strings.Trim(name, "-"), "key")
}

// signRequest certifies the request of another machine with a CA key, and shows the result.
func signRequest(c *call) error {
	f := c.readForm("sign")
	slot, fp := c.theKey()
	days := 0
	if text := f.text("days"); text != "" {
		var err error
		if days, err = strconv.Atoi(text); err != nil || days == 0 {
			days = -1 // which is refused
		}
	}
	chain, err := c.m.Issuing.Sign(c.Request().Context(), c.actor, slot, fp, []byte(f.text("request")), days)
	if err != nil {
		return c.again(f, map[bool]string{true: "days", false: "request"}[issuing.Field(err) == "days"], err, showCertify)
	}
	st, err := c.m.Issuing.Status(c.Request().Context(), slot, fp)
	if err != nil {
		return err
	}
	return c.show(newCertifyPage(st, nil, nil, "").signed(chain))
}

// signed is the page of a CA key with what it has just certified.
func (p page) signed(chain string) page {
	v := p.Data.(certifyView)
	v.Signed = chain
	p.Data = v
	return p
}

func apiSignRequest(c *call, q struct {
	Request []byte `json:"request"` // PKCS #10, PEM or DER
	Days    int    `json:"days"`
}) (map[string]string, error) {
	slot, fp, err := c.findKey()
	if err != nil {
		return nil, err
	}
	chain, err := c.m.Issuing.Sign(c.Request().Context(), c.actor, slot, fp, q.Request, q.Days)
	return map[string]string{"chain": chain}, err
}

func apiCertificate(c *call) (issuing.Status, error) {
	slot, fp, err := c.findKey()
	if err != nil {
		return issuing.Status{}, err
	}
	return c.m.Issuing.Status(c.Request().Context(), slot, fp)
}

func apiCertify(c *call, o issuing.Order) (issuing.Status, error) {
	slot, fp, err := c.findKey()
	if err == nil && o.IssuerKey != "" {
		o.IssuerSlot = cmp.Or(o.IssuerSlot, slot)
		o.IssuerKey, err = c.m.Keys.Find(o.IssuerSlot, o.IssuerKey)
	}
	if err == nil {
		err = c.m.Issuing.Issue(c.Request().Context(), c.actor, slot, fp, o)
	}
	if err != nil {
		return issuing.Status{}, err
	}
	return apiCertificate(c)
}

func apiRequestCertificate(c *call, w issuing.Wanted) (map[string]string, error) {
	slot, fp, err := c.findKey()
	if err != nil {
		return nil, err
	}
	der, err := c.m.Issuing.Request(c.Request().Context(), c.actor, slot, fp, w)
	return map[string]string{"request": requestPEM(der)}, err
}
