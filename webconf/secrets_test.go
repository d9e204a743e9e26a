package webconf

import (
	"net/http"
	"regexp"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

// stampOf returns the stamp of the form with an action.
func stampOf(t *testing.T, page reply, action string) string {
	t.Helper()
	const stamp = `(?:\s*<input[^>]*>)*?\s*<input type="hidden" name="stamp" value="(\d+)"`
	m := regexp.MustCompile(`action="` + regexp.QuoteMeta(action) + `">` + stamp).FindStringSubmatch(page.body)
	if m == nil {
		t.Fatalf("no form for %s has a stamp: %.600s", action, page.text())
	}
	return m[1]
}

// TestFormSentAgain: reloading the page of a secret changes nothing, but its form can be opened and sent again.
func TestFormSentAgain(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.slot(t, "payments", model.Generated)
	b := a.loggedIn(t)

	client := []string{"name", "app", "slot", "payments", "kind", "pkcs11", "which", "all", "uses", "other", "rights", "sign", "days", "30", "per_minute", "60"}
	for _, c := range []struct {
		page, action string
		fields       []string
		replaces     bool
	}{
		{"/new-person", "/new-person", []string{"name", "anna", "role", model.Auditor}, false},
		{"/people/anna/password", "/people/anna/password", nil, true},
		{"/account/tokens/new", "/account/tokens", []string{"name", "ci", "days", "30", "role", model.CryptoOfficer}, false},
		{"/new-signing-client?slot=payments&kind=pkcs11", "/signing-clients", client, false},
		{"/signing-clients/app/code", "/signing-clients/app/code", nil, true},
		{"/cluster/invitations", "/cluster/invitations", []string{"hours", "1"}, true},
		{"/backups", "/backups/code", nil, true},
	} {
		send := func(stamp string) reply { return b.post(c.action, append(c.fields, "stamp", stamp)...) }
		stamp := stampOf(t, b.get(c.page), c.action)
		send(stamp).wants(t, http.StatusOK, "only once")
		b.follow(send(stamp)).wants(t, http.StatusOK, "This was already done, so nothing was changed.")
		if c.replaces {
			send(stampOf(t, b.get(c.page), c.action)).wants(t, http.StatusOK, "only once")
		}
	}

	first := secretOf(t, b.post("/account/totp", "password", testPassword))
	if again := secretOf(t, b.post("/account/totp", "password", testPassword)); again != first {
		t.Error("the secret of the authenticator codes was replaced")
	}
}
