package webconf

import (
	"net/http"
	"regexp"
	"testing"

	"github.com/keyferry/keyferry/api/httperr"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/paths"
)

// A key gets another name and purpose on its page, and a request for a client lists it only then.
func TestPurposeAndRequestedKeys(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.slot(t, "ca", model.Generated)
	alice := a.loggedIn(t)
	vera := a.colleague(t, "vera", model.RoleGrant{Role: model.Auditor})

	page := map[string]string{}
	for _, label := range []string{"test-key", "root-key"} {
		key, err := a.Issuing.Create(t.Context(), root, "ca", issuing.NewKey{Label: label})
		if err != nil {
			t.Fatal(err)
		}
		page[label] = paths.Key("ca", key.Fingerprint)
	}

	rename := page["root-key"] + "/rename"
	alice.get(page["root-key"]).has(t, `href="`+rename+`"`)
	alice.get(rename).has(t, `value="root-key"`)
	vera.post(rename, "label", "mine").wants(t, http.StatusForbidden)
	alice.post(rename, "label", "root-key").wants(t, http.StatusUnprocessableEntity, "Enter another label or ID")
	alice.post(rename, "label", "test-key").wants(t, http.StatusUnprocessableEntity, "test-key")
	alice.post(rename, "label", "root-key", "id", "xy").has(t, `id="rename-id-error"`)
	shown := alice.follow(alice.post(rename, "label", "root-2027"))
	shown.wants(t, http.StatusOK, "Key root-2027", "has been renamed on node1", "Key renamed on node1", "Present on node1.", "In no backup")
	if !regexp.MustCompile(`(?s)Is it safe\?.*Who can use this key.*History.*Destroy key everywhere`).MatchString(shown.text()) {
		t.Errorf("the order of the page: %s", shown.text())
	}

	alice.post(page["test-key"]+"/purpose").wants(t, http.StatusUnprocessableEntity, "Select a purpose")
	alice.follow(alice.post(page["test-key"]+"/purpose", "use", model.UseOther)).wants(t, http.StatusOK, "is now for other purposes")

	if _, err := a.Cluster.Apply(t.Context(), &commands.SetPolicy{Act: "signing.add", Needs: 1, Role: model.Auditor}, root); err != nil {
		t.Fatal(err)
	}
	caller := callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: testAccount})
	_, err := a.Signing.Add(t.Context(), caller, signing.NewClient{Name: "ci", Slot: "ca", Keys: []string{"test-key"}})
	request, err := a.Approvals.Get(caller.Actor, httperr.Approval(err))
	if err != nil || len(request.Keys) != 1 || request.Keys[0].Label != "test-key" || len(request.Reaches) > 0 {
		t.Fatalf("the request lists %+v and %+v: %v", request.Keys, request.Reaches, err)
	}
	alice.get(paths.Approval(request.ID)).wants(t, http.StatusOK, "The grant follows the label")
	if err := a.Keys.SetPurpose(t.Context(), caller, "ca", request.Keys[0].Fingerprint, model.UseOCSP); httperr.Approval(err) == "" {
		t.Errorf("another purpose under the policy: %v", err)
	}
}
