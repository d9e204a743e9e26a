package webconf

import (
	"cmp"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/clients/signing"
	"github.com/keyferry/keyferry/node/keys/issuing"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"golang.org/x/net/html"
)

// An offer is a link or a form of a page.
type offer struct {
	method string
	to     *url.URL
	from   string
	slot   string // that a hidden field names
	marker bool   // a node in the header
}

// offersOf returns the links and forms of a page that lead to the console.
func offersOf(t *testing.T, at *url.URL, body string) (list []offer) {
	t.Helper()
	doc, err := html.Parse(strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}

	attr := func(n *html.Node, key string) string { return attributes(n).Get(key) }
	add := func(method, ref, slot string, marker bool) {
		if to, err := at.Parse(ref); err != nil {
			t.Errorf("%s has the address %q", at, ref)
		} else if ref != "" && ref[0] != '#' && to.Scheme == "" {
			list = append(list, offer{method, to, at.String(), slot, marker})
		}
	}

	for n := range doc.Descendants() {
		switch {
		case n.Data == "a":
			add(get, attr(n, "href"), "", slices.ContainsFunc(slices.Collect(n.Ancestors()), func(up *html.Node) bool { return attr(up, "id") == "node-marks" }))
		case n.Data == "form" && attr(n, "method") == "post":
			slot := ""
			for field := range n.Descendants() {
				if attr(field, "type") == "hidden" && attr(field, "name") == "slot" {
					slot = attr(field, "value")
				}
				if field.Type == html.ElementNode && field.Data == "button" { // without one, a form only groups a table
					add(post, cmp.Or(attr(field, "formaction"), attr(n, "action")), slot, false)
				}
			}
		}
	}

	return list
}

var (
	throughNode = regexp.MustCompile(`^/on/[^/]+`)
	crawledName = regexp.MustCompile(`\b(mine|theirs|node\d|otto)\b`)
)

// kind is the same for offers that differ only in what does not decide about permissions, such as the number of an audit entry.
func (o offer) kind(s *Server) string {
	path := o.to.EscapedPath()
	r := s.console.RouteOf(o.method, throughNode.ReplaceAllString(path, ""))
	if r.Path == "" || strings.HasPrefix(path, "/guides/") {
		return o.method + path
	}
	return strings.Join(slices.Concat([]string{r.Key(), o.slot, strconv.FormatBool(o.marker)},
		crawledName.FindAllString(o.to.RequestURI(), -1), slices.Sorted(maps.Keys(o.to.Query()))), " ")
}

// crawl follows one link of each kind. It returns one form of each kind, and the links that have led to a page or a file.
func (b *browser) crawl(t *testing.T, who string, s *Server) (forms, links []offer) {
	t.Helper()
	seen := map[string]bool{}
	for queue := []offer{{method: get, to: &url.URL{Path: "/"}}}; len(queue) > 0; queue = queue[1:] {
		o := queue[0]
		if seen[o.kind(s)] {
			continue
		}

		seen[o.kind(s)] = true
		if o.method == post {
			forms = append(forms, o)
			continue
		}

		r := b.get(o.to.RequestURI())
		if r.status == http.StatusOK && !strings.HasPrefix(o.to.Path, "/guides") {
			links = append(links, o)
		}

		switch {
		case r.status == http.StatusSeeOther:
			to, _ := url.Parse(r.location())
			queue = append(queue, offer{get, to, o.from, "", o.marker})
		case r.status != http.StatusOK:
			t.Errorf("%s: %s links to %s, which answers %d", who, o.from, o.to, r.status)
		case strings.HasPrefix(r.header.Get("Content-Type"), "text/html") && !strings.HasPrefix(o.to.Path, "/guides"): // their links have their own test
			for _, fault := range enterFaults(t, r.body) {
				t.Errorf("%s: %s: %s", who, o.to, fault)
			}
			if word := internalWord.FindString(r.text()); word != "" {
				t.Errorf("%s: %s shows the internal words %q", who, o.to, word)
			}
			queue = append(queue, offersOf(t, o.to, r.body)...)
		}
	}

	return forms, links
}

// TestOffers walks through the console with each role. No link is dead, and no link or form leads to a refusal. Enter presses
// the main button of each form, and each form that is sent without a session is reported.
func TestOffers(t *testing.T) {
	t.Parallel()
	nodes := newCluster(t, 2)
	a := nodes[0]
	a.administrator(t)

	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	for _, label := range []string{"mine", "theirs"} {
		a.slot(t, label, model.Manual)
		must(a.Issuing.Create(t.Context(), root, label, issuing.NewKey{Label: "release", Kind: model.UseOther}))
		must(a.Signing.Add(t.Context(), root, signing.NewClient{Name: label, Slot: label, AllKeys: true}))
	}

	nodes[1].slot(t, "theirs", model.Manual)
	must(nil, nodes[1].Slots.Deactivate(t.Context(), root, "theirs"))
	must(nil, a.Apps.Put(t.Context(), root, model.App{
		Name:    "ejbca",
		Slots:   []string{"mine"},
		Restart: model.Restart{Kind: model.RestartSystemd, Target: "ejbca.service"},
	}, nil))
	people := map[string]*browser{
		"auditor":          a.colleague(t, "otto", model.RoleGrant{Role: model.Auditor}),
		"crypto user":      a.colleague(t, "uma", model.RoleGrant{Role: model.CryptoUser}),
		"crypto officer":   a.colleague(t, "carl", model.RoleGrant{Role: model.CryptoOfficer, Slots: []string{"mine"}}),
		"security officer": a.colleague(t, "sofia", model.RoleGrant{Role: model.SecurityOfficer}),
	}
	must(nil, a.Approvals.SetPolicy(t.Context(), root, "node.remove", 1, model.SecurityOfficer, nil))
	people["auditor"].get("/applications/ejbca").wants(t, http.StatusOK, "node1 cannot restart this application", "restart_units")

	forms := map[string][]offer{}
	for who, b := range people {
		var links []offer
		if forms[who], links = b.crawl(t, who, a.web); len(links) < 50 {
			t.Errorf("%s has reached only %d pages", who, len(links))
		}
	}

	for _, o := range slices.Concat(forms["crypto officer"], forms["security officer"]) {
		a.dropsForm(t, o)
	}

	a.site.Config.Handler = a.web.console.Router(stubbed(consoleRoutes()), (*base.Call).FromBrowser, base.ErrorPage)
	for who, b := range people {
		for _, o := range forms[who] {
			path := throughNode.ReplaceAllString(o.to.EscapedPath(), "")
			switch status := b.post(path).status; {
			case status != http.StatusTeapot:
				t.Errorf("%s: %s has a form for %s, which answers %d", who, o.from, o.to, status)
			case path != o.to.EscapedPath() && !a.web.console.RouteOf(post, path).Forwards():
				t.Errorf("%s: %s has a form for %s, which is not forwarded", who, o.from, o.to)
			case who == "crypto officer" && o.slot == "theirs":
				t.Errorf("%s: %s has a form for %s in another slot", who, o.from, o.to)
			}
		}
	}
}
