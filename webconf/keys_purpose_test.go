package webconf

import (
	"net/http"
	"testing"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/web/httperr"
	"github.com/keyferry/keyferry/node/issuing"
	"github.com/keyferry/keyferry/node/signing"
	"github.com/keyferry/keyferry/webconf/paths"
)

// A key gets another purpose on its page, and a request for a client lists it only then.
func TestPurposeAndRequestedKeys(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.slot(t, "ca", cluster.Generated)
	alice := a.loggedIn(t)
	a.colleague(t, "vera", cluster.RoleGrant{Role: cluster.Auditor})
	page := map[string]string{}
	for _, label := range []string{"test-key", "root-key"} {
		key, err := a.Issuing.Create(t.Context(), root, "ca", issuing.NewKey{Label: label})
		if err != nil {
			t.Fatal(err)
		}
		page[label] = paths.Key("ca", key.Fingerprint)
	}
	alice.post(page["test-key"]+"/purpose").wants(t, http.StatusUnprocessableEntity, "Select a purpose")
	alice.follow(alice.post(page["test-key"]+"/purpose", "use", cluster.UseOther)).wants(t, http.StatusOK, "is now for other purposes")

	if _, err := a.Cluster.Apply(t.Context(), &cluster.SetPolicy{Act: "signing.add", Needs: 1, Role: cluster.Auditor}, root); err != nil {
		t.Fatal(err)
	}
	actor := cluster.Actor{Kind: cluster.ByAccount, Name: testAccount}
	_, err := a.Signing.Add(t.Context(), actor, signing.NewClient{Name: "ci", Slot: "ca", Keys: []string{"test-key"}})
	request, err := a.Approvals.Get(actor, httperr.Approval(err))
	if err != nil || len(request.Keys) != 1 || request.Keys[0].Label != "test-key" || len(request.Reaches) > 0 {
		t.Fatalf("the request lists %+v and %+v: %v", request.Keys, request.Reaches, err)
	}
	alice.get(paths.Approval(request.ID)).wants(t, http.StatusOK, "The grant follows the label")
	if err := a.Keys.SetPurpose(t.Context(), actor, "ca", request.Keys[0].Fingerprint, cluster.UseOCSP); httperr.Approval(err) == "" {
		t.Errorf("another purpose under the policy: %v", err)
	}
}
