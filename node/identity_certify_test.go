package node

import (
	"crypto/ecdsa"
	"crypto/x509"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/identity"
)

func requestFor(t testing.TB, name string, key *ecdsa.PrivateKey) []byte {
	t.Helper()
	csr, err := identity.Request(name, "another-token", key)
	if err != nil {
		t.Fatal(err)
	}
	return csr
}

// TestCertifyNobodyTwice: a member asks the node with the owner key over its normal link. It gets no certificate in the
// name of another member, and none without the one-time code.
func TestCertifyNobodyTwice(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 2)
	inv, err := m[0].Invite(t.Context(), console, "", time.Hour)
	if err != nil {
		t.Fatal(err)
	}

	hash, err := model.HashCode(inv.Code)
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		what string
		q    certifyRequest
		want string // in the refusal
	}{
		{"in the name of a member, with the code", certifyRequest{Code: inv.Code, Request: requestFor(t, "node1", newP521(t))}, "with another identity key"},
		{"for a new node, without a code", certifyRequest{Request: requestFor(t, "node3", newP521(t))}, "the invitation code is missing"},
		{"for a new node, with the hash as its code", certifyRequest{Code: hash, Request: requestFor(t, "node3", newP521(t))}, "code"},
		{"for a new node, with another code", certifyRequest{Code: strings.Repeat("2", 20), Request: requestFor(t, "node3", newP521(t))}, "not known"},
		{"for a new node, with the code", certifyRequest{Code: inv.Code, Request: requestFor(t, "node3", newP521(t))}, ""},
	} {
		var a certifyAnswer
		if err := m[1].Peers.Post(t.Context(), "node1", certifyPath, c.q, &a); err != nil {
			t.Fatalf("%s: %v", c.what, err)
		}
		if c.want == "" {
			pic, err := x509.ParseCertificate(a.Identity)
			if err != nil || pic.Subject.CommonName != "node3" {
				t.Errorf("%s: %v, %s", c.what, err, a.Error)
			}
		} else if a.Identity != nil || !strings.Contains(a.Error, c.want) {
			t.Errorf("%s: got a certificate: %v; refused with %q, want %q", c.what, a.Identity != nil, a.Error, c.want)
		}
	}
}

// The node with the owner key may be asked before it has applied the invitation.
func TestCertifyBeforeInvitationArrives(t *testing.T) {
	t.Parallel()
	m := newCluster(t, 1)[0]
	q := certifyRequest{Code: strings.Repeat("2", 20), Request: requestFor(t, "node2", newP521(t))}
	hash, err := model.HashCode(q.Code)
	if err != nil {
		t.Fatal(err)
	}

	invited := make(chan error, 1)
	time.AfterFunc(100*time.Millisecond, func() {
		_, err := m.Cluster.Apply(t.Context(), &commands.AddInvite{Hash: hash, Seconds: 600}, console)
		invited <- err
	})

	if _, err := m.renewal.certifyHere(m.Name(), q); err != nil {
		t.Error(err)
	}
	if err := <-invited; err != nil {
		t.Fatal(err)
	}
}
