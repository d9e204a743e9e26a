package webconf

import (
	"net/http"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/issuing"
)

// TestOpenAndCloseClient opens a client for a period under a policy, and closes it with one click.
func TestOpenAndCloseClient(t *testing.T) {
	t.Parallel()
	const path = "/signing-clients/ci"
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.slot(t, "code", model.Generated)
	carl := a.colleague(t, "carl", model.RoleGrant{Role: model.CryptoOfficer})
	sofie := a.colleague(t, "sofie", model.RoleGrant{Role: model.SecurityOfficer})
	made, err := a.Issuing.Create(t.Context(), root, "code", issuing.NewKey{Label: "release", Kind: model.UseOther})
	if err != nil {
		t.Fatal(err)
	}

	keyPage := "/coverage/code/" + made.Fingerprint
	carl.post("/signing-clients", "name", "ci", "slot", "code", "keys-code", made.Fingerprint, "closed", "yes").wants(t, http.StatusOK, "Client secret of ci")
	carl.get(path).wants(t, http.StatusOK, "This client is closed")
	carl.get(keyPage).wants(t, http.StatusOK, "Is closed. Once opened, can have anything signed.", "Open ci")
	if err := a.Approvals.SetPolicy(t.Context(), root, "signing.add", 1, model.SecurityOfficer, nil); err != nil {
		t.Fatal(err)
	}

	carl.get(path+"/open").wants(t, http.StatusOK, "For 30 minutes")
	carl.post(path+"/open", "seconds", "99999999").wants(t, http.StatusUnprocessableEntity, "up to 30 days")
	request := carl.post(path+"/open", "seconds", "1800", "reason", "release 2.4").header.Get("Location")
	carl.get(path).wants(t, http.StatusOK, "Keep closed")
	page := sofie.get(request)
	page.wants(t, http.StatusOK, "Open client", "for 30 minutes", "release 2.4")
	sofie.post(request+"/approve", "hash", hashField.FindStringSubmatch(page.body)[1]).wants(t, http.StatusSeeOther)

	carl.get(path).wants(t, http.StatusOK, "This client closes", "release 2.4")
	for _, page := range []string{"/applications", "/slots/code", keyPage} {
		carl.get(page).wants(t, http.StatusOK, "Close ci")
	}

	sofie.send(path+"/close").wants(t, http.StatusForbidden)
	carl.follow(carl.send(path+"/close")).wants(t, http.StatusOK, "closed on all nodes", "This client is closed")
}
