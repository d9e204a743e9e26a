package webconf

import (
	"bytes"
	"crypto/x509"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/api/authn"
	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/keys/keysync"
)

// TestKeysWithSlotTokens moves keys over HTTPS. Wherever the path does not name the slot, a token for
// another slot tries first.
func TestKeysWithSlotTokens(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, 2)
	ctx := t.Context()
	a := nodes[0]
	b := nodes[1]
	a.administrator(t)
	a.slot(t, "other", model.Generated)
	a.slot(t, "payments", model.Generated)
	b.slot(t, "payments", model.Generated)
	a.colleague(t, "carl", model.RoleGrant{Role: model.CryptoOfficer})

	clientsFor := func(slot string) (onA, onB *api.Client) {
		req := authn.TokenRequest{Name: slot, Roles: []model.RoleGrant{{Role: model.CryptoOfficer, Slots: []string{slot}}}}
		_, secret, err := authn.CreateToken(ctx, a.Cluster, callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: "carl"}), req, time.Now())
		if err != nil {
			t.Fatal(err)
		}

		var clients []*api.Client
		for _, n := range nodes {
			roots := x509.NewCertPool()
			roots.AppendCertsFromPEM(n.OwnerPEM())
			c, err := api.NewRemoteClient(api.Remote{URL: n.site.URL, Token: secret, RootCAs: roots})
			if err != nil {
				t.Fatal(err)
			}
			clients = append(clients, c)
		}

		return clients[0], clients[1]
	}

	ownA, ownB := clientsFor("payments")
	otherA, otherB := clientsFor("other")

	slot := api.SlotRef{Slot: "payments"}
	key := api.KeyRef{Slot: "payments", Key: "ca"}
	for _, label := range []string{"ca", "second"} {
		mustCall(t, ownA, api.CreateKey, api.CreateKeyRequest{SlotRef: slot, NewKey: issuing.NewKey{Label: label}})
	}

	order := issuing.CertifyRequest{CertificateSpec: issuing.CertificateSpec{Use: issuing.ForCA, Name: "Root", Organization: "Example"}}
	if made := mustCall(t, ownA, api.CreateCertificate, api.NewCertificateOrder(key, order)); !strings.Contains(made.Chain[0].Subject, "Example") {
		t.Errorf("the subject is %q", made.Chain[0].Subject)
	}

	mustCall(t, otherA, api.CreateKey, api.CreateKeyRequest{SlotRef: api.SlotRef{Slot: "other"}, NewKey: issuing.NewKey{Label: "sub"}})
	order.Name = "Sub"
	order.IssuerSlot = "payments"
	order.IssuerKey = "ca"
	wantDenied(t, otherA, api.CreateCertificate, api.NewCertificateOrder(api.KeyRef{Slot: "other", Key: "sub"}, order))

	eventually(t, "both keys can be sent to node2", func() bool {
		p := mustCall(t, ownA, api.PlanPackage, api.PlanPackageRequest{Slot: "payments", To: "node2"})
		return len(p.Keys) == 2 && p.Receivers[0].Problem == ""
	})

	build := api.CreatePackageRequest{Slot: "payments"}
	if job := finishJob(t, otherA, api.CreatePackage, build); job.State != acts.JobFailed || !strings.Contains(job.Error, "is limited to") {
		t.Errorf("a package of another slot: %+v", job)
	}

	pkg := api.PackageRef{Package: finishJob(t, ownA, api.CreatePackage, build).Result}
	wantDenied(t, otherA, api.DownloadPackage, pkg)
	file := mustCall(t, ownA, api.DownloadPackage, pkg)
	content, err := io.ReadAll(file)
	file.Close()
	if err != nil {
		t.Fatal(err)
	}
	if i := mustCall(t, ownB, api.InspectPackage, api.PackageFile{File: bytes.NewReader(content)}); !i.Verified || !i.Intact {
		t.Errorf("the package: %+v", i)
	}

	mustCall(t, ownB, api.UploadPackage, api.PackageFile{File: bytes.NewReader(content)})
	if job := finishJob(t, otherB, api.ImportPackage, pkg); job.State != acts.JobFailed || !strings.Contains(job.Error, "is limited to") {
		t.Errorf("an import into another slot: %+v", job)
	}
	if job := finishJob(t, ownB, api.ImportPackage, pkg); job.State != acts.JobDone || job.Report.Imported != 2 {
		t.Fatalf("the import: %+v", job)
	}

	wait := api.WaitForKeysRequest{SlotRef: slot, Labels: []string{"ca", "second"}, Wait: 60}
	if r := mustCall(t, ownB, api.WaitForKeys, wait).Second; !r.Ready || len(r.Keys) != 2 || len(r.Nodes) != 2 {
		t.Fatalf("after the import: %+v", r)
	}

	mustCall(t, ownB, api.RemoveKey, api.RemoveKeyRequest{KeyRef: key, Name: "ca"})
	eventually(t, "the key waits to be restored", func() bool {
		return len(mustCall(t, ownB, api.ListWaitingKeys, api.ListWaitingKeysRequest{Slot: "payments"})) == 1
	})
	all := keysync.Choice{Slot: "payments", All: true}
	wantDenied(t, otherB, api.RestoreRemovedKeys, all)
	if d := mustCall(t, ownB, api.RestoreRemovedKeys, all); d.Keys != 1 {
		t.Errorf("restored: %+v", d)
	}

	var labels []string
	s := newSocket(t, a.web)
	for next := "/coverage?limit=2"; next != "" && len(labels) < 10; {
		r := s.send(http.MethodGet, next, "", nil)
		var page []coverage.KeyCoverage
		if err := json.Unmarshal([]byte(r.body), &page); err != nil || len(page) > 2 {
			t.Fatalf("%s: %s", next, r.body)
		}
		for _, k := range page {
			labels = append(labels, k.Key.Label)
		}
		next, _, _ = strings.Cut(strings.TrimPrefix(r.header.Get("Link"), "<"+api.Prefix), ">")
	}

	if want := []string{"sub", "ca", "second"}; !slices.Equal(labels, want) {
		t.Errorf("the pages have the keys %q, want %q", labels, want)
	}
}

func mustCall[Q, A any](t *testing.T, c *api.Client, op api.Op[Q, A], q Q) A {
	t.Helper()
	a, err := op.Call(t.Context(), c, q)
	if err != nil {
		t.Fatalf("%s: %v", op.Name, err)
	}
	return a
}

func wantDenied[Q, A any](t *testing.T, c *api.Client, op api.Op[Q, A], q Q) {
	t.Helper()
	if _, err := op.Call(t.Context(), c, q); api.CodeOf(err) != api.Denied {
		t.Errorf("%s is not denied: %v", op.Name, err)
	}
}

// finishJob starts a job and returns it once it has ended.
func finishJob[Q any](t *testing.T, c *api.Client, op api.Op[Q, api.StartedJob], q Q) acts.Job {
	t.Helper()
	return mustCall(t, c, api.GetJob, api.GetJobRequest{ID: mustCall(t, c, op, q).ID, Wait: 60})
}
