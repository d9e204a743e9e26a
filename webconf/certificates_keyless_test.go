package webconf

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/status/register"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/certpages"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
)

// keylessPage is the list of certificates where node1 has n certificates without a key in Slot01.
func keylessPage(v *situation.Situation, text string, n int) base.Page {
	inv := model.Inventory{Reported: v.Now, Keyless: model.Objects{Held: map[string]model.Datum{}}}
	for i := range n {
		digest := fmt.Sprintf("%064x", i)
		inv.Keyless.Held[digest] = model.Datum{Label: text, Subject: "CN=" + text, Digest: digest}
	}
	state := *v.State
	with := *v
	state.Keys, with.State = maps.Clone(state.Keys), &state
	state.Keys["Slot01"] = map[string]model.Inventory{"node1": inv, "node2": {Reported: v.Now}}
	return certpages.NewCertificatesPage(&with, certpages.CertificatesRequest{Filter: register.Filter{Show: "keyless"}})
}

// TestKeylessPage: the list of certificates lists certificates without a key, also where there is no key at all.
func TestKeylessPage(t *testing.T) {
	files, err := base.NewStatic()
	if err != nil {
		t.Fatal(err)
	}

	views, err := newViews(files)
	if err != nil {
		t.Fatal(err)
	}

	v := pagetest.PlainSituation(2, 1, 0)
	p := keylessPage(v, "partner", base.CoverageRows+2)
	p.Permits = func(model.Permission, string) bool { return true }
	p.AddClusterData(v, p, p.Nav)
	html, err := draw(views, p)
	if err != nil {
		t.Fatal(err)
	}

	for _, want := range []string{"CN=partner", "is not set to copy certificates without a key", "add the certificate on node2", "1 to 100 of 102"} {
		if !strings.Contains(string(html), want) {
			t.Errorf("the page does not say %q", want)
		}
	}
}
