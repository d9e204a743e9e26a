package webconf

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/listing"
	"github.com/keyferry/keyferry/webconf/internal/nodepages"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
)

// TestRemoveNode takes a node out of a real cluster, with the name typed, and after others have approved it.
func TestRemoveNode(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, 2)
	a, gone := nodes[0], nodes[1]
	a.administrator(t)
	alice, bob := a.loggedIn(t), a.colleague(t, "bob", model.RoleGrant{Role: model.SecurityOfficer})
	alice.get("/cluster/remove/node2").wants(t, http.StatusOK, "Review removal", "Contents of node2")
	if r := alice.get("/cluster/replace/node2"); strings.Contains(r.text(), "Done") {
		t.Errorf("a step is done before the replacement has begun: %s", r.text())
	}
	pagesOfNodes(t, alice, a, gone)
	gone.wantsHealth(t, "/health/ready", http.StatusOK, "ready")
	for _, wrong := range []string{"", "node3", "NODE2"} {
		alice.post("/cluster/remove", "name", wrong).wants(t, http.StatusUnprocessableEntity, "exactly as in the table")
	}
	alice.post("/cluster/remove", "name", "node1").wants(t, http.StatusUnprocessableEntity, "cannot remove itself")
	a.colleague(t, "carl", model.RoleGrant{Role: model.CryptoOfficer}).post("/cluster/remove", "name", "node2").wants(t, http.StatusForbidden)
	alice.get("/cluster/replace/node2").wants(t, http.StatusOK, "Contents of node2", "no token in a slot", "The node is online")
	alice.get("/cluster/replace/Node%20X").wants(t, http.StatusBadRequest)
	s := newSocket(t, a.web)
	voters := func(want int) {
		t.Helper()
		eventually(t, "another number of nodes votes", func() bool { return len(a.Cluster.Status().Voters) == want })
	}
	alice.follow(alice.post("/cluster/vote", "node", "node2", "vote", "no")).wants(t, http.StatusOK, "no longer votes")
	alice.get("/cluster/nodes/node2/vote").wants(t, http.StatusOK, "Allow node2 to vote")
	voters(1)
	alice.post("/cluster/vote", "node", "node1", "vote", "no").wants(t, http.StatusConflict, "other node may vote")
	alice.post("/cluster/vote", "node", "node1").wants(t, http.StatusBadRequest, "Enter whether the node may vote")
	s.refused(s.send(put, "/cluster/nodes/node2/vote", "application/json", strings.NewReader("{}")), http.StatusBadRequest, "invalid")
	s.ask(put, "/cluster/nodes/node2/vote", map[string]bool{"may": true}, http.StatusNoContent, nil)
	voters(2)
	var l coverage.Losses
	if s.ask(get, "/cluster/nodes/node2/losses", nil, http.StatusOK, &l); !l.Member || !l.Answers || l.Owner || l.Slots == nil {
		t.Errorf("losses: %+v", l)
	}
	if s.ask(get, "/cluster/nodes/node1/losses", nil, http.StatusOK, &l); !l.Owner {
		t.Errorf("the node with the owner key: %+v", l)
	}
	s.refused(s.send(remove, "/cluster/nodes/node3", "", nil), http.StatusNotFound, "not_found")
	if err := a.Approvals.SetPolicy(t.Context(), root, "node.remove", 1, model.SecurityOfficer, nil); err != nil {
		t.Fatal(err)
	}
	s.refused(s.send(remove, "/cluster/nodes/node2", "", nil), http.StatusConflict, "needs_approval")
	request := alice.post("/cluster/remove/node2", "name", "node2").location()
	if _, ok := a.State().Nodes["node2"]; !ok {
		t.Fatal("the node is removed before it is approved")
	}
	bob.follow(bob.approves(request)).wants(t, http.StatusOK, "Done")
	if _, ok := a.State().Nodes["node2"]; ok {
		t.Fatal("the node is there after the approval")
	}
	if trusts := a.State().Trust; len(trusts) != 0 {
		t.Errorf("trust is left: %v", trusts)
	}
	eventually(t, "node1 works alone", func() bool { s := a.Cluster.Status(); return s.Quorum && len(s.Voters) == 1 })
	if err := gone.Approvals.RemovePolicy(t.Context(), root, "node.remove", nil); err == nil {
		t.Error("a node that was removed changes the cluster")
	}
	alice.get("/cluster/replace/node2").wants(t, http.StatusOK, "The cluster has no node with this name", "Add node")
	if _, err := a.Invite(t.Context(), root, "node2", time.Hour); err != nil {
		t.Fatal(err)
	}
	alice.get("/cluster/replace/node2").wants(t, http.StatusOK, "There is an open invitation for this name.")
	if r := alice.get("/cluster"); r.status != http.StatusOK {
		t.Errorf("the page of a cluster of one: %d", r.status)
	}
	eventually(t, "node2 knows that it was removed", func() bool { return !gone.Removed().IsZero() })
	gone.wantsHealth(t, "/health/ready", http.StatusServiceUnavailable, "not ready: removed")
	gone.wantsHealth(t, "/health/live", http.StatusOK, "live")
	there := gone.browser(t)
	if r := there.post("/login", "name", testAccount, "password", testPassword); r.status != http.StatusSeeOther {
		t.Fatalf("logging in on a removed node: %d %s", r.status, r.text())
	}
	for _, path := range []string{"/", "/slots", "/cluster", "/account"} {
		if r := there.get(path); r.location() != "/removed" {
			t.Errorf("%s of a removed node: %d to %q", path, r.status, r.location())
		}
	}
	there.get("/removed").wants(t, http.StatusOK, "node2 was removed from its cluster", "Its slots are closed", "Use this machine again", "keyferry-admin")
	there.post("/new-slot", "label", "payments", "mode", model.Generated).wants(t, http.StatusConflict, "was removed from cluster")
	if r := there.post("/logout"); r.location() != "/login" {
		t.Errorf("leaving a removed node: %d to %q", r.status, r.location())
	}
	if r := alice.get("/removed"); r.location() != "/" {
		t.Errorf("a member says that it was removed: %d to %q", r.status, r.location())
	}
	s = newSocket(t, gone.web)
	s.refused(s.send(get, "/slots", "", nil), http.StatusConflict, "refused")
	var st api.Status
	if s.ask(get, "/status", nil, http.StatusOK, &st); st.Removed.IsZero() || len(st.Problems) != 1 {
		t.Errorf("status: %+v", st)
	}
}

// TestEnteringNodes: the Cluster page follows a node that is entering, and says what to do when it does not
// arrive.
func TestEnteringNodes(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for _, c := range []struct {
		status model.NodeStatus
		ago    time.Duration
		want   string
	}{
		{model.Initializing, time.Second, "should report within a few seconds"},
		{model.Connecting, time.Minute, "is loading the data of the cluster"},
		{model.Initializing, time.Hour, "join again there while the invitation code is valid"},
		{model.Connecting, 11 * time.Minute, "Otherwise remove the node here"},
		{model.Connected, time.Second, ""},
	} {
		v := pagetest.PlainSituation(2, 0, 0)
		n := v.State.Nodes["node2"]
		n.Status, n.Joined = c.status, now.Add(-c.ago)
		v.State.Nodes["node2"], v.Now = n, now
		if got := nodepages.NewClusterView(v, listing.Request{}).Nodes.Rows[1].Entry; !strings.Contains(got, c.want) || (c.want == "") != (got == "") {
			t.Errorf("%s for %s: %q", c.status, c.ago, got)
		}
	}
	a := newCluster(t, 1)[0]
	a.administrator(t)
	b := a.loggedIn(t)
	inv, err := a.Invite(t.Context(), root, "node2", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	hash, err := model.HashCode(inv.Code)
	if err != nil {
		t.Fatal(err)
	}
	key, err := ecdsa.GenerateKey(elliptic.P521(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	der, err := identity.Start("node2", nil, key, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	pic, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	self := a.State().Nodes["node1"]
	self.Name, self.Identity, self.Key, self.Serial, self.PeerAddress = "node2", der, model.KeyHash(pic), "other", "127.0.0.1:1"
	if _, err := a.Cluster.Apply(t.Context(), &commands.AdmitNode{Invite: hash, Node: self},
		callers.Unreviewed(model.Actor{Kind: model.ByNode, Name: "node1"})); err != nil {
		t.Fatal(err)
	}
	r := b.get("/cluster")
	r.wants(t, http.StatusOK, "should report within a few seconds", "Initializing")
	if !strings.Contains(r.body, "data-poll") {
		t.Error("the page does not update itself")
	}
	if r := b.post("/cluster/invitations", "node", "node3", "hours", "1"); strings.Contains(r.body, "data-poll") || !strings.Contains(r.body, base.ConsoleScript) {
		t.Error("the page that shows a code goes away by itself, or has no copy buttons")
	}
}
