package webconf

import (
	"net/http"
	"testing"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/identity"
)

// offlineOwnerByForm takes the owner key offline with one download and one upload.
func offlineOwnerByForm(t *testing.T, a *appliance, alice, carl *browser) {
	t.Helper()
	const page = "/identity/offline"
	carl.get(page+"/requests.pem").wants(t, http.StatusForbidden)
	carl.post(page).wants(t, http.StatusForbidden)

	file := []byte(alice.get(page + "/requests.pem").body)
	requests, err := identity.DecodeRequests(file)
	if err != nil {
		t.Fatal(err)
	}

	module := hsm.Start(hsmtest.SoftHSM(t, t.TempDir()))
	defer module.Close()
	signing, err := identity.Prepare(t.Context(), module, identity.Order{Files: []identity.Requests{requests}, Labels: []string{identity.OwnerLabel}})
	if err != nil {
		t.Fatal(err)
	}
	alice.get(page).wants(t, http.StatusOK, signing.Fingerprints[0])

	answer, err := signing.Sign(t.Context(), []byte("code of the owner"), time.Now())
	if err != nil {
		t.Fatal(err)
	}

	alice.uploadFiles(page, map[string][]byte{"file": file}).wants(t, http.StatusUnprocessableEntity, "not the answer")
	alice.uploadFiles(page, map[string][]byte{"file": answer.Encode()}).wants(t, http.StatusOK, "This cannot be cancelled", signing.Owner)
	text := string(answer.Encode())
	alice.post(page, "certificates", text, "name", "another").wants(t, http.StatusUnprocessableEntity, "type the name of the cluster")
	if a.State().Cluster.Next != nil {
		t.Fatal("the replacement has begun without a confirmation")
	}

	alice.follow(alice.post(page, "certificates", text, "name", a.Identity.ClusterName())).wants(t, http.StatusOK, "The owner has been replaced")
	eventually(t, "the owner key is offline", func() bool { return a.Identity.Owner().Equal(answer.Owner) && !a.Identity.HoldsOwner() })
}
