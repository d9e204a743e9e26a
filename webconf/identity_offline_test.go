package webconf

import (
	"bytes"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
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
	alice.get(page).wants(t, http.StatusOK, signing.Fingerprints[0][:4]+" "+signing.Fingerprints[0][4:8])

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
	invitesWithAnOfflineOwner(t, a, alice)
}

// invitesWithAnOfflineOwner checks that each page on the way of a new node tells of its trip to the offline machine.
func invitesWithAnOfflineOwner(t *testing.T, a *appliance, alice *browser) {
	eventually(t, "the node knows that no node has the key", a.OwnerKeyIsOffline)
	alice.get("/identity/offline").wants(t, http.StatusOK, "needs a further trip")
	alice.get("/cluster/invitations").wants(t, http.StatusOK, "to the offline machine")

	invited := alice.post("/cluster/invitations", "hours", "1")
	invited.wants(t, http.StatusOK, "identity gen-csr", "identity sign --requests request.pem", "join --identity answer.pem")
	if strings.Contains(invited.text(), "does not answer") {
		t.Errorf("the invitation waits for a node with the owner key: %s", invited.text())
	}
}

// TestOfflineOwnerWithApprovals replaces the owner and renews all certificates while policies require a second person.
func TestOfflineOwnerWithApprovals(t *testing.T) {
	t.Parallel()
	const page = "/identity/offline"
	nodes := newCluster(t, 2)
	a := nodes[0]
	a.administrator(t)
	alice, bob := a.loggedIn(t), a.colleague(t, "bob", model.RoleGrant{Role: model.SecurityOfficer})
	for _, act := range []string{"owner.replace", "node.identity"} {
		if err := a.Approvals.SetPolicy(t.Context(), root, act, 1, model.SecurityOfficer, nil); err != nil {
			t.Fatal(err)
		}
	}

	module := hsm.Start(hsmtest.SoftHSM(t, t.TempDir()))
	defer module.Close()
	sign := func() identity.Answer {
		requests, err := identity.DecodeRequests([]byte(alice.get(page + "/requests.pem").body))
		if err != nil {
			t.Fatal(err)
		}
		signing, err := identity.Prepare(t.Context(), module, identity.Order{Files: []identity.Requests{requests}, Labels: []string{identity.OwnerLabel}})
		if err != nil {
			t.Fatal(err)
		}
		answer, err := signing.Sign(t.Context(), []byte("code of the owner"), time.Now())
		if err != nil {
			t.Fatal(err)
		}
		return answer
	}
	upload := func(answer identity.Answer) reply {
		return alice.follow(alice.uploadFiles(page, map[string][]byte{"file": answer.Encode()}))
	}
	uses := func(n *appliance, answer identity.Answer) bool {
		return bytes.Equal(n.Identity.NodeCertificate(), answer.For(n.Name()).Raw)
	}

	first := sign()
	asked := alice.post(page, "certificates", string(first.Encode()), "name", a.Identity.ClusterName())
	alice.follow(asked).wants(t, http.StatusOK, "Waiting for approval", "install the same file again")
	bob.follow(bob.approves(asked.location())).wants(t, http.StatusOK, "Done")
	upload(first).wants(t, http.StatusOK, "The owner has been replaced")
	eventually(t, "the nodes are under the new owner", func() bool { return uses(a, first) && uses(nodes[1], first) })

	time.Sleep(time.Second) // certificates count in seconds, and only a later one is a renewal
	renewal := sign()
	for range 2 { // the second upload makes no further requests
		shown := upload(renewal)
		shown.wants(t, http.StatusOK, "The renewal of node1 and node2 waits for approval")
		if strings.Contains(shown.text(), "not installed") {
			t.Errorf("a request is shown as a failure:\n%s", shown.text())
		}
	}
	if uses(a, renewal) || uses(nodes[1], renewal) {
		t.Fatal("a certificate is in use before its approval")
	}

	approved := 0
	for id, request := range a.State().Approvals {
		if request.State == model.ApprovalWaiting {
			bob.follow(bob.approves("/approvals/"+id)).wants(t, http.StatusOK, "Done")
			approved++
		}
	}
	if approved != len(nodes) {
		t.Errorf("there were %d requests for %d nodes", approved, len(nodes))
	}
	eventually(t, "the nodes use the renewed certificates", func() bool { return uses(a, renewal) && uses(nodes[1], renewal) })
	upload(renewal).wants(t, http.StatusOK, "Nothing has changed")
}
