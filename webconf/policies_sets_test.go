package webconf

import (
	"net/http"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
)

// TestPolicySetPages: the two-person rule is one choice with one review, and one request switches it off.
func TestPolicySetPages(t *testing.T) {
	t.Parallel()
	const adopt, leave = "/policies/adopt?set=two-person", "/policies/leave?set=two-person"
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.slot(t, "root", model.Manual)
	alice := a.loggedIn(t)

	alice.get("/policies").wants(t, http.StatusOK, "cannot be switched on yet", "there is 1 (alice)", "Add security officer")
	alice.post(adopt).wants(t, http.StatusUnprocessableEntity, "give another person that role")
	alice.get("/policies?slot=none").wants(t, http.StatusNotFound)

	bob := a.colleague(t, "bob", model.RoleGrant{Role: model.SecurityOfficer})
	alice.get("/readiness").has(t, `action="`+adopt+`"`)
	alice.send(adopt).wants(t, http.StatusConflict, "Review: Switch on a set of policies", "alice and bob", "No spare approver", "Admit node to a slot")
	if n := len(a.State().Policies); n > 0 {
		t.Fatalf("%d policies were set before the review was confirmed", n)
	}
	alice.follow(alice.post(adopt)).wants(t, http.StatusOK, "In force", "Differences None", "policies of the set")
	alice.get("/policies?slot=root").wants(t, http.StatusOK, "is in force for this slot", "No rule of its own", "the role must name this slot")

	bob.approves(alice.post("/policies/remove", "act", "seat.admit").location())
	alice.get("/policies").wants(t, http.StatusOK, "Incomplete", "The set lacks a policy on “Admit node to a slot”.")

	request := alice.post(leave).location()
	bob.get(request).wants(t, http.StatusOK, "Switch off a set of policies", "These actions lose their policy: Create slot;", "under the policies on")
	bob.approves(request)
	if left := a.State().Policies; len(left) > 0 {
		t.Errorf("these policies are left: %v", left)
	}
}

func TestNewOfficerLeadsToPolicies(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.loggedIn(t).post("/new-person", "name", "bob", "role", model.SecurityOfficer).has(t, "Show policies")
}
