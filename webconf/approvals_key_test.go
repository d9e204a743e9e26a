package webconf

import (
	"crypto/x509"
	"net/http"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
)

// addCertificate has an account with the password of the tests register a login certificate.
func (a *appliance) addCertificate(t testing.TB, name string, cert *x509.Certificate) {
	t.Helper()
	owner := callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: name})
	key, err := a.Accounts.OpenKey(t.Context(), owner.Actor, testPassword)
	if err == nil {
		err = a.Accounts.AddCertificate(t.Context(), owner, key, name, "smart card", cert)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// addPasskey gives a passkey to an account that has the password of the tests.
func (a *appliance) addPasskey(t testing.TB, name string, passkey model.Passkey) error {
	t.Helper()
	owner := callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: name})
	key, err := a.Accounts.OpenKey(t.Context(), owner.Actor, testPassword)
	if err != nil {
		t.Fatal(err)
	}
	return a.Accounts.ApplySigned(t.Context(), &commands.AddPasskey{Name: name, Passkey: passkey}, owner, key)
}

// A login by certificate opens no signing key, so the first approval of the session asks for the password.
func TestApprovalAfterLoginByCertificate(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	bob := a.colleague(t, "bob", model.RoleGrant{Role: model.SecurityOfficer}, model.RoleGrant{Role: model.CryptoOfficer})
	cert := clientCertificate(t, "Alice", nil)
	a.addCertificate(t, testAccount, cert.Leaf)

	for _, name := range []string{"ejbca", "nginx"} {
		app := model.App{Name: name, Slots: []string{}, Nodes: []string{}, Restart: model.Restart{Kind: model.RestartNone}}
		succeeds(t, a.Apps.Put(t.Context(), root, app, nil))
	}
	succeeds(t, a.Approvals.SetPolicy(t.Context(), root, "app.remove", 1, model.SecurityOfficer, nil))

	card := a.showing(t, cert, new(int))
	card.post("/login/certificate").wants(t, http.StatusSeeOther)

	request := bob.post("/applications/ejbca/remove", "name", "ejbca").location()
	page := card.get(request)
	page.wants(t, http.StatusOK, "Your password")
	hash := hashField.FindStringSubmatch(page.body)[1]
	card.post(request+"/approve", "hash", hash).wants(t, http.StatusUnprocessableEntity, "your password, which signs the approval")
	card.post(request+"/approve", "hash", hash, "password", "wrong").wants(t, http.StatusUnprocessableEntity, "The current password is wrong.")
	card.follow(card.post(request+"/approve", "hash", hash, "password", testPassword)).wants(t, http.StatusOK, "signed with the account’s key")

	card.approves(bob.post("/applications/nginx/remove", "name", "nginx").location()).wants(t, http.StatusSeeOther)
	if apps := a.State().Apps; len(apps) > 0 {
		t.Errorf("after both approvals there are %d applications", len(apps))
	}
}
