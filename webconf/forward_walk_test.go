package webconf

import (
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/node/members/forward"
	"github.com/keyferry/keyferry/node/status/paths"
	"golang.org/x/net/html"
)

// deadLink matches a link that has lost its address.
var deadLink = regexp.MustCompile(`<a( class="[^"]*")?( download="[^"]*")?>`)

// checkThroughNode opens the pages and files of a walk through node a again, in a browser that is logged in on another node.
func checkThroughNode(t *testing.T, a *appliance, direct, elsewhere *browser, links []offer) {
	t.Helper()
	var pages, files int
	for _, o := range links {
		if !a.web.console.RouteOf(get, o.to.EscapedPath()).Forwards() {
			continue
		}

		want := direct.get(o.to.RequestURI())
		got := elsewhere.get(paths.On(a.Name(), o.to.RequestURI()))
		switch {
		case got.status != want.status:
			t.Errorf("%s answers %d, and through another node %d", o.to, want.status, got.status)
		case got.status != http.StatusOK:
		case strings.HasPrefix(want.header.Get("Content-Type"), "text/html"):
			pages++
			if link := deadLink.FindString(mainPart.FindString(got.body)); link != "" {
				t.Errorf("through another node, %s has the link %s", o.to, link)
			}
			for _, fault := range enterFaults(t, got.body) {
				t.Errorf("through another node, %s: %s", o.to, fault)
			}
		default:
			files++
			constant := direct.get(o.to.RequestURI()).body == want.body // a request is signed anew each time
			if !strings.HasPrefix(got.header.Get("Content-Disposition"), "attachment") || got.body == "" || (constant && got.body != want.body) {
				t.Errorf("through another node, %s is another file: %.200q", o.to, got.body)
			}
		}
	}

	if pages < 20 || files == 0 {
		t.Errorf("only %d pages and %d files were opened through another node", pages, files)
	}
}

// usable lists the links, buttons and fields of some HTML. Pictures are left out, and links that leave the console.
func usable(t *testing.T, markup string) (list []string) {
	t.Helper()
	doc, err := html.Parse(strings.NewReader(markup))
	if err != nil {
		t.Fatal(err)
	}

	for n := range doc.Descendants() {
		a := attributes(n)
		switch {
		case n.Type != html.ElementNode || n.Namespace != "" || strings.HasPrefix(a.Get("href"), "http"):
		case n.Data == "a" && strings.HasPrefix(a.Get("href"), "data:"):
			list = append(list, "file "+a.Get("download")+" "+a.Get("href"))
		case n.Data == "a" && a.Has("href"):
			list = append(list, "link "+strings.Join(a["download"], ""))
		case slices.Contains([]string{"form", "button", "input", "select", "option", "textarea"}, n.Data):
			list = append(list, strings.Join([]string{n.Data, a.Get("type"), a.Get("name"), a.Get("value"), a.Get("enctype")}, " "))
		}
	}

	return list
}

// TestEveryPageThroughANode covers the pages that answer a form, such as that of an exported key, which no walk reaches.
func TestEveryPageThroughANode(t *testing.T) {
	t.Parallel()
	views := parsedViews(t)
	confine := forward.Confinement{Prefix: "/on/node2", Base: &url.URL{Path: "/"}, There: func(string) bool { return true }}
	contained := 0
	for _, p := range everyPage("degraded", "one") {
		if p.Name == "guide" || p.Name == "guidesearch" { // each node shows its own guides
			continue
		}

		f, err := views.RenderBlocks(p.Page)
		if err != nil {
			t.Fatal(err)
		}

		drawn := string(f.Lead + f.Actions + f.Content)
		want := usable(t, drawn)
		if got := usable(t, string(confine.HTML(drawn))); !slices.Equal(got, want) {
			t.Errorf("%s, %s: through another node, it has\n%.80q\ninstead of\n%.80q", p.Name, p.state, got, want)
		}
		contained += strings.Count(drawn, `href="data:`)
	}

	if contained == 0 {
		t.Error("no page has a link that contains a file")
	}
}
