package node

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"testing"
	"time"

	"github.com/keyferry/keyferry/identity"
	"github.com/keyferry/keyferry/node/nodetest"
)

// One offline owner can certify nodes of the same name in two clusters, even for the same admin token.
func TestEarlierNamesakeIsNotAdmitted(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 3)
	owner, other := members[0], members[1]
	registered := other.Identity.pic
	earlier := func(serial string) *x509.Certificate {
		key := need(ecdsa.GenerateKey(elliptic.P521(), rand.Reader))(t)
		request := need(identity.Request("node2", serial, key))(t)
		der := need(owner.Identity.certify(request, identity.Created(registered).Add(-time.Minute)))(t)
		return need(x509.ParseCertificate(der))(t)
	}
	sameToken := earlier(registered.Subject.SerialNumber)
	namesake := earlier("0123456789abcdef")

	nodetest.Eventually(t, "all nodes vote", func() bool { return len(owner.Cluster.Status().Voters) == 3 })
	other.node.Close()
	members[2].node.Close()
	nodetest.Eventually(t, "node1 sees no majority", func() bool { return !owner.Cluster.Status().Quorum })

	leaf := need(other.Identity.Certificate())(t).Leaf
	for _, pic := range []*x509.Certificate{sameToken, namesake} {
		if owner.admits("node2", pic) == nil || owner.isVouchedFor("node2", pic, leaf) {
			t.Errorf("node1 admits an earlier certificate for the admin token %s", pic.Subject.SerialNumber)
		}
	}
}
