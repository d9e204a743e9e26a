package webconf

import (
	"crypto/x509"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/pki/certs"
)

// serverRequest returns the request of a new key for a TLS certificate.
func serverRequest(t *testing.T, a *appliance) []byte {
	t.Helper()
	key, err := a.Issuing.Create(t.Context(), root, "CA", issuing.NewKey{Label: "web"})
	if err != nil {
		t.Fatal(err)
	}
	der, err := a.Issuing.Request(t.Context(), root, "CA", key.Fingerprint, issuing.CertificateSpec{Use: issuing.ForTLS, Hosts: []string{"www.example.com"}})
	if err != nil {
		t.Fatal(err)
	}
	return []byte(certs.RequestPEM(der))
}

func TestFirstCRLBelowARoot(t *testing.T) {
	t.Parallel()
	a, ca := withRoot(t)
	alice := a.loggedIn(t)
	sub := newSubCA(t, a, alice, "sub", ca, "none")
	chain, err := a.Issuing.Sign(t.Context(), root, "CA", sub, serverRequest(t, a), 30)
	if err != nil {
		t.Fatal(err)
	}

	page := paths.CRL("CA", sub)
	if !strings.Contains(alice.get(paths.CRL("CA", ca)).body, `value="365"`) || !strings.Contains(alice.get(page).body, `value="7"`) {
		t.Error("the settings do not begin with a year for the root, and a week below it")
	}

	form := alice.get(page + "/revoke?serial=" + certificateIn(t, chain).SerialNumber.Text(16))
	form.wants(t, http.StatusOK, "With 7 days, its next update is on", "The nodes renew it automatically", "CRL address")

	if strings.Contains(form.body, "ca-compromise") {
		t.Error("the form for a server's certificate offers the reason for CAs")
	}
	subSerial := a.State().Keys["CA"][a.Name()].List().Get(sub).Summaries.Items()[0].Serial
	alice.get(paths.CRL("CA", ca)+"/revoke?serial="+subSerial).wants(t, http.StatusOK, "Serial number", "ca-compromise")
	mistaken := append(hiddenIn(form), "reason", "ca-compromise")
	alice.send(page+"/revoke", mistaken...).wants(t, http.StatusUnprocessableEntity, "This is not the certificate of a CA")

	review := alice.send(page+"/revoke", append(hiddenIn(form), "reason", "superseded")...)
	review.wants(t, http.StatusConflict, "Review: Revoke certificate", "names no CRL address", "valid for 7 days, so its next update is on")
	alice.follow(alice.confirmReview(review)).wants(t, http.StatusOK, "the CRL with the number 1 was signed")

	l := a.State().CRLs[sub]
	list, err := x509.ParseRevocationList(l.Current.DER)
	if err != nil || list.NextUpdate.Sub(list.ThisUpdate) != 7*24*time.Hour || l.Settings != (model.CRLSettings{On: true, Days: 7, Automatic: true}) {
		t.Errorf("%+v, %v", l.Settings, err)
	}
	alice.get(page+"/sign").wants(t, http.StatusOK, "Next update")

	// A script gets the same, and a later change keeps what it does not name.
	second := newSubCA(t, a, alice, "second", ca, "none")
	if err := a.CRLs.Change(t.Context(), root, "CA", second, issuing.CRLChange{On: new(true)}); err != nil {
		t.Fatal(err)
	}
	if got := a.State().CRLs[second].Settings; got != l.Settings {
		t.Errorf("a script gets %+v", got)
	}

	for _, change := range []issuing.CRLChange{{Days: new(365), Automatic: new(false)}, {On: new(true), Public: new(true)}} {
		if err := a.CRLs.Change(t.Context(), root, "CA", second, change); err != nil {
			t.Fatal(err)
		}
	}
	if got := a.State().CRLs[second].Settings; got != (model.CRLSettings{On: true, Days: 365, Public: true}) {
		t.Errorf("the stored settings have become %+v", got)
	}
	if !a.State().CRLs[second].DaysChosen {
		t.Error("the choice of 365 days was forgotten")
	}
}

func TestSigningProposesTheCRLAddress(t *testing.T) {
	t.Parallel()
	const address = "http://pki.example.com/root.crl"
	a, ca := withRoot(t)
	alice := a.loggedIn(t)
	newSubCA(t, a, alice, "sub", ca, address)

	preview := paths.Certificate("CA", ca) + "/sign/preview"
	request := string(serverRequest(t, a))
	form := alice.post(preview, "request", request)
	if unfolded, _, _ := strings.Cut(form.body, "Limits of a CA"); !strings.Contains(unfolded, "such as "+address) {
		t.Fatalf("the form does not show the address: %s", form.text())
	}

	for _, entered := range []string{address, "", "none"} {
		shown := alice.post(preview, "request", request, "use", "tls", "crl_urls", entered)
		shown.wants(t, http.StatusOK, "New certificate")
		if strings.Contains(shown.text(), address) != (entered != "none") {
			t.Errorf("with %q: %s", entered, shown.text())
		}
	}
}
