package audit

import (
	"bytes"
	"crypto/x509"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/identity"
)

// exportedBy writes the trail as a node exports it, in lines with their newlines.
func (w *signedTrail) exportedBy(t testing.TB, node string) []string {
	t.Helper()
	var b bytes.Buffer
	if err := Write(t.Context(), &b, w.state, w.state.Audit, node, w.state.Nodes[node].Identity, w.keys[node]); err != nil {
		t.Fatal(err)
	}
	return slices.Collect(strings.Lines(b.String()))
}

// succeeded puts the trail under another owner, who certifies the keys of the named nodes.
func (w *signedTrail) succeeded(t testing.TB, names ...string) *x509.Certificate {
	t.Helper()
	before := w.poc
	w.owner = newP521(t)
	der, err := identity.OwnerCertificate("Test", w.owner, trailEpoch.AddDate(0, 0, 1))
	if err != nil {
		t.Fatal(err)
	}
	if w.poc, err = x509.ParseCertificate(der); err != nil {
		t.Fatal(err)
	}

	for _, name := range names {
		n := w.state.Nodes[name]
		n.Identity = w.identity(t, name, w.keys[name], trailEpoch.AddDate(0, 0, 1)).Raw
		w.state.Nodes[name] = n
	}

	w.state.Cluster.Owner = der
	w.state.Cluster.Former = [][]byte{before.Raw}
	return before
}

// TestVerifyAuditMadeUpOwner: one genuine node exports a made-up trail, with an owner "before" that it made itself and
// that vouches for a "node1".
func TestVerifyAuditMadeUpOwner(t *testing.T) {
	genuine := newSignedTrail(t, 23)
	made := newSignedTrail(t, 23)
	for i := range made.state.Audit {
		made.state.Audit[i].Detail = "made up"
	}

	made.chain()
	made.state.Checkpoints = nil
	made.keys["node2"], made.state.Nodes["node2"] = genuine.keys["node2"], genuine.state.Nodes["node2"]
	made.state.Signers = map[string]model.Signer{}
	for _, n := range made.state.Nodes {
		made.state.Signers[model.CertificateHash(n.Identity)] = model.Signer{Node: n.Name, Identity: n.Identity}
	}

	for i := 5; i <= 20; i += 5 {
		made.sign(t, "node1", uint64(i))
		made.sign(t, "node2", uint64(i))
	}

	made.state.Cluster.Owner = genuine.poc.Raw
	made.state.Cluster.Former = [][]byte{made.poc.Raw}
	lines := made.exportedBy(t, "node2")
	for _, owner := range []*x509.Certificate{genuine.poc, nil} {
		v := verify(t, lines, owner)
		if len(v.Signed) != 1 || v.Signed[0].Node != "node2" || v.Signed[0].Count != 4 {
			t.Errorf("signatures that count: %+v", v.Signed)
		}
		if len(v.Said) != 1 || v.Said[0].Node != "node1" || v.Said[0].Count != 4 {
			t.Errorf("signatures of which only the exporter says whose they are: %+v", v.Said)
		}
		for _, want := range []string{"another owner before (SHA-256 " + model.CertificateHash(made.poc.Raw) + ")", "all signatures are of node2"} {
			if notes := strings.Join(v.Notes, "\n"); !strings.Contains(notes, want) {
				t.Errorf("no note %q in:\n%s", want, notes)
			}
		}
	}
}

// TestVerifyAuditFormerOwner: after the owner was replaced, the present one vouches for the keys that members still have.
// What a removed node has signed counts for anyone who has the certificate of the owner before.
func TestVerifyAuditFormerOwner(t *testing.T) {
	w := newSignedTrail(t, 23)
	before := w.succeeded(t, "node1")
	delete(w.state.Nodes, "node2")
	lines := w.export(t)
	v := verify(t, lines, w.poc)
	if !v.Intact() || !v.Anchored || len(v.Signed) != 1 || v.Signed[0].Node != "node1" || v.Signed[0].Count != 2 || len(v.Said) != 1 || v.Said[0].Node != "node2" {
		t.Errorf("with the present owner: %q, signed %+v, said %+v", v.Findings, v.Signed, v.Said)
	}

	given := func(owners ...*x509.Certificate) *Verdict {
		v, err := Verify(strings.NewReader(strings.Join(lines, "")), owners[0], owners[1:]...)
		if err != nil {
			t.Fatal(err)
		}
		return v
	}

	if v := given(w.poc, before); !v.Intact() || len(v.Signed) != 2 || len(v.Said) != 0 || strings.Contains(strings.Join(v.Notes, "\n"), "another owner") {
		t.Errorf("with both owners: %q, signed %+v, said %+v, notes %q", v.Findings, v.Signed, v.Said, v.Notes)
	}
	if v := given(before, w.poc); v.Intact() || !strings.Contains(v.Findings[0], "give that one first") {
		t.Errorf("in the wrong order: %q", v.Findings)
	}
}

// A made-up owner cannot make the life of a key longer than its true owner has.
func TestVerifyAuditLifeOfKeys(t *testing.T) {
	w := newSignedTrail(t, 10)
	made := newSignedTrail(t, 0)
	later := trailEpoch.AddDate(11, 0, 0)
	for i := 5; i < 10; i++ {
		w.state.Audit[i].Time = later
	}

	w.chain()
	w.state.Checkpoints = nil
	w.sign(t, "node2", 10)
	longer := made.identity(t, "node2", w.keys["node2"], later.AddDate(-1, 0, 0))
	w.state.Signers[model.CertificateHash(longer.Raw)] = model.Signer{Node: "node2", Identity: longer.Raw}
	w.state.Cluster.Former = [][]byte{made.poc.Raw}
	if v := verify(t, w.export(t), w.poc); len(v.Findings) != 1 || !strings.Contains(v.Findings[0], "no valid identity certificate") {
		t.Errorf("findings %q", v.Findings)
	}
}
