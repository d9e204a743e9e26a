package webconf

import (
	"bytes"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"math/big"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
)

// keyPages are the pages of a key: with nothing beside it, and with certificates that differ.
func keyPages(v *situation.Situation, text string) []base.Page {
	k := v.Coverage[0]
	plain := coverage.KeyDetails{KeyCoverage: k, Problem: text}
	full := coverage.KeyDetails{KeyCoverage: k, Beside: []coverage.KeyCert{
		{Here: true, Nodes: []string{"node1", "node2"}, Label: text, SHA256: strings.Repeat("0a", 32), Subject: text, Issuer: text, Serial: "1f", From: v.Now,
			Until: v.Now.Add(-1)}, {Here: true, Nodes: []string{"node1"}, SHA256: strings.Repeat("0b", 32), Problem: text},
		{Nodes: []string{"node3"}, SHA256: strings.Repeat("0d", 12)},
		{Here: true, Nodes: []string{"node1"}, SHA256: strings.Repeat("0c", 32), Subject: "CN=Other", Foreign: true, Until: v.Now.Add(1)},
	}}
	full.Differ, full.Unlike = true, []coverage.Unlike{{Attribute: "start date", Values: map[string]string{"node1": text, "node2": "none"}}}
	for i, n := range v.Names() {
		full.Copies = append(full.Copies, coverage.KeyCopy{Node: n, Held: model.Held{Label: text, ID: "0a", Certificates: i % 3, Since: v.Now}})
	}
	stuck, accepted := plain, plain
	stuck.Stays, stuck.Alone, stuck.Holders, stuck.Accepted = true, true, []string{"node1"}, nil
	accepted.Stays, accepted.Accepted = true, &model.Acceptance{Slot: k.Slot, Key: k.Key.Fingerprint, Nodes: []string{"node1"}, Time: v.Now,
		By: "account/" + text, Reason: text}
	var list []base.Page
	for _, d := range []coverage.KeyDetails{plain, full, stuck, accepted} {
		view := keypages.NewKeyView(waitingFor(v, d), d)
		view.Unmet = model.Unmet{Client: text, Attributes: []string{model.NotExtractable, text}, Sealable: true, Promised: true}
		list = append(list, base.Page{Name: "key", Title: "Key", Form: failed("accept", text), Nav: "/keys", Data: view})
	}

	for _, r := range []issuing.Remedies{
		{WithoutSlot: []string{"node3"}, ImportOn: "node2", NewLabel: text},
		{NoImport: text, Certified: true, Root: true, Successor: &issuing.Successor{Label: text, Fingerprint: k.Key.Fingerprint}},
	} {
		view := keypages.NewKeyView(v, stuck)
		view.Remedies = &r
		view.Holder = "node1"
		list = append(list, base.Page{Name: "key", Title: "Key", Form: failed("accept", text), Nav: "/keys", Data: view})
	}
	return list
}

// TestCoverageFilter: what each word shows, on any node and on one.
func TestCoverageFilter(t *testing.T) {
	v := pagetest.PlainSituation(3, 1, 8)
	v.Coverage[6].Nodes["node1"], v.Coverage[6].Holders = coverage.Removed, []string{"node2", "node3"}
	v.Coverage[7].Nodes["node1"], v.Coverage[7].Holders = coverage.LeftOut, []string{"node2", "node3"}
	for i, p := range []coverage.Presence{coverage.Missing, coverage.Differs, coverage.NotExtractable, coverage.SlotDown, coverage.Unknown} {
		v.Coverage[i].Nodes["node2"], v.Coverage[i].Holders = p, []string{"node1", "node3"}
	}
	v.Coverage[0].Nodes["node3"], v.Coverage[0].Holders, v.Coverage[0].Alone = coverage.Missing, []string{"node1"}, true
	for _, c := range []struct{ show, node, want string }{
		{"", "", "12345678"}, {"", "node2", "678"}, {"", "node3", "2345678"}, {"gaps", "", "123457"}, {"gaps", "node3", "1"}, {"gaps", "node1", "7"},
		{"removed", "", "7"}, {"removed", "node2", ""}, {"left-out", "node1", "8"},
		{"alone", "", "1"}, {"alone", "node1", "1"}, {"alone", "node2", ""}, {"missing", "", "1"}, {"missing", "node1", ""}, {"differs", "", "2"},
		{"differs", "node2", "2"},
		{"not-extractable", "", "3"}, {"slot-down", "node2", "4"}, {"unknown", "", "5"}, {"present", "node2", "678"}, {"present", "", "12345678"}, {"", "node9", ""},
	} {
		var got strings.Builder
		for _, k := range (situation.KeyFilter{Show: c.show, Node: c.node}).Of(v.Coverage) {
			got.WriteString(strings.TrimLeft(k.Key.Label, "key-0"))
		}
		if got.String() != c.want {
			t.Errorf("%q on %q: keys %s, want %s", c.show, c.node, got.String(), c.want)
		}
	}
}

// TestCoverageSizes: pages stay usable with very many keys and with very many nodes.
func TestCoverageSizes(t *testing.T) {
	files, err := base.NewStatic()
	if err != nil {
		t.Fatal(err)
	}
	views, err := newViews(files)
	if err != nil {
		t.Fatal(err)
	}
	for name, v := range map[string]*situation.Situation{"5,000 keys": pagetest.Degraded(pagetest.PlainSituation(keypages.MostColumns, 20, 5000)),
		"100 nodes": pagetest.Degraded(pagetest.PlainSituation(100, 3, 200))} {
		for i := range v.Coverage { // the worst there can be
			for n := range v.Coverage[i].Nodes {
				v.Coverage[i].Nodes[n], v.Coverage[i].Reasons[n], v.Coverage[i].Lacking[n] = coverage.Missing, strings.Repeat("why ", 30), v.Now
			}
		}
		p := matrixOf(v)
		p.AddClusterData(v, p, p.Nav)
		html, err := draw(views, p)
		if err != nil {
			t.Fatal(err)
		}
		if len(html) > 320_000 {
			t.Errorf("%s: a page of %d bytes", name, len(html))
		}
	}
}

// TestCoverageFiles: page, CSV and JSON show the same keys.
func TestCoverageFiles(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.slot(t, "ca", model.Manual)
	token := a.application(t, "ca")
	generate(t, token, ecKey("=one"), ecKey("two"))
	a.sees(t, 2)
	b := a.loggedIn(t)
	for query, want := range map[string]int{"": 2, "?text=two": 1, "?show=present&node=node1": 2, "?show=gaps": 0, "?show=alone": 0, "?slot=nowhere": 0,
		"?node=" + url.QueryEscape(pagetest.Evil): 0} {
		rows, err := csv.NewReader(strings.NewReader(b.get("/coverage.csv" + query).body)).ReadAll()
		if err != nil || len(rows) != want+1 || rows[0][0] != "\ufeffslot" || len(rows[0]) != 10 {
			t.Errorf("%s: CSV %q, %v", query, rows, err)
		}
		if want == 2 && rows[1][1] != "'=one" {
			t.Errorf("a label that is a formula: %q", rows[1])
		}
		var list []coverage.KeyCoverage
		r := b.get("/coverage.json" + query)
		if err := json.NewDecoder(bytes.NewReader([]byte(r.body))).Decode(&list); err != nil || list == nil || len(list) != want ||
			!strings.HasPrefix(r.header.Get("Content-Disposition"), "attachment") {
			t.Errorf("%s: JSON %s, %v", query, r.body, err)
		}
		byNode := paths.KeysByNode + strings.Replace(query, "?", "&", 1)
		if page := b.get(byNode); strings.Count(page.body, `<th scope="row">`) != want || page.status != http.StatusOK {
			t.Errorf("%s: the page shows %d keys", query, strings.Count(page.body, `<th scope="row">`))
		}
	}
	for _, page := range []string{paths.Keys, "/coverage.csv", "/coverage.json"} {
		b.get(page+"?show=everything").wants(t, http.StatusBadRequest)
	}
	s := newSocket(t, a.web)
	var list []coverage.KeyCoverage
	s.ask(get, "/coverage?slot=ca&text=two", nil, http.StatusOK, &list)
	if len(list) != 1 || list[0].Key.Label != "two" {
		t.Errorf("by the API: %+v", list)
	}
	s.refused(s.send(get, "/coverage?slot=nowhere", "", nil), http.StatusNotFound, "not_found")
	s.refused(s.send(get, "/keys?view=nodes&node=node9", "", nil), http.StatusNotFound, "not_found")
	s.refused(s.send(get, "/coverage?show=x", "", nil), http.StatusBadRequest, "invalid")
	keyDetails(t, a, b, s, token)
}

// certify puts a self-signed certificate beside a key, as an application does.
func certify(t *testing.T, token *hsm.Token, label string) []byte {
	t.Helper()
	o, err := token.Objects(t.Context(), 0, true)
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(o.Keys, func(k hsm.Key) bool { return k.Label == label })
	if i < 0 {
		t.Fatalf("no key %q", label)
	}
	signer, err := token.Signer(o.Keys[i])
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(0xbeef), Subject: pkix.Name{CommonName: "Test CA 1"}, NotBefore: time.Now().Add(-2 * time.Hour),
		NotAfter: time.Now().Add(-time.Hour)}
	der, err := x509.CreateCertificate(nil, template, template, signer.Public(), signer)
	if err != nil {
		t.Fatal(err)
	}
	if err := token.StoreCertificates(t.Context(), []hsm.Certificate{{ID: o.Keys[i].ID, Label: label, DER: der}}); err != nil {
		t.Fatal(err)
	}
	return der
}

// keyDetails: the page and the API tell of a key what the matrix has no room for.
func keyDetails(t *testing.T, a *appliance, b *browser, s *socket, token *hsm.Token) {
	der := certify(t, token, "two")
	eventually(t, "the certificate is reported", func() bool { return a.Keys.Coverage()[1].Certs == 1 })
	var d coverage.KeyDetails
	for _, name := range []string{"two", fmt.Sprintf("%X", "two"), a.Keys.Coverage()[1].Key.Fingerprint, a.Keys.Coverage()[1].Key.Fingerprint[:8]} {
		s.ask(get, "/slots/ca/key/"+name, nil, http.StatusOK, &d)
		if d.Key.Label != "two" || len(d.Copies) != 1 || len(d.Beside) != 1 || d.Beside[0].Subject != "CN=Test CA 1" || d.Beside[0].Serial != "beef" ||
			d.Beside[0].Foreign || d.Beside[0].SHA256 != fmt.Sprintf("%x", sha256.Sum256(der)) {
			t.Fatalf("%s: %+v", name, d)
		}
	}
	b.get(paths.Key("ca", d.Key.Fingerprint)).wants(t, http.StatusOK, "CN=Test CA", "beef", "expired", words.Grouped(d.Beside[0].SHA256))
	s.refused(s.send(get, "/slots/ca/key/three", "", nil), http.StatusNotFound, "not_found")
	s.refused(s.send(get, "/slots/nowhere/key/two", "", nil), http.StatusNotFound, "not_found")
	b.get(paths.Key("nowhere", d.Key.Fingerprint)).wants(t, http.StatusNotFound)
}

// TestAloneProblems: keys that would be lost are counted, with a way to them, also when a node is silent.
func TestAloneProblems(t *testing.T) {
	v := pagetest.PlainSituation(3, 1, 6)
	for i := range 5 {
		v.Coverage[i].Holders, v.Coverage[i].Alone = []string{"node1"}, true
	}
	list := v.Problems()
	if len(list) != 1 || list[0].Severity != situation.Warn || list[0].Text != "5 keys exist only on node1." ||
		!strings.HasPrefix(list[0].Remedy, "key-001, key-002, key-003 and 2 more.") || list[0].Path != "/keys?view=nodes&node=node1&show=alone" {
		t.Errorf("%+v", list)
	}
	v.Coverage[4].Holders = []string{"node2"}
	if list = v.Problems(); len(list) != 1 || list[0].Text != "5 keys exist on one node only: 4 on node1 and 1 on node2." ||
		list[0].Path != "/keys?view=nodes&show=alone" {
		t.Errorf("%+v", list)
	}
}
