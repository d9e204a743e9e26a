package webconf

import (
	"errors"
	"maps"
	"net/http"
	"slices"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/paths"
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

func TestFormThatMustFailAsksNobodyForApproval(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	b := a.loggedIn(t)
	a.colleague(t, "bob", model.RoleGrant{Role: model.SecurityOfficer})
	succeeds(t, a.Approvals.SetPolicy(t.Context(), root, model.ActAccountPut, 1, model.SecurityOfficer, nil))

	b.send("/new-person", "name", "bob", "role", model.CryptoOfficer).wants(t, http.StatusUnprocessableEntity, "already an account")
	if requests := a.State().Approvals; len(requests) > 0 {
		t.Errorf("the requests: %+v", requests)
	}
}

func TestApproverSeesThatTheOwnerKeyLeaves(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, 2)
	two := nodes[1]
	two.administrator(t)
	two.colleague(t, "bob", model.RoleGrant{Role: model.SecurityOfficer})
	two.colleague(t, "carl", model.RoleGrant{Role: model.SecurityOfficer})
	succeeds(t, two.Approvals.SetPolicy(t.Context(), root, "node.remove", 1, model.SecurityOfficer, nil))
	eventually(t, "node2 knows who has the owner key", func() bool { return two.OwnerKeyNode() == "node1" })

	if err := two.Remove(t.Context(), root, "node1"); !errors.Is(err, model.NeedsApproval) {
		t.Fatalf("the removal: %v", err)
	}

	requests := slices.Collect(maps.Keys(two.State().Approvals))
	if len(requests) != 1 {
		t.Fatalf("the requests: %v", requests)
	}
	two.loggedIn(t).get(paths.Approval(requests[0])).wants(t, http.StatusOK, "Owner key: Only node1 has it.")
}

func TestReplacementContinuesAfterItsApproval(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, 3)
	one := nodes[0]
	one.administrator(t)
	alice := one.loggedIn(t)
	bob := one.colleague(t, "bob", model.RoleGrant{Role: model.SecurityOfficer})
	succeeds(t, one.Approvals.SetPolicy(t.Context(), root, "node.remove", 1, model.SecurityOfficer, nil))

	const steps = "/cluster/replace/node3"
	request := alice.post("/cluster/remove/node3", "name", "node3").location()
	alice.get(steps).has(t, "A request for approval is open", `href="`+request+`"`)

	bob.approves(request)
	for _, page := range []string{request, "/cluster"} {
		alice.get(page).has(t, `href="`+steps+`"`)
	}
	alice.get(steps).wants(t, http.StatusOK, "Create an invitation for the same name.")
}
