package node

import (
	"crypto/x509"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/nodetest"
)

// TestIdentityEnded has a node come back whose identity certificate has ended while it was cut off. Nobody believes it any
// more, and it cannot renew without a person on the node with the owner key. Removed there, it joins anew with its slots.
func TestIdentityEnded(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	a, b := members[0], members[1]
	newSlot(t, members, "payments", model.Generated)
	only := ecKey("only-there")
	only.Extractable = false // so it does not travel
	newKey(t, b, "payments", only)
	nodetest.Eventually(t, "node1 knows of the key", func() bool { return a.State().Keys["payments"]["node2"].List().Len() == 1 })
	if err := a.SetVote(t.Context(), console, "node2", false); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "node1 votes alone", func() bool { return len(a.Cluster.Status().Voters) == 1 && len(b.Cluster.Status().Voters) == 1 })

	request, err := b.IdentityRequest()
	if err != nil {
		t.Fatal(err)
	}
	ended, err := a.Identity.certify(request.Raw, time.Now().Add(-identity.IdentityLife-time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := b.Cluster.Apply(t.Context(), &commands.ReplaceIdentity{Identity: ended, Key: b.State().Nodes["node2"].Key}, console); err != nil {
		t.Fatal(err)
	}
	pic, err := x509.ParseCertificate(ended)
	if err != nil {
		t.Fatal(err)
	}
	if err := b.Identity.adopt(t.Context(), pic); err != nil {
		t.Fatal(err)
	}
	b.node.Close()
	b = reopened(t, b)
	nodetest.Eventually(t, "node1 refuses it, and says why", func() bool { return strings.Contains(a.Peers.Seen("node2").Error, "expired") })
	if err := b.RenewIdentity(t.Context(), console, nil); !acts.IsRefusal(err) || !strings.Contains(err.Error(), `run "keyferry identity renew" on node1 first`) {
		t.Errorf("it is not told what to do: %v", err)
	}

	if err := removeLosing(t, a, "node2"); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "node2 knows that it was removed", func() bool { return !b.Removed().IsZero() })
	if err := b.Leave(); err != nil {
		t.Fatal(err)
	}
	b.node.Close()
	left := open(t, b.node.cfg)
	if note, err := store.ReadMemberFile(left.cfg.Dir); err != nil || note.Name != "" {
		t.Errorf("a node that has left is still bound to its name: %+v, %v", note, err)
	}
	b = joinAnew(t, a, left)
	waitFor(t, a, "only-there", "node2", coverage.Present)
	if !isOpenHere(t, b, "payments") {
		t.Error("the slot of node2 is closed")
	}
}

// TestAllIdentitiesEnded renews the certificates of a cluster in which all have expired, so that there is no majority.
func TestAllIdentitiesEnded(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	var ended []*x509.Certificate
	for _, m := range members {
		request, err := m.IdentityRequest()
		if err != nil {
			t.Fatal(err)
		}
		der, err := members[0].Identity.certify(request.Raw, time.Now().Add(-identity.IdentityLife-time.Hour))
		if err != nil {
			t.Fatal(err)
		}
		pic, err := x509.ParseCertificate(der)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := m.Cluster.Apply(t.Context(), &commands.ReplaceIdentity{Identity: der, Key: model.KeyHash(pic)}, console); err != nil {
			t.Fatal(err)
		}
		ended = append(ended, pic)
	}
	awaitWhole(t, members)
	for i, m := range members {
		if err := m.Identity.adopt(t.Context(), ended[i]); err != nil {
			t.Fatal(err)
		}
	}
	stopAll(members...)
	reopenAll(t, members)
	a, b := members[0], members[1]
	nodetest.Eventually(t, "node2 knows the cause", func() bool { return b.Peers.Seen("node1").Obstacle == acts.InvalidCertificate })
	if err := b.RenewIdentity(t.Context(), console, nil); !acts.IsRefusal(err) || !strings.Contains(err.Error(), "on the node with the owner key") {
		t.Errorf("before the node with the owner key: %v", err)
	}
	if err := a.RenewIdentity(t.Context(), console, nil); !acts.IsRefusal(err) || !strings.Contains(err.Error(), "no majority yet") {
		t.Errorf("the first node: %v", err)
	}
	for _, m := range []*Member{b, a} {
		nodetest.Eventually(t, m.Name()+" is renewed", func() bool { return m.RenewIdentity(t.Context(), console, nil) == nil })
	}
	awaitWhole(t, members)
	if a.renewal.anyInvalid() {
		t.Error("the cluster has not recorded both certificates")
	}
	request, err := b.IdentityRequest()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := a.renewal.certifyInvalid(request.Raw); err == nil {
		t.Error("a member with a valid certificate gets another without an act")
	}
}
