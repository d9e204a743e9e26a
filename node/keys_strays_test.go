package node

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/review"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/inventory"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keyforms"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/miekg/pkcs11"
)

// A key has the ID of a lost key, whose certificate is still there. That is not copied with the key, which can get its own certificate.
// When the key gets another ID, the other certificate keeps its own, and no node gives that ID to a key.
func TestCertificateOfALostKeyStays(t *testing.T) {
	t.Parallel()
	r := newRetiring(t, 2)
	first := r.members[0]
	id := []byte("lost")
	stray := certificateFor(t, nil, "lost", "CA", false)
	r.program.Make(id, "successor", 1)
	r.program.Certify(id, stray)
	fp := r.everywhere("successor")[0]

	// idsOn returns the IDs under which a node has the certificate.
	idsOn := func(m *Member) (ids []string) {
		for _, c := range need(m.Sync.Here(t.Context(), "zones"))(t).Certificates {
			if bytes.Equal(c.DER, stray) {
				ids = append(ids, string(c.ID))
			}
		}
		return ids
	}

	order := issuing.CertifyRequest{CertificateSpec: issuing.CertificateSpec{Use: issuing.ForCA, Name: "Example Root CA"}}
	if _, err := first.Issuing.Certify(t.Context(), console, "zones", fp, order); err != nil {
		t.Fatalf("the key's first certificate: %v", err)
	}

	nodetest.Eventually(t, "node2 has the key's certificate", func() bool { return r.state().Keys["zones"]["node2"].List().Get(fp).Certificates > 0 })
	if ids := idsOn(r.members[1]); len(ids) > 0 {
		t.Errorf("node2 has the other certificate under the IDs %q", ids)
	}

	if err := first.Keys.Rename(t.Context(), console, "zones", fp, inventory.NewNames{ID: "02"}); err != nil {
		t.Fatal(err)
	}
	nodetest.Eventually(t, "node2 has followed", func() bool { return r.state().Keys["zones"]["node2"].List().Get(fp).ID == "02" })
	r.everywhere("successor")
	nodetest.Settle(t, r.members...)
	if ids := idsOn(first); !slices.Equal(ids, []string{"lost"}) || slices.Contains(idsOn(r.members[1]), "\x02") {
		t.Errorf("the nodes have the certificate under the IDs %q and %q", ids, idsOn(r.members[1]))
	}

	nodetest.Eventually(t, "node2 knows of the certificate", func() bool { return len(r.members[1].State().Keys["zones"]["node1"].Keyless.Held) == 1 })
	for _, m := range r.members {
		wantIDRefused(t, m, fp, id)
	}
	if made := need(r.members[1].Issuing.Create(t.Context(), console, "zones", issuing.NewKey{Label: string(id)}))(t); made.ID == hex.EncodeToString(id) {
		t.Error("a new key on node2 has the certificate's ID by default")
	}

	secret := need(first.Issuing.Create(t.Context(), console, "zones", issuing.NewKey{Label: "data", Type: "aes-256", ID: hex.EncodeToString(id)}))(t)
	if d := need(first.Keys.Details(t.Context(), "zones", secret.Fingerprint))(t); len(d.Beside) > 0 {
		t.Errorf("an AES key with that ID has the certificates %+v", d.Beside)
	}
}

// A key that is only on node1 keeps its ID from the keys of node2.
func TestIDOfAKeyOnAnotherNode(t *testing.T) {
	t.Parallel()
	members := newCluster(t, 2)
	newSlot(t, members, "zones", model.Manual)
	travellers(t, members[0], "zones", model.SyncPolicy{Mode: model.ByHand})
	need(members[0].Issuing.Create(t.Context(), console, "zones", issuing.NewKey{Label: "first", ID: "01"}))(t)
	second := need(members[1].Issuing.Create(t.Context(), console, "zones", issuing.NewKey{Label: "second"}))(t)
	nodetest.Settle(t, members...)
	wantIDRefused(t, members[1], second.Fingerprint, []byte{1})
}

// wantIDRefused checks that a node gives an ID neither to the key fp, nor to a new or imported one.
func wantIDRefused(t *testing.T, m *Member, fp string, id []byte) {
	t.Helper()
	n := issuing.NewKey{Label: "new", ID: hex.EncodeToString(id)}
	if err := m.Keys.Rename(t.Context(), console, "zones", fp, inventory.NewNames{ID: n.ID}); !inventory.AboutID(err) {
		t.Errorf("a rename on %s: %v", m.Name(), err)
	}
	if _, err := m.Issuing.Create(t.Context(), console, "zones", n); !errors.Is(err, issuing.ErrID) {
		t.Errorf("a new key on %s: %v", m.Name(), err)
	}

	dryRun := review.Gate{Node: m.Name(), Peers: m.Peers, Log: m, DryRun: true}.Guard(console)
	public := must(x509.MarshalPKIXPublicKey(must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)).Public()))
	if _, err := m.Issuing.Upload(t.Context(), dryRun, "zones", issuing.UploadedKey{NewKey: n, Public: public}); !errors.Is(err, issuing.ErrID) {
		t.Errorf("the dry run of an import on %s: %v", m.Name(), err)
	}
}

// The certificate of another key is removed from one node, as the warning advises. Nobody is told to store it there again.
func TestRemovedCertificateOfAnotherKeyIsNotMissed(t *testing.T) {
	t.Parallel()
	r := newRetiring(t, 2)
	id := []byte("lost")
	r.program.Make(id, "successor", 1)
	r.program.Certify(id, certificateFor(t, nil, "lost", "CA", false))
	fp := r.everywhere("successor")[0]
	certificatesOn := func(node string) int { return len(r.state().Keys["zones"][node].List().Get(fp).Summaries.Items()) }
	nodetest.Eventually(t, "node1 has reported the certificate", func() bool { return certificatesOn("node1") == 1 })

	r.program.DeleteClass(id, pkcs11.CKO_CERTIFICATE)
	nodetest.Eventually(t, "node1 has reported the removal", func() bool { return certificatesOn("node1") == 0 })
	if deleted := r.members[0].Keys.Coverage()[0].Deleted; len(deleted) > 0 {
		t.Errorf("these count as deleted: %v", deleted)
	}
}

// A program changes the ID of a key, and not that of its chain. No certificate is called deleted, because all are still on the token.
func TestChainUnderTheOldIDIsNotDeleted(t *testing.T) {
	t.Parallel()
	r := newRetiring(t, 2)
	first := r.members[0]
	id := []byte("old")
	r.program.Make(id, "server", 1)
	fp := r.everywhere("server")[0]

	key := keyforms.ByFingerprint(need(first.Sync.Here(t.Context(), "zones"))(t), []string{fp})[fp]
	r.program.Certify(id, certificateFor(t, key.Public, "server", "CA", false))
	r.program.Certify(id, certificateFor(t, nil, "CA", "CA", true))
	nodetest.Eventually(t, "node2 has the chain", func() bool { return r.state().Keys["zones"]["node2"].List().Get(fp).Certificates == 2 })

	r.program.SetClassID(id, []byte("new"), pkcs11.CKO_PRIVATE_KEY)
	r.program.SetClassID(id, []byte("new"), pkcs11.CKO_PUBLIC_KEY)
	var k coverage.KeyCoverage
	nodetest.Eventually(t, "node1 lacks the certificate under the new ID", func() bool {
		k = first.Keys.Coverage()[0]
		return strings.Contains(k.Reasons["node1"], "does not have the ID of the key")
	})
	if len(k.Deleted) > 0 {
		t.Errorf("these count as deleted: %v", k.Deleted)
	}
}
