package webconf

import (
	"net/http"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

// TestTwoClustersOnOneHost: a browser sends the cookies of both to each, whatever the port.
func TestTwoClustersOnOneHost(t *testing.T) {
	t.Parallel()
	one := newCluster(t, 1)[0]
	other := newCluster(t, 1)[0]
	one.administrator(t)
	other.administrator(t)
	here := one.loggedIn(t)
	there := &browser{t: t, site: other.site.URL, client: here.client}

	if login := there.get("/login"); strings.Contains(login.body, "has ended") {
		t.Error("the first login speaks of the other cluster's session")
	}
	there.post("/login", "name", testAccount, "password", testPassword).wants(t, http.StatusSeeOther)
	there.get("/people").wants(t, http.StatusOK)
	there.post("/logout").wants(t, http.StatusSeeOther)
	here.get("/people").wants(t, http.StatusOK)
}

// TestPasskeyRequired: a password then serves only to add a first passkey or certificate, and there is always a way back in.
func TestPasskeyRequired(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	b := a.loggedIn(t)
	require := func(value string) {
		succeeds(t, a.Settings.Change(t.Context(), root, map[string]string{"require_passkey": value}, true))
	}
	byPassword := func(password string) reply {
		a.unhurried()
		return a.browser(t).post("/login", "name", testAccount, "password", password)
	}

	b.post("/cluster/settings/begin").wants(t, http.StatusSeeOther)
	b.post("/cluster/settings", "lease", a.State().Lease.ID, "require_passkey", "yes").wants(t, http.StatusUnprocessableEntity, "before you require one")

	require("yes")
	b.follow(b.get("/slots")).wants(t, http.StatusOK, "This cluster requires a passkey or certificate. Add one below")
	b.follow(b.post("/new-person", "name", "anna")).wants(t, http.StatusOK, "This cluster requires")
	b.follow(b.get("/on/node1/slots")).wants(t, http.StatusOK, "This cluster requires")
	b.follow(b.post("/account/tokens", "name", "stolen", "password", testPassword)).wants(t, http.StatusOK, "This cluster requires")
	byPassword(testPassword).wants(t, http.StatusSeeOther)

	cert := clientCertificate(t, "Alice", nil)
	b.follow(b.uploadCertificate("/account/certificates", cert.Certificate[0], "password", testPassword)).wants(t, http.StatusOK, "log in with yours")
	byPassword(testPassword).wants(t, http.StatusUnprocessableEntity, "requires your passkey or certificate", "require_passkey no")
	byPassword("a wrong password").wants(t, http.StatusUnauthorized, "password is wrong")

	second := clientCertificate(t, "Thief", nil)
	b.uploadCertificate("/account/certificates", second.Certificate[0], "password", testPassword)
	if account := a.State().Accounts[testAccount]; len(account.Certificates) != 1 || len(account.APITokens) > 0 {
		t.Fatalf("a password alone has created credentials: %d certificates, %d API tokens", len(account.Certificates), len(account.APITokens))
	}

	withKey := a.showing(t, cert, new(int))
	withKey.post("/login/certificate").wants(t, http.StatusSeeOther)
	withKey.get("/slots").wants(t, http.StatusOK)

	require("no")
	byPassword(testPassword).wants(t, http.StatusSeeOther)

	require("yes")
	succeeds(t, a.Accounts.RemoveFactor(t.Context(), root, testAccount, model.FactorCertificate, model.CertificateHash(cert.Certificate[0])))
	byPassword(testPassword).wants(t, http.StatusSeeOther)
}
