package webconf

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/base64"
	"encoding/pem"
	"html"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/paths"
)

// withRoot returns a node with a root CA in the slot CA, and the root's fingerprint.
func withRoot(t *testing.T) (*appliance, string) {
	t.Helper()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.slot(t, "CA", model.Generated)
	key, err := a.Issuing.Create(t.Context(), root, "CA", issuing.NewKey{Label: "root"})
	if err == nil {
		err = a.Issuing.Issue(t.Context(), root, "CA", key.Fingerprint, issuing.CertifyRequest{
			CertificateSpec: issuing.CertificateSpec{Use: issuing.ForCA, Name: "Example Root CA", Organization: "Example", Unit: "PKI", Days: 3650,
				Terms: issuing.Terms{Permitted: []string{"example.com"}, CRLs: []string{"http://example.com/a.crl", "ldap:///CN=a,DC=example"}}},
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	return a, key.Fingerprint
}

// withoutCRL lets a CA be certified without a CRL address.
var withoutCRL = issuing.Terms{Remove: []string{"crl_urls"}}

// signCA has a CA key sign the request of another CA, and returns its chain.
func (a *appliance) signCA(t *testing.T, slot, key string, request []byte, days int) (string, error) {
	signed, err := a.Issuing.SignRequest(t.Context(), root, slot, key, issuing.Signing{Request: request, Use: issuing.ForCA, Days: days, Terms: withoutCRL})
	return signed.Chain, err
}

// requestNamed returns a request that asks for a CA certificate.
func requestNamed(t *testing.T, name string) []byte {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{Subject: pkix.Name{CommonName: name},
		ExtraExtensions: []pkix.Extension{{Id: asn1.ObjectIdentifier{2, 5, 29, 19}, Critical: true, Value: []byte{0x30, 3, 1, 1, 0xff}}}}, key)
	if err != nil {
		t.Fatal(err)
	}
	return der
}

func certificateIn(t *testing.T, text string) *x509.Certificate {
	t.Helper()
	block, _ := pem.Decode([]byte(text))
	if block == nil {
		t.Fatalf("no certificate in %.200q", text)
	}
	c, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// hiddenIn returns the hidden fields of a preview, as pairs of name and value.
func hiddenIn(r reply) (fields []string) {
	_, form, _ := strings.Cut(r.body, `id="content"`)
	for _, m := range anyHidden.FindAllStringSubmatch(form, -1) {
		fields = append(fields, html.UnescapeString(m[1]), html.UnescapeString(m[2]))
	}
	return fields
}

// TestCommonNameAsHost: the common name is the default for TLS, also if the request asks for a CA certificate.
func TestCommonNameAsHost(t *testing.T) {
	t.Parallel()
	a, ca := withRoot(t)
	b := a.loggedIn(t)
	sign := paths.Certificate("CA", ca) + "/sign"
	form := func(name string) []string {
		return []string{
			"request", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: requestNamed(t, name)})), "use", "tls", "alternative_names", "",
		}
	}

	b.post(sign+"/preview", form("Example CA")...).wants(t, http.StatusUnprocessableEntity, "at least one host name")
	signed := b.follow(b.post(sign, hiddenIn(b.post(sign+"/preview", form("www.example.com")...))...))
	signed.wants(t, http.StatusOK, "CN=www.example.com")
	st, err := a.Issuing.Status(t.Context(), "CA", ca)
	if err != nil || len(st.Issued) != 1 {
		t.Fatal(st.Issued, err)
	}
	if c := certificateIn(t, st.Issued[0].ChainPEM); c.IsCA || c.VerifyHostname("www.example.com") != nil {
		t.Errorf("CA: %v, hosts: %v", c.IsCA, c.DNSNames)
	}
}

// TestApproversSeeTheCertificate signs a request under a policy. The approval holds for what the approver saw only.
func TestApproversSeeTheCertificate(t *testing.T) {
	t.Parallel()
	a, ca := withRoot(t)
	alice := a.loggedIn(t)
	bob := a.colleague(t, "bob", model.RoleGrant{Role: model.SecurityOfficer})
	sign := paths.Certificate("CA", ca) + "/sign"
	request := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: requestNamed(t, "www.example.com")}))
	alice.post(sign, "request", request).wants(t, http.StatusUnprocessableEntity, "request asks for a CA certificate")
	alice.post(sign+"/preview", "request", request, "use", "", "days", "").wants(t, http.StatusUnprocessableEntity, "choose what the certificate is for")
	alice.post(sign+"/preview", "request", request, "use", "tls", "alternative_names", "example.org").
		wants(t, http.StatusUnprocessableEntity, "do not allow DNS:example.org")

	for path, field := range map[string]string{sign + "/preview": "request", paths.Certificate("CA", ca) + "/import": "text"} {
		if r := alice.post(path, field, "-----BEGIN PRIVATE KEY-----\nc2VjcmV0\n-----END PRIVATE KEY-----"); strings.Contains(r.body, "c2VjcmV0") ||
			!strings.Contains(r.text(), "a private key") {
			t.Errorf("a private key sent to %s: %s", path, r.text())
		}
	}

	if err := a.Approvals.SetPolicy(t.Context(), root, "certificate.issue", 1, model.SecurityOfficer, nil); err != nil {
		t.Fatal(err)
	}

	long := requestNamed(t, strings.Repeat("\x01", 11_000))
	alice.post(sign, "request", base64.StdEncoding.EncodeToString(long), "use", "ca", "crl_urls", "none").
		wants(t, http.StatusUnprocessableEntity, "approvers can be shown 30000")
	content := []string{"CN=www.example.com", "DNS:a.example.com", "not a CA", "30 days from signing", "CN=Example Root CA", ca}
	preview := alice.post(sign+"/preview", "request", request, "use", "tls", "alternative_names", "a.example.com", "days", "30")
	preview.wants(t, http.StatusOK, content...)
	alice.post(sign, append([]string{"days", "31"}, hiddenIn(preview)...)...).wants(t, http.StatusConflict, "would differ from its preview")
	approval := alice.post(sign, hiddenIn(preview)...).location()
	bob.get(approval).wants(t, http.StatusOK, content...)
	bob.follow(bob.approves(approval)).wants(t, http.StatusOK, "alice can run it once")
	if r := alice.post(sign, "request", request,
		"use", "tls", "alternative_names", "b.example.com", "days", "30"); !strings.HasPrefix(r.location(), "/approvals/") || r.location() == approval {
		t.Errorf("the approval holds for another host: %d %s", r.status, r.text())
	}
	alice.follow(alice.submits(approval, "now")).wants(t, http.StatusOK, "Download certificate", "BEGIN CERTIFICATE")
	alice.get("/audit?text=a.example.com").wants(t, http.StatusOK, "DNS:a.example.com", "serial number")
}

// TestRenewalByAPI keeps the fields that a program leaves out, and removes those that it sends empty.
func TestRenewalByAPI(t *testing.T) {
	t.Parallel()
	a, ca := withRoot(t)
	s := newSocket(t, a.web)
	path := "/slots/CA/key/" + ca + "/certificate"
	var before issuing.Status
	var plan issuing.Plan
	var after issuing.Certified
	s.ask(get, path, nil, http.StatusOK, &before)
	order := map[string]string{"use": "ca", "common_name": "Example Root CA", "organizational_unit": "", "replaces": before.Chain[0].SHA256}
	s.ask(post, path+"/preview", order, http.StatusOK, &plan)
	order["planned"] = plan.Digest
	s.ask(post, path, order, http.StatusOK, &after)
	if want := "CN=Example Root CA,O=Example"; plan.Subject != want || after.Chain[0].Subject != want ||
		len(after.Warnings) != 1 || !slices.Equal(after.Next.CRLs, before.Next.CRLs) {
		t.Errorf("planned %s, and got %+v", plan.Subject, after)
	}
}

// TestCertificatesInABrowser renews a CA and signs a request with it, each after its preview.
func TestCertificatesInABrowser(t *testing.T) {
	t.Parallel()
	c := newChromium(t)
	a, ca := withRoot(t)
	path := paths.Certificate("CA", ca)
	b := a.loggedIn(t)
	old := certificateIn(t, b.get(path+"/certificate.pem").body)
	click := func(button, then string) {
		t.Helper()
		c.do(chromedp.Click(chromedp.CSS(button)), chromedp.WaitVisible(chromedp.CSS(then)))
	}
	c.do(chromedp.Navigate(a.site.URL+"/login"), chromedp.SendKeys(chromedp.ID("login-name"), testAccount),
		chromedp.SendKeys(chromedp.ID("login-password"), testPassword),
		chromedp.Submit(chromedp.ID("login-name")), chromedp.WaitReady(chromedp.CSS("nav.side")), chromedp.Navigate(a.site.URL+path))

	click(`a[href$="do=certify"]`, "#certify-excluded_names")
	c.do(chromedp.SendKeys(chromedp.ID("certify-excluded_names"), "secret.example.com"))
	click("#new button", "#changes")
	click(`button[name="change"]`, "#certify-excluded_names")
	c.check("certificate-renew", twoLooks...)
	click("#new button", "#changes")
	c.check("certificate-preview", twoLooks...)
	click("main form .primary", "#earlier")
	renewed := certificateIn(t, b.get(path+"/certificate.pem").body)
	if !slices.Equal(renewed.RawSubject, old.RawSubject) || !slices.Equal(renewed.CRLDistributionPoints, old.CRLDistributionPoints) ||
		!slices.Equal(renewed.ExcludedDNSDomains, []string{"secret.example.com"}) {
		t.Errorf("%+v was renewed as %+v", old, renewed)
	}

	file := filepath.Join(t.TempDir(), "www.csr")
	if err := os.WriteFile(file, requestNamed(t, "www.example.com"), 0o600); err != nil {
		t.Fatal(err)
	}

	click(`a[href$="do=sign"]`, "#sign-file")
	c.do(chromedp.SetUploadFiles(chromedp.ID("sign-file"), []string{file}))
	click("#sign button", "#asked")
	c.check("certificate-request", twoLooks...)
	if use := evaluate[string](c, `document.getElementById("sign-use").value`); use != "" {
		t.Errorf("the request has preselected the use %q", use)
	}

	c.do(chromedp.SendKeys(chromedp.ID("sign-use"), "TLS"), chromedp.SendKeys(chromedp.ID("sign-alternative_names"), "www.example.com"))
	click("main form .primary", "#content")
	c.check("certificate-request-preview", twoLooks[1])
	click("main form .primary", "#signed")
	c.check("certificate-signed", twoLooks[0])
	signed := certificateIn(t, b.get(evaluate[string](c, `document.querySelector("a.primary[download]").pathname`)).body)
	if signed.IsCA || signed.CheckSignatureFrom(renewed) != nil || signed.VerifyHostname("www.example.com") != nil {
		t.Errorf("the download is %+v", signed)
	}
}
