package webconf

import (
	"net/http"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/webconf/internal/clientpages"
)

func TestPagesShowTheirWaitingRequests(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	b := a.loggedIn(t)
	a.colleague(t, "bob", model.RoleGrant{Role: model.SecurityOfficer})
	a.slot(t, "CA", model.Generated)
	_, err := a.Issuing.Create(t.Context(), root, "CA", issuing.NewKey{Label: "root"})
	succeeds(t, err)
	a.sees(t, 1)
	_, err = a.Signing.Add(t.Context(), root, signing.NewClient{Name: "builds", Slot: "CA", AllKeys: true, Uses: model.KeyKinds()})
	succeeds(t, err)

	key := "/coverage/CA/" + a.fingerprint(t, "root")
	client := clientpages.SigningPath + "/builds"
	b.post(client+"/close").wants(t, http.StatusSeeOther)
	for _, act := range []string{model.ActKeyDestroy, model.ActSigningAdd} {
		succeeds(t, a.Approvals.SetPolicy(t.Context(), root, act, 1, model.SecurityOfficer, nil))
	}

	for page, request := range map[string]string{
		key:    b.post(key+"/destroy", "name", "root").location(),
		client: b.post(client+"/open", "seconds", "1800").location(),
	} {
		b.get(page).has(t, "A request for approval is open", `href="`+request+`"`)
	}
}
