package webconf

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/status/paths"
)

// rootNamedRoot creates a root CA with that name, and returns the fingerprint of its key and its certificate.
func rootNamedRoot(t *testing.T, a *appliance, slot string) (string, []byte) {
	t.Helper()
	key, err := a.Issuing.Create(t.Context(), root, slot, issuing.NewKey{Label: "root"})
	succeeds(t, err)
	succeeds(t, a.Issuing.Issue(t.Context(), root, slot, key.Fingerprint,
		issuing.CertifyRequest{CertificateSpec: issuing.CertificateSpec{Use: issuing.ForCA, Name: "Root"}}))
	status, err := a.Issuing.Status(t.Context(), slot, key.Fingerprint)
	succeeds(t, err)
	return key.Fingerprint, certificateIn(t, status.Chain[0].PEM).Raw
}

// signedCA creates the key of a CA in a slot of holder, has a key of signer sign its request, and returns its fingerprint and its chain.
func signedCA(t *testing.T, holder *appliance, slot, name string, signer *appliance, signerSlot, signerKey string) (string, []byte) {
	t.Helper()
	key, err := holder.Issuing.Create(t.Context(), root, slot, issuing.NewKey{Label: name})
	succeeds(t, err)
	request, err := holder.Issuing.Request(t.Context(), root, slot, key.Fingerprint, issuing.CertificateSpec{Use: issuing.ForCA, Name: name})
	succeeds(t, err)
	chain, err := signer.signCA(t, signerSlot, signerKey, request, 100)
	succeeds(t, err)
	return key.Fingerprint, []byte(chain)
}

// leafBelowIntermediate gives a key in the slot CA of holder a chain from the slot Far of signer, and returns the root of that chain.
func leafBelowIntermediate(t *testing.T, holder, signer *appliance) []byte {
	t.Helper()
	ctx := t.Context()
	top, der := rootNamedRoot(t, signer, "Far")
	middle, chain := signedCA(t, signer, "Far", "Middle", signer, "Far", top)
	succeeds(t, signer.Issuing.Import(ctx, root, "Far", middle, chain))

	leaf, err := holder.Issuing.Create(ctx, root, "CA", issuing.NewKey{Label: "leaf", Kind: model.UseOther})
	succeeds(t, err)
	request, err := holder.Issuing.Request(ctx, root, "CA", leaf.Fingerprint, issuing.CertificateSpec{Use: issuing.ForTLS, Hosts: []string{"www.example.com"}})
	succeeds(t, err)
	signed, err := signer.Issuing.Sign(ctx, root, "Far", middle, request, 10)
	succeeds(t, err)
	succeeds(t, holder.Issuing.Import(ctx, root, "CA", leaf.Fingerprint, []byte(signed)))
	return der
}

// Four roots have one name. One signs the imported certificate, one belongs to a key that only the other node has, one is above an
// intermediate CA that only the other node has, and one is false.
func TestFalseIssuerLeavesAllNodes(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	nodes := newCluster(t, 2)
	a := nodes[0]
	other := nodes[1]
	other.slot(t, "CA", model.Generated)
	nodetest.CatchUp(t, other.Member, a.Member)
	for _, slot := range []string{"CA", "Real", "False", "Far"} {
		a.slot(t, slot, model.Generated)
	}

	signer, _ := rootNamedRoot(t, a, "Real")
	_, impostor := rootNamedRoot(t, a, "False")
	_, needed := rootNamedRoot(t, other, "CA")
	far := leafBelowIntermediate(t, other, a)
	nodetest.CatchUp(t, other.Member, a.Member)

	store := func(n *appliance, name string, der []byte) {
		token, err := n.Slots.Token("CA")
		succeeds(t, err)
		succeeds(t, token.StoreCertificates(ctx, []hsm.Certificate{{ID: []byte(name), Label: name, DER: der}}))
	}
	has := func(n *appliance, der []byte) bool {
		token, err := n.Slots.Token("CA")
		succeeds(t, err)
		objects, err := token.Objects(ctx, 0, false)
		succeeds(t, err)
		return slices.ContainsFunc(objects.Certificates, func(c hsm.Certificate) bool { return bytes.Equal(c.DER, der) })
	}
	store(a, "needed", needed)
	store(a, "far", far)
	store(a, "false", impostor)
	store(other, "false", impostor)

	key, chain := signedCA(t, a, "CA", "Issuing", a, "Real", signer)
	succeeds(t, a.Issuing.ImportWith(ctx, root, "CA", key, chain, issuing.Consent{Confirm: true}))

	eventually(t, "the other node has carried out its orders", func() bool { return len(a.State().Keys["CA"][other.Name()].Orders) == 0 })
	for _, n := range nodes {
		if has(n, impostor) || !has(n, needed) {
			t.Errorf("%s has the false issuer: %t, and the root of the other node's key: %t", n.Name(), has(n, impostor), has(n, needed))
		}
	}
	if !has(other, far) {
		t.Error("the other node has lost the root above its intermediate CA")
	}

	a.administrator(t)
	alice := a.loggedIn(t)
	page := paths.Certificate("CA", key)
	file := fmt.Sprintf("/kept/%x.pem", sha256.Sum256(impostor))
	if shown := alice.get(page); !strings.Contains(shown.body, file) {
		t.Errorf("the page of the key lacks the false issuer: %s", shown.text())
	}
	if !bytes.Equal(certificateIn(t, alice.get(page+file).body).Raw, impostor) {
		t.Error("the download is not the false issuer")
	}
}
