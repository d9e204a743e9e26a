package webconf

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"html"
	"math/big"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/paths"
)

// newSubCA creates a key, certifies it in the form of its page, and returns its fingerprint.
func newSubCA(t *testing.T, a *appliance, b *browser, label, signer, address string) string {
	t.Helper()
	key, err := a.Issuing.Create(t.Context(), root, "CA", issuing.NewKey{Label: label})
	if err != nil {
		t.Fatal(err)
	}
	page := paths.Certificate("CA", key.Fingerprint)
	preview := b.post(page+"/preview", "signer", signer, "use", "ca", "common_name", label, "crl_urls", address, "path_length", "")
	b.follow(b.post(page, hiddenIn(preview)...)).wants(t, http.StatusOK, "The certificate was created")
	return key.Fingerprint
}

func TestCARemembersItsCRLAddress(t *testing.T) {
	t.Parallel()
	const address = "http://pki.example.com/root.crl"
	a, ca := withRoot(t)
	b := a.loggedIn(t)
	for _, c := range []struct{ label, entered, want string }{
		{"a", "none", ""}, {"b", address, address}, {"c", "", address}, {"d", "none", ""}, {"e", "", address},
	} {
		key := newSubCA(t, a, b, c.label, ca, c.entered)
		got := certificateIn(t, b.get(paths.Certificate("CA", key)+"/certificate.pem").body).CRLDistributionPoints
		if strings.Join(got, " ") != c.want {
			t.Errorf("certificate %s has the addresses %q", c.label, got)
		}
	}
}

// TestFirstRevocation starts at the tree of CAs, with lists off and under both policies.
func TestFirstRevocation(t *testing.T) {
	t.Parallel()
	a, ca := withRoot(t)
	alice := a.loggedIn(t)
	bob := a.colleague(t, "bob", model.RoleGrant{Role: model.SecurityOfficer})
	sub := newSubCA(t, a, alice, "Bad <CA>", ca, "none")
	web, err := a.Issuing.Create(t.Context(), root, "CA", issuing.NewKey{Label: "web"})
	if err == nil {
		err = a.Issuing.Issue(t.Context(), root, "CA", web.Fingerprint,
			issuing.CertifyRequest{CertificateSpec: issuing.CertificateSpec{Use: issuing.ForTLS, Hosts: []string{"www.example.com"}}, IssuerSlot: "CA", IssuerKey: sub})
	}
	if err != nil {
		t.Fatal(err)
	}

	renewal := paths.Certificate("CA", web.Fingerprint) + "?do=certify"
	preselected := `value="` + sub + `" checked`
	if !strings.Contains(alice.get(renewal).body, preselected) {
		t.Error("a renewal does not propose its issuer")
	}

	for _, act := range []string{"certificate.revoke", "certificate.issue"} {
		if err := a.Approvals.SetPolicy(t.Context(), root, act, 1, model.SecurityOfficer, nil); err != nil {
			t.Fatal(err)
		}
	}

	tree := alice.get("/certificates") // it offers the CA twice, and the server once
	tree.wants(t, http.StatusOK, "Certificate authorities", "issued by Example Root CA", "No CRL from Keyferry")
	links := regexp.MustCompile(`href="([^"]+/revoke\?[^"]+)"`).FindAllStringSubmatch(tree.body, -1)
	if len(links) != 3 || strings.Index(tree.body, "level-1") < strings.Index(tree.body, "level-0") {
		t.Fatalf("the tree is: %s", tree.text())
	}

	form := alice.get(html.UnescapeString(links[0][1]))
	page := paths.CRL("CA", ca)
	alice.post(page+"/revoke", hiddenIn(form)...).wants(t, http.StatusUnprocessableEntity, "Choose the reason: key-compromise")
	review := alice.send(page+"/revoke", append(hiddenIn(form), "reason", "key-compromise")...)
	review.wants(t, http.StatusConflict, "cannot be undone", "reject all certificates below it", "CRLs are switched on", "the reason key-compromise")

	approval := alice.confirmReview(review).location()
	alice.get(page).wants(t, http.StatusOK, "a request to revoke it waits")
	bob.get(approval).wants(t, http.StatusOK, "Revokes", "key-compromise", "cannot be undone", "CRLs are switched on")
	reminds := func() bool { return strings.Contains(alice.get(paths.Alerts).text(), "is not revoked yet") }
	early := reminds()
	bob.approves(approval)
	if early || !reminds() {
		t.Errorf("the alert before the approval: %t, and after it: %t", early, reminds())
	}

	alice.follow(alice.submits(approval, "now")).wants(t, http.StatusOK, "the CRL with the number 1 was signed", "Current")
	if reminds() {
		t.Error("the alert outlasts the revocation")
	}
	if n := len(a.State().Approvals); n != 1 {
		t.Errorf("it took %d requests", n)
	}

	file := alice.get(page + "/list.crl").body
	list, err := x509.ParseRevocationList([]byte(file))
	serial := certificateIn(t, alice.get(paths.Certificate("CA", sub)+"/certificate.pem").body).SerialNumber
	if err != nil || len(list.RevokedCertificateEntries) != 1 || list.RevokedCertificateEntries[0].SerialNumber.Cmp(serial) != 0 {
		t.Fatalf("%+v, %v", list, err)
	}

	alice.get("/certificates").wants(t, http.StatusOK, "Revoked", "Current", "Next CRL by")
	if r := alice.get(renewal); strings.Contains(r.body, preselected) || !regexp.MustCompile(`Bad .{0,40} in slot CA\s+Revoked`).MatchString(r.text()) {
		t.Errorf("a revoked CA is proposed, or not marked: %s", r.text())
	}

	alice.upload(page+"/import", "file", "big.crl", strings.Repeat("x", 9<<20)).wants(t, http.StatusUnprocessableEntity, "8 MiB, and 20000 entries")
	lists := []byte(file)
	for _, name := range []string{"A", "B", "C"} { // their warning is longer than a line of the audit log
		lists = append(lists, foreignCRL(t, strings.Repeat(name, 200))...)
	}
	lists = append(lists, foreignCRL(t, strings.Repeat("D", 5000))...)
	preview := alice.uploadFiles(page+"/import", map[string][]byte{"file": lists}, "preview", "yes")
	preview.wants(t, http.StatusOK, "Nothing is imported yet", "New revocations: 0")
	approval = alice.post(page+"/import", hiddenIn(preview)...).location()
	bob.approves(approval)
	alice.follow(alice.submits(approval, "now")).wants(t, http.StatusOK, "The CRL was imported", strings.Repeat("C", 200), "D…", "New revocations: 0")
}

// foreignCRL returns an empty CRL of a new key.
func foreignCRL(t *testing.T, issuer string) []byte {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	ca := &x509.Certificate{Subject: pkix.Name{CommonName: issuer}, SubjectKeyId: []byte{1}, KeyUsage: x509.KeyUsageCRLSign}
	list := &x509.RevocationList{Number: big.NewInt(1), ThisUpdate: time.Now(), NextUpdate: time.Now().Add(time.Hour)}
	der, err := x509.CreateRevocationList(rand.Reader, list, ca, key)
	if err != nil {
		t.Fatal(err)
	}
	return der
}
