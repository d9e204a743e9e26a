package webconf

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/api"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm/hsmtest"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/members/webcert"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/listing"
	"github.com/keyferry/keyferry/webconf/internal/nodepages"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
)

func identityPages(v *situation.Situation, text string) []base.Page {
	full := func(int, int) (coverage.TrustEdge, bool) { return coverage.TrustEdge{}, false }
	some := func(i, j int) (coverage.TrustEdge, bool) {
		return coverage.TrustEdge{Since: v.Now, Removed: v.Now, By: "account/" + text}, i == 1 && j == 0
	}
	none := func(int, int) (coverage.TrustEdge, bool) { return coverage.TrustEdge{}, true }
	var list []base.Page
	for _, gap := range []func(int, int) (coverage.TrustEdge, bool){full, some, none} {
		data := nodepages.NewIdentityView(v.Node, pagetest.IdentitiesOf(v, text, gap), listing.Request{})
		list = append(list, base.Page{Name: "identity", Title: "Trust", Nav: "/identity", Data: data})
	}
	for _, serves := range []bool{true, false} {
		data := nodepages.NewIdentityView(v.Node, pagetest.IdentitiesOf(v, text, full), listing.Request{})
		data.Serves, data.Console = serves, webcert.Status{File: text, Refused: &webcert.Error{Cause: text, Remedy: text},
			Certificate: &webcert.Certificate{Names: []string{text, "*.pki.example"}, Issuer: text, Fingerprint: "AA:BB", Expires: v.Now.Add(time.Hour)}}
		list = append(list, base.Page{Name: "identity", Title: "Trust", Nav: "/identity", Data: data})
	}
	many := pagetest.PlainSituation(nodepages.MostMatrix+1, 0, 0)
	list = append(list, base.Page{Name: "identity", Title: "Trust", Nav: "/identity",
		Data: nodepages.NewIdentityView(v.Node, pagetest.IdentitiesOf(many, text, some), listing.Request{})})
	s := coverage.Severed{Trusting: "node2", Trusted: "node1", Edge: coverage.TrustEdge{Since: v.Now, By: "account/" + text}, Mutual: true,
		Lacks: 3, Only: 1, Got: 7,
		Slots: []coverage.SeveredSlot{{Slot: text, Lacks: 3, Only: 1, Got: 7, Ways: []string{"node3"}}, {Slot: "other"}},
		Packages: []coverage.SeveredPackage{{ID: fmt.Sprintf("%032x", 1), SHA256: fmt.Sprintf("%064x", 1), Slot: text, Keys: 3, Created: v.Now,
			Expires: v.Now.Add(time.Hour)}}}
	for _, one := range []coverage.Severed{s, {Trusting: "node2", Trusted: "node1"}, {Trusting: "node2", Trusted: "node1", Lacks: 2, Slots: s.Slots[:1]}} {
		list = append(list, base.Page{Name: "trust", Title: "Trust", Nav: "/identity", Data: nodepages.NewSeveredView(one)})
	}
	return list
}

// TestIdentityProblems: people hear of certificates that they have to replace, in time and after.
func TestIdentityProblems(t *testing.T) {
	v := pagetest.PlainSituation(3, 1, 1)
	day := 24 * time.Hour
	v.OwnerEnds = v.Now.Add(91 * day)
	v.IdentityEnds = map[string]time.Time{"node1": v.Now.Add(91 * day), "node2": v.Now.Add(89 * day), "node3": v.Now.Add(-day)}
	list := v.Problems()
	if len(list) != 2 || list[0].Severity != situation.Bad || !strings.Contains(list[0].Text, "node3 expired") || list[1].Severity != situation.Warn ||
		!strings.Contains(list[1].Text, "node2 expires in 89 days") {
		t.Errorf("%+v", list)
	}
	if !strings.Contains(list[0].Remedy, `run "keyferry identity renew" on the node with the owner key`) {
		t.Errorf("the way back of a node whose identity has ended: %s", list[0].Remedy)
	}
	v.IdentityEnds, v.OwnerEnds = nil, v.Now.Add(30*day)
	if list := v.Problems(); len(list) != 1 || !strings.Contains(list[0].Text, "owner certificate of the cluster expires in 30 days") {
		t.Errorf("%+v", list)
	}
}

// TestIdentityPages makes and removes trust in a real cluster, by forms and by the API, alone and with approvals.
func TestIdentityPages(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, 2)
	a := nodes[0]
	a.administrator(t)
	a.slot(t, "payments", model.Generated)
	nodes[1].slot(t, "payments", model.Generated)
	alice, bob := a.loggedIn(t), a.colleague(t, "bob", model.RoleGrant{Role: model.SecurityOfficer})
	carl := a.colleague(t, "carl", model.RoleGrant{Role: model.CryptoOfficer})
	alice.get("/identity").wants(t, http.StatusOK, "Every node accepts packages from every other node", "holds the owner key", "Valid")
	const edge = "/identity/trust/node2/node1"
	alice.get(edge).wants(t, http.StatusOK, "What stops without this trust", "payments", "no other node", "node1 still accepts packages from node2",
		"Remove trust of node2 in node1")
	if strings.Contains(carl.get(edge).text(), "Remove trust of") {
		t.Error("a crypto officer is offered to remove trust")
	}
	for _, gone := range []string{"/identity/trust/node2/node9", "/identity/trust/node9/node1", "/identity/trust/node1/node1", "/identity/nodes/node9/chain.pem"} {
		alice.get(gone).wants(t, http.StatusNotFound)
	}
	carl.post(edge+"/remove").wants(t, http.StatusForbidden)
	alice.follow(alice.post(edge+"/remove")).wants(t, http.StatusOK, "node2 no longer accepts packages from node1", "Removed", "by alice",
		"No trust in 1 of 2 directions")
	alice.get(edge).wants(t, http.StatusNotFound, "does not trust")
	for _, wrong := range [][]string{{"trusting", "node2"}, {"trusting", "node2", "trusted", "node9"}, {"trusting", "node2", "trusted", "node2"},
		{"trusting", "node1", "trusted", "node2"}} {
		alice.post("/identity/trust", wrong...).wants(t, http.StatusUnprocessableEntity, "There is a problem")
	}
	carl.post("/identity/trust", "trusting", "node2", "trusted", "node1").wants(t, http.StatusForbidden)
	alice.follow(alice.post("/identity/trust", "trusting", "node2", "trusted", "node1")).wants(t, http.StatusOK, "node2 now accepts packages from node1")
	identityFiles(t, alice)
	renewByForm(t, a, alice, carl)
	keysByForm(t, a, alice, carl)
	identityAPI(t, a)
	offlineOwnerByForm(t, a, alice, carl)
	if err := a.Approvals.SetPolicy(t.Context(), root, "trust.set", 1, model.SecurityOfficer, nil); err != nil {
		t.Fatal(err)
	}
	request := alice.post(edge + "/remove").location()
	if !a.State().Trusts("node2", "node1") {
		t.Fatal("the trust is removed before it is approved")
	}
	bob.follow(bob.approves(request)).wants(t, http.StatusOK, "Done")
	if a.State().Trusts("node2", "node1") {
		t.Error("the trust is there after the approval")
	}
}

// renewByForm renews the node's certificate. A private key that is pasted by mistake is not shown again.
func renewByForm(t *testing.T, a *appliance, alice, carl *browser) {
	t.Helper()
	before := a.State().Nodes["node1"].Identity
	carl.post("/identity/renew").wants(t, http.StatusForbidden)
	r := alice.post("/identity/keys/node", "by", "elsewhere", "certificate", "-----BEGIN PRIVATE KEY-----\nMIG2SECRETxx\n-----END PRIVATE KEY-----\n")
	r.wants(t, http.StatusUnprocessableEntity, "This is a private key, but a certificate is needed")
	if strings.Contains(r.body, "SECRET") {
		t.Error("the page shows the key that was pasted")
	}
	alice.follow(alice.post("/identity/renew")).wants(t, http.StatusOK, "The identity certificate of node1 has been renewed", "Valid")
	s := newSocket(t, a.web)
	s.refused(s.send(post, "/identity/renew", "application/json", strings.NewReader(`{"identity":"x"}`)), http.StatusBadRequest, "invalid")
	var request map[string]string
	if s.ask(post, "/identity/request", struct{}{}, http.StatusOK, &request); !strings.Contains(request["request"], "BEGIN CERTIFICATE REQUEST") {
		t.Errorf("the request: %v", request)
	}
	if string(a.State().Nodes["node1"].Identity) == string(before) {
		t.Error("the certificate is the old one")
	}
}

func identityFiles(t *testing.T, b *browser) {
	t.Helper()
	owner, chain := b.get("/identity/owner.pem"), b.get("/identity/nodes/node2/chain.pem")
	if owner.status != http.StatusOK || strings.Count(owner.body, "BEGIN CERTIFICATE") != 1 || owner.header.Get("Content-Type") != api.PEMChain {
		t.Errorf("owner.pem: %d %v", owner.status, owner.header)
	}
	if strings.Count(chain.body, "BEGIN CERTIFICATE") != 2 || !strings.HasSuffix(chain.body, owner.body) ||
		!strings.Contains(chain.header.Get("Content-Disposition"), "node2-chain.pem") {
		t.Errorf("chain.pem: %d %v %s", chain.status, chain.header, chain.body)
	}
	authority := b.get("/identity/webconf-authority.crt")
	if strings.Count(authority.body, "BEGIN CERTIFICATE") != 1 || authority.body == owner.body {
		t.Errorf("webconf-authority.crt: %d %s", authority.status, authority.body)
	}
	dir := t.TempDir()
	for name, text := range map[string]string{"owner.pem": owner.body, "chain.pem": chain.body} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.Command(hsmtest.Tool(t, "openssl"), "verify", "-x509_strict", "-CAfile", "owner.pem", "chain.pem")
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("openssl verify: %v\n%s", err, out)
	}
}

func identityAPI(t *testing.T, a *appliance) {
	t.Helper()
	s := newSocket(t, a.web)
	var ids node.Identities
	s.ask(get, "/identity", nil, http.StatusOK, &ids)
	if len(ids.Nodes) != 2 || len(ids.Edges) != 2 || ids.Owner.State != node.CertValid || ids.Nodes[1].Certificate.State != node.CertValid ||
		!slices.Equal(ids.Nodes[1].Trusts, []string{"node1"}) ||
		!slices.Equal(ids.Nodes[1].TrustedBy, []string{"node1"}) || !ids.Nodes[0].HoldsOwner || ids.Nodes[1].HoldsOwner {
		t.Errorf("identities: %+v", ids)
	}
	const edge = "/identity/trust/node2/node1"
	var severed coverage.Severed
	s.ask(get, edge, nil, http.StatusOK, &severed)
	if !severed.Mutual || len(severed.Slots) != 1 || severed.Slots[0].Slot != "payments" {
		t.Errorf("severed: %+v", severed)
	}
	if r := s.send(remove, edge, "", nil); r.status != http.StatusNoContent || a.State().Trusts("node2", "node1") {
		t.Errorf("removed: %d %s", r.status, r.body)
	}
	s.refused(s.send(remove, edge, "", nil), http.StatusNotFound, "not_found")
	s.refused(s.send(get, edge, "", nil), http.StatusNotFound, "not_found")
	s.refused(s.send(put, "/identity/trust/node1/node1", "application/json", strings.NewReader("{}")), http.StatusBadRequest, "invalid")
	s.refused(s.send(put, "/identity/trust/node1/node9", "application/json", strings.NewReader("{}")), http.StatusNotFound, "not_found")
	if r := s.send(put, edge, "application/json", strings.NewReader("{}")); r.status != http.StatusNoContent || !a.State().Trusts("node2", "node1") {
		t.Errorf("made: %d %s", r.status, r.body)
	}
}
