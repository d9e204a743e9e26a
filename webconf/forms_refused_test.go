package webconf

import (
	"cmp"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/hsms/libraries"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/node/nodetest"
	"github.com/keyferry/keyferry/node/slots"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/alertpages"
	"golang.org/x/net/html"
)

// A shownForm is a form of a page, as a browser would send it.
type shownForm struct {
	action  string
	inParts bool // it is sent as multipart/form-data
	values  url.Values
	fields  []string            // that a person can change, in the order of the page
	kinds   map[string]string   // their types
	options map[string][]string // of menus, radio buttons and checkboxes
}

func attributes(n *html.Node) url.Values {
	all := url.Values{}
	for _, a := range n.Attr {
		all.Set(a.Key, a.Val)
	}
	return all
}

func formsOf(t *testing.T, body string) (list []shownForm) {
	doc, err := html.Parse(strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}

	for n := range doc.Descendants() {
		if a := attributes(n); a.Get("method") == "post" {
			f := shownForm{action: a.Get("action"), values: url.Values{}, kinds: map[string]string{}, options: map[string][]string{}}
			f.inParts = a.Get("enctype") == "multipart/form-data"
			for control := range n.Descendants() {
				f.add(control)
			}
			list = append(list, f)
		}
	}

	return list
}

func (f *shownForm) add(n *html.Node) {
	a := attributes(n)
	name := a.Get("name")
	kind := cmp.Or(a.Get("type"), n.Data)
	switch {
	case name == "" || a.Has("disabled") || kind == "button" || kind == "submit" || kind == "file":
		return
	case kind == "select":
		for option := range n.Descendants() {
			if o := attributes(option); o.Has("value") {
				f.options[name] = append(f.options[name], o.Get("value"))
				if o.Has("selected") || !f.values.Has(name) {
					f.values.Set(name, o.Get("value"))
				}
			}
		}
	case kind == "radio" || kind == "checkbox":
		f.options[name] = append(f.options[name], a.Get("value"))
		if a.Has("checked") {
			f.values.Add(name, a.Get("value"))
		}
	case n.FirstChild != nil:
		f.values.Add(name, n.FirstChild.Data)
	default:
		f.values.Add(name, a.Get("value"))
	}

	if kind != "hidden" && !a.Has("readonly") && f.kinds[name] == "" {
		f.fields = append(f.fields, name)
		f.kinds[name] = kind
	}
}

// formTo returns the first form of a page that has fields and is sent to an address, or the zero form.
func formTo(t *testing.T, body, action string) shownForm {
	for _, f := range formsOf(t, body) {
		if f.action == action && len(f.fields) > 0 {
			return f
		}
	}
	return shownForm{}
}

func (b *browser) submit(f shownForm) reply {
	if f.inParts {
		var fields []string
		for name, values := range f.values {
			for _, value := range values {
				fields = append(fields, name, value)
			}
		}
		return b.sendForm(f.action, nil, fields...)
	}
	return b.do(post, f.action, strings.NewReader(f.values.Encode()), "Content-Type", "application/x-www-form-urlencoded")
}

// entries returns the fields that must come back. Secrets must not, nor a pasted certificate that may be a private key.
// A single field has nothing beside its error.
func (f shownForm) entries() []string {
	if len(f.fields) < 2 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(f.fields), func(name string) bool {
		return f.kinds[name] == "password" || name == "code" || (f.kinds[name] == "textarea" && (name == "certificate" || name == "text"))
	})
}

// vary gives each field another value than its default, and the first one that is typed a wrong one.
func (f shownForm) vary() (wrong string) {
	for _, name := range f.fields {
		others := slices.DeleteFunc(slices.Clone(f.options[name]), func(v string) bool { return slices.Contains(f.values[name], v) })
		switch {
		case f.options[name] == nil && wrong == "":
			wrong = name
			f.values[name] = []string{strings.Repeat("<wrong \x7f>", 40)}
		case f.kinds[name] == "number":
			f.values.Set(name, "7")
		case f.options[name] == nil:
			f.values.Set(name, "another "+name)
		case len(others) > 0:
			f.values[name] = others[len(others)-1:]
		case f.kinds[name] == "checkbox":
			f.values[name] = f.values[name][1:]
		}
	}

	if wrong == "" { // a choice that no longer exists
		wrong = f.fields[0]
		f.values[f.fields[0]] = []string{"gone"}
	}
	return wrong
}

// untriedForms lists the forms with entries that TestRefusedForms cannot have refused, by the reason.
var untriedForms = map[string][]string{
	"only a script can send it": {"/import-key", "/slots/:label/import-key"},
	"it comes before the login": {"/login", "/setup", "/start", "/found", "/join", "/join/invitation", "/restore"},
	"it follows another form or an upload": {"/people/:name/remove", "/backups/keys/:id", "/backups/drills/:id",
		"/coverage/:label/:fingerprint/certificate/sign/preview"},
	"it needs smart cards":                 {"/backups/cards", "/cards/requests/:id"},
	"it needs an HSM that is not software": {"/slots/:label/level", "/slots/:label/wrapping-key"},
	"it needs a slot in shared mode":       {"/slots/:label/custody/leave", "/cluster/replace/:node", "/activate", "/account/custodian"},
	"it needs a lost cluster or majority":  {"/cluster/recover", "/backups/checklist"},
	"it needs a cluster without keys":      {"/cluster/leave"},
	"it needs an open export":              {"/coverage/:label/:fingerprint/export"},
	"it needs a registered module":         {"/hsm/modules/:module"},
	"it needs lost keys":                   {"/coverage/vanished", "/coverage/:label/:fingerprint/confirm-loss"},
	"it is tried at its real address":      {"/crl", "/crl/revoke"},
}

// TestRefusedForms sends each form with other values than its defaults and an error. It must come back with all of them.
// Its cluster has the most pages, so it first opens each of them through another node.
func TestRefusedForms(t *testing.T) {
	t.Parallel()
	nodes := clusterWithForms(t)
	a := nodes[0]
	b := a.loggedIn(t)
	routeOf := func(f shownForm) string {
		path, _, _ := strings.Cut(throughNode.ReplaceAllString(f.action, ""), "?")
		return cmp.Or(a.web.console.RouteOf(post, path).Path, path)
	}

	untried := slices.Concat(slices.Collect(maps.Values(untriedForms))...)
	b.post("/cluster/settings/begin")
	ca := fingerprintOf(t, a, "ca")
	one, other := conflictOf(t, a, "conflict")
	pages := []string{"/new-slot?for=servers", alertpages.NewRecipientPath + "?kind=mail", // the crawl opens only one page of each kind
		paths.CRL("mine", ca), paths.CRL("mine", ca) + "/revoke", paths.Certificate("mine", ca) + "?do=certify",
		paths.Conflict("mine", one, other), "/sync?slot=mine", "/keys?view=nodes&slot=mine", paths.Readiness + "/hardware/accept"}
	offers, links := b.crawl(t, testAccount, a.web)
	checkThroughNode(t, a, b, nodes[2].loggedIn(t), links)
	for _, o := range offers {
		pages = append(pages, o.from)
	}

	tried := map[string]bool{}
	for _, page := range slices.Compact(slices.Sorted(slices.Values(pages))) {
		for _, f := range formsOf(t, b.get(page).body) {
			if len(f.entries()) > 0 && !slices.Contains(untried, routeOf(f)) {
				tried[routeOf(f)] = true
				a.unhurried()
				b.refuse(t, page, f)
			}
		}
	}

	for _, p := range everyPage("degraded") { // also those that this cluster does not show
		body, err := draw(a.web.console.Views, p.Page)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range formsOf(t, string(body)) {
			if route := routeOf(f); len(f.entries()) > 0 && !tried[route] && !slices.Contains(untried, route) {
				tried[route] = true
				t.Errorf("%s of %s.html, with %s: add it to clusterWithForms, or to untriedForms", route, p.Name, f.fields)
			}
		}
	}
}

func (b *browser) refuse(t *testing.T, page string, f shownForm) {
	wrong := f.vary()
	r := b.submit(f)
	if r.status == http.StatusSeeOther { // another node has refused it
		r = b.follow(r)
	}

	back := formTo(t, r.body, f.action)
	if r.status < http.StatusBadRequest || back.action == "" {
		_, r.body, _ = strings.Cut(r.body, "<h1")
		t.Errorf("%s: %s does not come back with a wrong %s: %d %.200s", page, f.action, wrong, r.status, r.text())
		return
	}

	for _, name := range f.entries() {
		if !slices.Equal(back.values[name], f.values[name]) && (name != wrong || f.options[name] == nil) {
			t.Errorf("%s: %s was sent with %s=%.30q, and comes back with %.30q", page, f.action, name, f.values[name], back.values[name])
		}
	}
}

// clusterWithForms returns nodes of which the first shows as many forms as possible.
func clusterWithForms(t *testing.T) []*appliance {
	nodes := newCluster(t, 3, func(c *node.Config) {
		c.Libraries = []libraries.Listed{{Name: "second", Path: c.Modules[0].Path, Ask: []string{"SOFTHSM2_CONF"}}}
	})

	a := nodes[0]
	ctx := t.Context()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	a.administrator(t)
	for _, name := range []string{"otto", "uma"} {
		a.colleague(t, name, model.RoleGrant{Role: model.CryptoUser}).post("/account/custodian", "new", testPassphrase, "again", testPassphrase)
	}

	a.firstBackup(t)
	for _, n := range nodes {
		must(nil, n.Slots.Create(ctx, root, slots.NewSlot{Label: "mine", Mode: model.Manual, Code: []byte(testCode), Sync: model.OnApproval, Uses: model.Uses()}))
	}

	for _, n := range nodes[:2] {
		generate(t, n.application(t, "mine"), ecKey("conflict"))
		n.slot(t, "theirs", model.Manual)
	}

	must(nil, nodes[1].Slots.Deactivate(ctx, root, "theirs"))
	key, err := a.Issuing.Create(ctx, root, "mine", issuing.NewKey{Label: "ca", Kind: model.UseCA})
	must(nil, err)
	must(a.Issuing.Certify(ctx, root, "mine", key.Fingerprint,
		issuing.CertifyRequest{CertificateSpec: issuing.CertificateSpec{Use: issuing.ForCA, Name: "CA"}, SelfSigned: true}))
	must(nil, a.CRLs.Change(ctx, root, "mine", key.Fingerprint, issuing.CRLChange{On: new(true)}))
	generate(t, a.application(t, "mine"), hsm.KeySpec{Type: "EC", Curve: "P-256", ID: []byte("stays"), Label: "stays", Usage: hsm.UseSign})
	must(a.Signing.Add(ctx, root, signing.NewClient{Name: "theirs", Slot: "theirs", AllKeys: true}))
	must(nil, a.Apps.Put(ctx, root, model.App{Name: "ejbca", Slots: []string{"mine"},
		Restart: model.Restart{Kind: model.RestartCommand, Target: "restart-ok"}}, nil))
	must(nil, a.CRLs.Confirm(ctx, root, "mine", key.Fingerprint))
	a.sees(t, 4)
	nodetest.Settle(t, a.Member, nodes[1].Member, nodes[2].Member)
	return nodes
}
