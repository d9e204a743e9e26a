package node

import (
	"crypto/rand"
	"crypto/x509"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/nodetest"
)

const otherSerial = "0123456789abcdef"

// An owner whose key is on a member certifies only this cluster, so a later certificate is that of a replaced machine.
func TestOwnOwnerAdmitsByDate(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	owner, other := members[0], members[1]
	registered := other.Identity.pic
	certify := func(serial string, after time.Duration) *x509.Certificate {
		request := need(identity.Request("node2", serial, newP521(t)))(t)
		der := need(owner.Identity.certify(request, identity.Created(registered).Add(after)))(t)
		return need(x509.ParseCertificate(der))(t)
	}
	sameToken := certify(registered.Subject.SerialNumber, -time.Minute)
	namesake := certify(otherSerial, -time.Minute)
	replaced := certify(otherSerial, time.Minute)

	nodetest.Eventually(t, "all nodes vote", func() bool { return len(owner.Cluster.Status().Voters) == 3 })
	nodetest.Eventually(t, "node1 knows where the owner key is", func() bool { return owner.OwnerKeyNode() == "node1" })
	leaveAlone(t, owner, other, members[2])

	leaf := need(other.Identity.Certificate())(t).Leaf
	for _, pic := range []*x509.Certificate{sameToken, namesake} {
		if owner.admits("node2", pic) == nil || owner.isVouchedFor("node2", pic, leaf) {
			t.Errorf("node1 admits an earlier certificate for the admin token %s", pic.Subject.SerialNumber)
		}
	}
	if err := owner.admits("node2", replaced); err != nil {
		t.Errorf("a later certificate: %v", err)
	}
}

// found creates a cluster on node1 under this owner.
func (o offlineOwner) found(t *testing.T) *Member {
	t.Helper()
	n := open(t, testConfig(t, t.TempDir(), "node1"))
	need(n.FoundUnder(t.Context(), console, "test", o.certify(t, requestOf(t, n), time.Now())))(t)
	return need(n.Member())(t)
}

// join lets a new machine join the cluster of first.
func (o offlineOwner) join(t *testing.T, first *Member, name string) *Member {
	t.Helper()
	n := open(t, testConfig(t, t.TempDir(), name))
	certified := o.certify(t, requestOf(t, n), time.Now())
	inv := need(first.Invite(t.Context(), console, name, time.Hour))(t)
	m := need(n.JoinUnder(t.Context(), inv.Address, inv.Fingerprint, inv.Code, certified))(t)
	nodetest.Eventually(t, name+" is connected", func() bool { return first.State().Nodes[name].Status == model.Connected })
	return m
}

// boundTo returns this owner with an origin in its certificate.
func (o offlineOwner) boundTo(t *testing.T, origin string) offlineOwner {
	t.Helper()
	template := *o.poc
	template.RawSubject = nil
	template.Subject.SerialNumber = origin
	der := need(x509.CreateCertificate(rand.Reader, &template, &template, o.key.Public(), o.key))(t)
	return offlineOwner{o.key, need(x509.ParseCertificate(der))(t)}
}

// An owner without an origin can certify two clusters. Its dates prove nothing, so a node learns of a replaced machine from another member.
func TestOwnerOfTwoClusters(t *testing.T) {
	t.Parallel()
	owner := newOfflineOwner(t)
	first := owner.found(t)
	second := owner.join(t, first, "node2")
	away := owner.join(t, first, "node3")
	if err := first.SetVote(t.Context(), console, "node3", false); err != nil { // so no leader hands over for its sake
		t.Fatal(err)
	}
	nodetest.Settle(t, first, second, away)

	away.node.Close()
	if err := first.Remove(t.Context(), console, "node2"); err != nil {
		t.Fatal(err)
	}
	second.node.Close()
	second = owner.join(t, first, "node2")
	nodetest.Eventually(t, "the new node2 leads", func() bool {
		return second.Cluster.Status().Leader == "node2" || (first.Cluster.HandOver("node2") == nil && second.Cluster.Status().Leader == "node2")
	})

	back := need(open(t, away.node.cfg).Member())(t)
	nodetest.Eventually(t, "node3 has caught up", func() bool { return back.State().Nodes["node2"].Key == model.KeyHash(second.Identity.pic) })
	nodetest.Settle(t, first, second, back)

	leaveAlone(t, back, first, second)
	request := need(identity.ParseRequest(need(identity.Request("node2", otherSerial, newP521(t)))(t)))(t)
	namesake := owner.certify(t, request, time.Now().Add(time.Minute)).Identity
	if back.admits("node2", namesake) == nil {
		t.Error("node3 admits a later certificate of another cluster")
	}

	// A new node has such a record from its invitation, while it replays the times of an earlier node2.
	need(back.Identity.change(func(rec *identityRecord) {
		rec.Members = append(slices.Clone(rec.Members), model.Node{Name: "node2", Key: model.KeyHash(namesake)})
	}))(t)
	if err := back.admits("node2", namesake); err != nil {
		t.Errorf("a key in the node's own record: %v", err)
	}
}

// An owner with an origin certifies only one cluster, so its dates count. No other cluster takes it.
func TestOwnerWithAnOrigin(t *testing.T) {
	t.Parallel()
	unbound := newOfflineOwner(t)
	n := open(t, testConfig(t, t.TempDir(), "node1"))
	request := requestOf(t, n)
	owner := unbound.boundTo(t, model.CertificateHash(request.RawSubjectPublicKeyInfo)[:16])
	need(n.FoundUnder(t.Context(), console, "test", owner.certify(t, request, time.Now())))(t)
	m := need(n.Member())(t)

	later := owner.certify(t, request, time.Now().Add(time.Minute)).Identity
	if !m.isCertifiedLater(m.State().Nodes["node1"], later) {
		t.Error("a later certificate does not count")
	}

	foreign := newOfflineOwner(t).boundTo(t, otherSerial)
	if err := m.ReplaceOwner(t.Context(), console, foreign.poc); err == nil || !strings.Contains(err.Error(), "created for another cluster") {
		t.Errorf("the owner of another cluster: %v", err)
	}

	next := newOfflineOwner(t).boundTo(t, model.CertificateHash(owner.poc.Raw)[:16])
	if err := m.ReplaceOwner(t.Context(), console, next.poc); err != nil {
		t.Errorf("an owner for this cluster: %v", err)
	}
}
