package webconf

import (
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/assets"
	"github.com/keyferry/keyferry/node/status/query"
	"github.com/keyferry/keyferry/webconf/guides"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/daemonpages"
	"github.com/keyferry/keyferry/webconf/internal/slotpages"
)

// guidePages are the index, searches and one guide. TestGuidesInTheFrame draws all guides once.
func guidePages() []base.Page {
	g, err := guides.Read("backups")
	if err != nil {
		panic(err)
	}

	pages := []base.Page{daemonpages.IndexOfGuides(), daemonpages.PageOfGuide(g)}
	for _, text := range []string{"restore xyzzy", "xyzzy", strings.Repeat("x", 2000)} {
		pages = append(pages, daemonpages.SearchOfGuides(query.Parse(text)))
	}
	return pages
}

// TestGuidesInTheFrame finds, among other things, a heading whose anchor is an ID of the layout.
func TestGuidesInTheFrame(t *testing.T) {
	t.Parallel()
	files, err := base.NewStatic()
	if err != nil {
		t.Fatal(err)
	}

	views, err := newViews(files)
	if err != nil {
		t.Fatal(err)
	}

	pages := everyPage("empty")
	p := pages[slices.IndexFunc(pages, func(p drawnPage) bool { return p.Name == "guide" })].Page
	for _, hit := range guides.Listed() {
		if p.Data, err = guides.Read(hit.Name()); err != nil {
			t.Fatal(err)
		}
		html, err := draw(views, p)
		if err != nil {
			t.Fatal(err)
		}
		for _, complaint := range inspect(frameScript.ReplaceAllString(string(html), "")) {
			t.Errorf("%s: %s", hit.Path, complaint)
		}
	}
}

var frameScript = regexp.MustCompile(`<script src="/static/[^"]+" defer></script>`)

// TestLinksToGuides reads the sources, because no fixture reaches every branch that links to a guide.
func TestLinksToGuides(t *testing.T) {
	t.Parallel()
	for _, tab := range base.AllTabs() {
		if err := checkGuide(tab.Guide); err != nil && tab.Guide != "" {
			t.Errorf("tab %s: %v", tab.Text, err)
		}
	}

	for name, guide := range base.GuideOfTemplate {
		if _, err := fs.Stat(assets.Templates(), name+".html"); err != nil || checkGuide(guide) != nil {
			t.Errorf("page %s: %v, %v", name, err, checkGuide(guide))
		}
	}

	for name, action := range slotpages.SlotActions {
		if err := checkGuide(action.Guide); err != nil {
			t.Errorf("action %s: %v", name, err)
		}
	}

	for _, p := range everyPage("one") {
		if _, tab := base.LocateTab(p.Nav); tab.Path != "" && p.GuidePath() == "" {
			t.Errorf("page %s has no guide", p.Name)
		}
	}

	link := regexp.MustCompile(`(?:"/guides/|\bGuide(?::| =) +")([\w/-]+(?:#[\w-]+)?)"`)
	sources := map[fs.FS]string{
		assets.Templates():                   "*.html",
		os.DirFS("."):                        "*.go",
		os.DirFS("internal"):                 "*/*.go",
		os.DirFS("../node/status/paths"):     "*.go",
		os.DirFS("../node/status/situation"): "*.go",
	}

	for dir, pattern := range sources {
		names, err := fs.Glob(dir, pattern)
		if err != nil || len(names) == 0 {
			t.Fatalf("%s: no files: %v", pattern, err)
		}

		for _, name := range slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
			source, err := fs.ReadFile(dir, name)
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range link.FindAllSubmatch(source, -1) {
				if err := checkGuide(string(m[1])); err != nil {
					t.Errorf("%s: %v", name, err)
				}
			}
		}
	}
}

// checkGuide returns an error unless a target such as "backups#5-run-a-drill" exists.
func checkGuide(target string) error {
	name, anchor, _ := strings.Cut(target, "#")
	g, err := guides.Read(name)
	if err != nil {
		return fmt.Errorf("guide %s: %w", name, err)
	}
	var anchors []string
	for _, h := range g.Headings {
		anchors = append(anchors, h.Anchor)
	}
	if anchor != "" && !slices.Contains(anchors, anchor) {
		return fmt.Errorf("guide %s has no #%s, but #%s", name, anchor, strings.Join(anchors, ", #"))
	}
	return nil
}

// readGuides reads the guides without a login.
func readGuides(t *testing.T, a *appliance) {
	b := a.browser(t)
	b.follow(b.get("/guides/")).wants(t, http.StatusOK, "Back up a cluster")
	page := b.get("/guides/backups")
	page.wants(t, http.StatusOK, "Back up a cluster", "keyferry backup drill")
	if cookie := page.header.Get("Set-Cookie"); cookie != "" || strings.Contains(page.body, "TopSecretSlot") {
		t.Errorf("a stranger gets a session (%q), or learns of a slot", cookie)
	}

	b.get("/guides/api/keys").wants(t, http.StatusOK, "API: Keys")
	if picture := b.get("/guides/images/overview.png"); picture.header.Get("Content-Type") != "image/png" || !strings.HasPrefix(picture.body, "\x89PNG") {
		t.Errorf("the picture: %d, %v", picture.status, picture.header)
	}

	for _, path := range []string{"/guides/nothing", "/guides/images", "/guides/..%2fREADME"} {
		b.get(path).wants(t, http.StatusNotFound)
	}

	searchGuides(t, b)
}

func searchGuides(t *testing.T, b *browser) {
	search := func(text string) string { return "/guides?q=" + url.QueryEscape(text) }
	page := b.get(search(`How do I back up a cluster? "><xyzzy>`))
	page.wants(t, http.StatusOK, "Not in the guides: xyzzy")
	page.has(t, `href="/guides/backups`, "<b>cluster</b>")
	if strings.Contains(page.body, "<xyzzy>") {
		t.Errorf("the query becomes markup: %s", page.body)
	}

	b.get(search("xyzzy")).wants(t, http.StatusOK, "Nothing found")
	b.get(search(strings.Repeat("x", 1001))).wants(t, http.StatusBadRequest, "1001 characters")
	if to := b.get(search("pkcs11:object=a?pin-value=secret")).location(); to != search("pkcs11:object=a") {
		t.Errorf("a URI with a PIN leads to %q", to)
	}
}

func TestGuidesOfANewNode(t *testing.T) {
	t.Parallel()
	a, _ := newAppliance(t, "node1")
	readGuides(t, a)
}
