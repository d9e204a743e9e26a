package webconf

import (
	"fmt"
	"html"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keywrap"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/certpages"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
)

func issuingPages(v *situation.Situation, text string) []base.Page {
	key := issuing.Status{
		Slot:        "Slot01",
		Node:        v.Node,
		Label:       text,
		Type:        "EC P-256",
		Fingerprint: strings.Repeat("0a", 32),
		Waits:       true,
		Next:        issuing.CertificateSpec{Use: issuing.ForCA, Name: text},
	}
	done := key
	done.Waits = false
	done.Missing = "CN=" + text
	done.Next.Hosts = []string{text}
	for range 2 {
		done.Chain = append(done.Chain, issuing.Certificate{
			Subject: "CN=" + text,
			Issuer:  "CN=Issuer",
			Serial:  "7f",
			From:    v.Now,
			Until:   v.Now.AddDate(0, 0, 20),
			SHA256:  strings.Repeat("0b", 32),
			Hosts:   []string{text},
			PEM:     "-----BEGIN CERTIFICATE-----\n" + text,
		})
	}

	ca := done
	ca.Chain = []issuing.Certificate{done.Chain[0]}
	ca.Chain[0].CA = true
	cas := []issuing.CA{{Slot: text, Label: text, Fingerprint: "0c", Ends: v.Now}}
	parts := []issuing.Part{
		{Name: "Subject", Values: []string{text}, Changed: true, Before: []string{text}},
		{Name: text, Values: []string{text, text}, Critical: true},
		{Name: "Policies", Changed: true, Before: []string{text}},
	}
	plan := issuing.Plan{
		Use:     issuing.ForCA,
		Subject: text,
		Until:   v.Now,
		Renews:  true,
		Parts:   parts,
		Remarks: issuing.Remarks{Notes: []string{text}, Warnings: []string{text}},
	}
	ca.Parts = parts
	refused := failed("certify", text)
	refused.Fail("signer", "%s", text)
	brought := failed("import", text)
	brought.Fail("file", "%s", text)
	here := keypages.KeyForm{Slot: "Slot01", Node: v.Node, Slots: []string{"Slot01"}}
	both := keypages.KeyForm{
		Node:   text,
		Slots:  []string{"Slot01", text},
		Others: []keypages.OtherSlot{{Label: text, Why: text, Path: "/new-key"}, {Label: text}},
		Escrow: true,
	}
	types := []issuing.KeyType{{Name: "ec-p256", Words: "EC P-256"}, {Name: text, Words: text, Stays: true}}
	yubiKey := issuing.Offer{Types: types, KeysStay: true, Preset: true, PIVSlots: []issuing.PIVSlot{{Name: "9a", Holds: text}, {Name: "9d"}}}
	taken := base.NewForm("key", map[string]string{"piv_slot": "9a"})
	kept := done
	if err := taken.Blame("piv_slot", httperr.Invalid("%w", &issuing.ReplaceError{PIVSlot: yubiKey.PIVSlots[0]})); err != nil {
		panic(err)
	}

	taken.Fail("piv_slot", "%s", text)
	kept.NotOnToken = true
	kept.Writable = true
	return append(append(recordPages(v.Now, text), crlPages(v.Now, text)...), []base.Page{
		keypages.NewKeyForm(v.State, here, issuing.Offer{Types: types}, base.NewForm("key", map[string]string{"certificate": "yes"})),
		keypages.NewKeyForm(v.State, both, issuing.Offer{}, failed("key", text)),
		keypages.NewKeyForm(v.State, keypages.KeyForm{}, issuing.Offer{}, base.NewForm("key", nil)),
		keypages.NewKeyForm(v.State, here, yubiKey, taken), certpages.NewCertifyPage(kept, nil, certpages.CAGuide{}, nil, false),
		keypages.NewImportKeyPage(v.State, here, map[string]string{"Slot01": "point"}, base.NewForm("key", nil)),
		keypages.NewImportKeyPage(v.State, both, map[string]string{"Slot01": "point", text: text}, failed("key", text)),
		keypages.NewImportWrappedPage(v.State, here, []keywrap.ImportKey{{Fingerprint: strings.Repeat("ab", 32), Expires: v.Now, Hashes: []string{"sha1"}}},
			failed("key", text)),
		keypages.NewImportWrappedPage(v.State, both, nil, base.NewForm("key", nil)),
		certpages.NewCertifyPage(key, cas, certpages.CAGuide{}, nil, false),
		certpages.NewCertifyPage(done, nil, certpages.CAGuide{}, nil, true),
		certpages.NewCertifyPage(key, nil, certpages.CAGuide{}, refused, false),
		certpages.NewCertifyPage(done, cas, certpages.CAGuide{}, brought, false),
		certpages.NewCertifyPage(ca, nil, certpages.CAGuide{}, failed("sign", text), false),
		certpages.NewSignPage(ca, issuing.Asked{PEM: text, Parts: parts}, failed("sign", text)),
		certpages.NewPreviewPage(ca, plan, certpages.DefaultCertifyForm(ca, cas), "/sign"),
		certpages.NewSignedPage(v, ca, issuing.Signed{Chain: text, SHA256: "0b", Plan: plan}),
	}...)
}

// TestCertificateProblems says what is urgent, and gathers what is not.
func TestCertificateProblems(t *testing.T) {
	v := pagetest.PlainSituation(2, 1, 1)
	v.Tasks = []issuing.Task{
		{Slot: "CA", Label: "tls", Fingerprint: "0a", Ends: v.Now.Add(-time.Hour)},
		{Slot: "CA", Label: "root", Fingerprint: "0b", Ends: v.Now.AddDate(0, 0, 9)},
		{Slot: "CA", Label: "one", Fingerprint: "0c"},
	}
	var said []string
	say := func() {
		for _, p := range v.CertificateProblems() {
			said = append(said, p.Severity+" "+p.Text+" "+p.Path)
		}
	}

	say()
	v.Tasks = nil
	for i := range 7 {
		v.Tasks = append(v.Tasks, issuing.Task{Slot: "CA", Label: fmt.Sprint("k", i)})
	}

	say()
	want := []string{
		"bad The certificate of key tls in slot CA expired 60 min ago. /coverage/CA/0a/certificate",
		"warn The certificate of key root in slot CA expires in 9 days. /coverage/CA/0b/certificate",
		"info Key one has no certificate yet. /coverage/CA/0c/certificate",
		"info 7 keys have no certificate yet: k0, k1, k2, k3, k4 and 2 more. /certificates?show=needed",
	}
	if !slices.Equal(said, want) {
		t.Errorf("said\n%s", strings.Join(said, "\n"))
	}
}

// TestKeyFromThePage creates a root CA, and a server key that it certifies and that another CA certifies later.
func TestKeyFromThePage(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.slot(t, "CA", model.Generated)
	b := a.loggedIn(t)
	b.get("/slots/CA").wants(t, http.StatusOK, "Create key")
	b.get("/slots/CA/new-key").wants(t, http.StatusOK, "EC P-256", "RSA 4096", "This key needs a certificate")
	b.post("/slots/CA/new-key", "label", "", "type", "ec-p384").wants(t, http.StatusUnprocessableEntity, "Enter a label")
	b.post("/slots/CA/new-key", "label", "root", "id", "xyz").wants(t, http.StatusUnprocessableEntity, "hexadecimal")
	made := b.post("/slots/CA/new-key", "label", `=Wurzel "Süd", 1`, "type", "ec-p384", "certificate", "yes")
	root := made.location()
	b.follow(made).wants(t, http.StatusOK, "The key =Wurzel &#34;Süd&#34;, 1 was created on node1.", "Certificate needed")
	b.get("/slots/CA").wants(t, http.StatusOK, "Certificate needed")
	b.get("/alerts").wants(t, http.StatusOK, "has no certificate yet")
	b.post(root, "use", "ca", "signer", "self", "common_name", strings.Repeat("x", 300)).
		wants(t, http.StatusUnprocessableEntity, "300 characters; certificates allow 64")
	b.follow(b.post(root, "use", "ca", "signer", "self", "common_name", "Root CA")).wants(t, http.StatusOK, "The certificate was created.", "itself (self-signed)")
	b.post(root, "use", "ca", "signer", "self", "common_name", "Root CA").wants(t, http.StatusConflict, "the key already has a certificate", "Current certificate")
	if text := b.get("/alerts").text(); strings.Contains(text, "has no certificate yet") {
		t.Errorf("the status page still asks for a certificate: %s", text)
	}

	server := b.post("/slots/CA/new-key", "label", "tls", "certificate", "yes").location()
	ca := regexp.MustCompile(`name="signer" value="([0-9a-f]{64})"`).FindStringSubmatch(b.get(server).body)
	if len(ca) == 0 {
		t.Fatal("the root is not offered as issuer")
	}

	b.follow(b.post(server, "use", "tls", "signer", ca[1], "alternative_names", "a.example, 192.0.2.1")).wants(t, http.StatusOK, "CN=a.example", "CN=Root CA")
	if chain := b.get(server + "/chain.pem"); strings.Count(chain.body, "BEGIN CERTIFICATE") != 2 ||
		!strings.Contains(chain.header.Get("Content-Disposition"), "tls-chain.pem") {
		t.Errorf("the chain: %s", chain.body)
	}

	b.post(server, "use", "tls", "signer", "request", "alternative_names", "a.example").wants(t, http.StatusOK, "BEGIN CERTIFICATE REQUEST", "Send it to the CA")
	b.post(server+"/request.csr", "use", "tls", "alternative_names", "a.example").wants(t, http.StatusOK, "BEGIN CERTIFICATE REQUEST")
	request := html.UnescapeString(regexp.MustCompile(`(?s)-----BEGIN CERTIFICATE REQUEST.*?END CERTIFICATE REQUEST-----`).
		FindString(b.post(server+"/request.csr", "use", "tls", "alternative_names", "a.example").body))
	b.post(root+"/sign", "request", request, "days", "30").wants(t, http.StatusOK, "Signed certificate", "BEGIN CERTIFICATE")
	b.post(root+"/sign", "request", "text").wants(t, http.StatusUnprocessableEntity, "not a certificate request")
	b.upload(root+"/import", "file", "x.crt", b.get(server+"/certificate.der").body).wants(t, http.StatusUnprocessableEntity, "for another key")
	b.upload(server+"/import", "file", "x.p7b", b.get(server+"/chain.pem").body).wants(t, http.StatusSeeOther)
}
