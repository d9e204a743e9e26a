package webconf

import (
	"net/http"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/status/paths"
)

// TestRealCertificateReplacesPlaceholder imports it on another node than the one that has created the placeholder.
func TestRealCertificateReplacesPlaceholder(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	nodes := newCluster(t, 2)
	for _, a := range nodes {
		a.slot(t, "CA", model.Generated)
	}

	a := nodes[0]
	other := nodes[1]
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	_, err := a.Cluster.Apply(ctx, &commands.SetSync{Slot: "CA", Sync: model.SyncPolicy{Mode: model.Automatic}}, root)
	must(err)
	ca, err := a.Issuing.Create(ctx, root, "CA", issuing.NewKey{Label: "root"})
	must(err)
	must(a.Issuing.Issue(ctx, root, "CA", ca.Fingerprint, issuing.CertifyRequest{CertificateSpec: issuing.CertificateSpec{Use: issuing.ForCA, Name: "Root"}}))

	// hasOnly waits until the key has one certificate of its own on all nodes.
	hasOnly := func(key string, placeholder bool, certificates int) {
		t.Helper()
		eventually(t, "all nodes have the certificate", func() bool {
			for _, n := range nodes {
				h := a.State().Keys["CA"][n.Name()].List().Get(key)
				own := h.Summaries.Items()
				if h.Certificates != certificates || len(own) != 1 || own[0].Placeholder != placeholder {
					return false
				}
			}
			return true
		})
		nodetest.CatchUp(t, a.Member, other.Member)
	}

	a.administrator(t)
	alice := a.loggedIn(t)
	for _, label := range []string{"arrived", "early"} {
		key, err := a.Issuing.Create(ctx, root, "CA", issuing.NewKey{Label: label})
		must(err)
		request, err := a.Issuing.Request(ctx, root, "CA", key.Fingerprint, issuing.CertificateSpec{Use: issuing.ForCA, Name: label})
		must(err)
		chain, err := a.signCA(t, "CA", ca.Fingerprint, request, 100)
		must(err)
		eventually(t, "the key is copied", func() bool {
			_, err := other.Issuing.Status(ctx, "CA", key.Fingerprint)
			return err == nil
		})

		page := paths.Certificate("CA", key.Fingerprint)
		shown := alice.follow(alice.post(page, "signer", "placeholder"))
		shown.wants(t, http.StatusOK, "The placeholder was created", "Create or request certificate")
		if strings.Contains(shown.text(), "Sign certificate request") {
			t.Error("a placeholder offers to sign requests")
		}

		nodetest.CatchUp(t, a.Member, other.Member)
		if label == "arrived" {
			hasOnly(key.Fingerprint, true, 1)
			alice.get("/keys").wants(t, http.StatusOK, "Placeholder")
		}
		if kind := other.State().KeyKind("CA", key.Fingerprint); kind != model.UseCA {
			t.Errorf("the placeholder has changed the purpose to %s", kind)
		}

		eventually(t, "the import needs no confirmation", func() bool { // it fails if the placeholder arrives at the same moment
			return other.Issuing.Import(ctx, root, "CA", key.Fingerprint, []byte(chain)) == nil
		})
		hasOnly(key.Fingerprint, false, 2)
	}
}
