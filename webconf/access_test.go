package webconf

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/access"
	"github.com/keyferry/keyferry/internal/whocan"
	"github.com/keyferry/keyferry/node/acts"
	"github.com/keyferry/keyferry/node/approvals"
	"github.com/keyferry/keyferry/node/issuing"
)

// TestWhoCanUse reads the answer on pages and in the API, and what a request that no policy asks for would add.
func TestWhoCanUse(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.slot(t, "CA", cluster.Generated)
	sofie, carl := a.colleague(t, "sofie", cluster.RoleGrant{Role: cluster.SecurityOfficer}), a.colleague(t, "carl", cluster.RoleGrant{Role: cluster.CryptoOfficer})
	vera, api := a.colleague(t, "vera", cluster.RoleGrant{Role: cluster.Auditor}), newSocket(t, a.web)
	carl.follow(carl.post("/slots/CA/new-key", "label", "root", "type", issuing.DefaultType)).wants(t, http.StatusOK, "The key root was created")
	fp := a.fingerprint(t, "root")
	vera.get("/coverage/CA/"+fp).wants(t, http.StatusOK, "Who can use this key", "As crypto officer: alice and carl", "Root on node1", "What Keyferry cannot know")
	vera.get("/slots/CA").wants(t, http.StatusOK, "Who can use the keys of this slot", "As security officer: alice and sofie")

	for _, path := range []string{"/slots/CA/key/root/access", "/slots/CA/access"} {
		var answer whocan.Answer
		api.ask(http.MethodGet, path, nil, http.StatusOK, &answer)
		if !slices.ContainsFunc(answer.Grants, func(g access.Grant) bool { return g.Way == access.Role && g.Name == "carl" }) || !answer.Enforced {
			t.Errorf("%s: %+v", path, answer)
		}
	}

	// The record with which a restore begins stands in for a whole one.
	a.slot(t, "test", cluster.Generated)
	a.colleague(t, "tess", cluster.RoleGrant{Role: cluster.CryptoOfficer, Slots: []string{"test"}})
	restore := acts.Act{Permission: cluster.MaySynchronize, Name: "backup.restore", Object: "slot/test", Key: cluster.ActKey{Fingerprint: fp, Label: "root"}}
	_, err := a.Cluster.Apply(t.Context(), restore.Begin(cluster.NewID()), cluster.Actor{Kind: cluster.ByAccount, Name: "carl"})
	if approvalOf(err) == "" {
		t.Fatalf("a crypto officer restores a key where others work with it: %v", err)
	}
	request := "/approvals/" + approvalOf(err)
	sofie.get("/approvals").wants(t, http.StatusOK, "Keys from slot CA", "Widens access. As crypto officer: tess", "Waiting: 0 of 1")
	sofie.get(request).wants(t, http.StatusOK, "Keys come from", "Keys from slot CA, in slot test", "even without a policy: security officers decide which people work with keys")

	// A policy for another role comes on top, and both count.
	if err := a.Approvals.SetPolicy(t.Context(), root, "backup.restore", 1, cluster.Auditor, nil); err != nil {
		t.Fatal(err)
	}
	vera.follow(vera.approves(request)).wants(t, http.StatusOK, "Waiting: 1 of 2", "1 approval by the role Auditor, under the policy on “Restore keys from a backup”.")
	var v approvals.View
	api.ask(http.MethodGet, request, nil, http.StatusOK, &v)
	if len(v.Requires) != 2 || v.Requires[0].Has != 1 || !v.Requires[1].Officer || !slices.Equal(v.From, []string{"CA"}) || v.Access == nil || v.Access.Changes[0].Name != "tess" {
		t.Errorf("the request in the API: %+v", v)
	}
	sofie.follow(sofie.approves(request)).wants(t, http.StatusOK, "This request is approved.", "2 of 2 so far")
	carl.follow(carl.post(request+"/withdraw")).wants(t, http.StatusOK, "2 given")

	// The key stays on the token when its slot is removed.
	if r := carl.post("/slots/CA/remove", "confirm", "on"); r.status != http.StatusSeeOther {
		t.Fatalf("remove: %d %s", r.status, r.text())
	}
	var answer whocan.Answer
	api.ask(http.MethodGet, "/slots/CA/key/root/access", nil, http.StatusOK, &answer)
	if answer.Key != fp || !slices.ContainsFunc(answer.Sections, func(s whocan.Section) bool {
		return s.Title == "Removed tokens" && strings.Contains(s.Lines[0].Who, "node1")
	}) {
		t.Errorf("after the removal: %+v", answer)
	}
	api.ask(http.MethodGet, "/slots/CA/access", nil, http.StatusNotFound, nil)
	api.ask(http.MethodGet, "/slots/CA/key/none/access", nil, http.StatusNotFound, nil)
}
