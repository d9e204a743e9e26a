package webconf

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/keypages"
)

// TestTabs: a tab is shown to exactly the people who may open it, and every page is below one.
func TestTabs(t *testing.T) {
	t.Parallel()
	routes := consoleRoutes()
	for _, tab := range base.AllTabs() {
		if !slices.ContainsFunc(routes, func(r base.Route) bool { return r.Method == get && r.Path == tab.Path && r.Permission == tab.Needs }) {
			t.Errorf("tab %s: no route %s with the permission %q", tab.Text, tab.Path, tab.Needs)
		}
	}

	for _, p := range everyPage("one") {
		if _, tab := base.LocateTab(p.Nav); tab.Path == "" && !slices.Contains([]string{"", "/removed", "/guides"}, p.Nav) {
			t.Errorf("page %s is below %s, which is no tab", p.Name, p.Nav)
		}
	}
}

var (
	navigationPart = regexp.MustCompile(`(?s)<nav class="(?:side|tabs|counters)".*?</nav>|id="personal" popover>.*?</div>`)
	linkTarget     = regexp.MustCompile(`<a href="([^"]+)"`)
)

// navigation returns the pages that the menu, the tabs and the header lead to.
func (b *browser) navigation(t *testing.T) []string {
	t.Helper()
	pages := []string{"/"}
	for i := 0; i < len(pages); i++ {
		page := b.get(pages[i])
		page.wants(t, http.StatusOK)
		links := strings.Join(navigationPart.FindAllString(page.body, -1), "")
		for _, link := range linkTarget.FindAllStringSubmatch(links, -1) {
			if !slices.Contains(pages, link[1]) {
				pages = append(pages, link[1])
			}
		}
	}
	return pages
}

// TestNavigation: a cluster shows few pages, and the tab of a feature once it is used.
func TestNavigation(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 2)[0]
	a.administrator(t)
	a.slot(t, "CA", model.Generated)
	b := a.loggedIn(t)

	pages := b.navigation(t)
	if len(pages) > 20 || !slices.Contains(pages, "/account") || !slices.Contains(pages, "/hsm") || slices.Contains(pages, "/identity") {
		t.Errorf("the navigation has %d pages: %v", len(pages), pages)
	}

	ways := map[string]string{"/audit": "/jobs", paths.Alerts: paths.Notifications, paths.Backups: paths.Escrow, paths.Node("node1"): "/identity",
		"/cluster/settings": "/identity", paths.Slot("CA"): paths.Slot("CA") + "/isolation"}
	for from, to := range ways {
		b.get(from).has(t, `href="`+to+`"`)
	}
	b.get(paths.Escrow).has(t, `aria-current="page">Escrow`)
	b.get("/jobs").has(t, `<li><a href="/audit">Audit log</a></li>`)
	if page := b.get(paths.Slot("CA")); strings.Contains(page.body, "<dt>Isolation") {
		t.Error("a slot that is not isolated has a row for it")
	}

	root := callers.Unreviewed(model.Actor{Kind: model.ByAccount, Name: testAccount})
	for _, change := range []commands.Command{&commands.SetTrust{Trusting: "node1", Trusted: "node2"}, &commands.SetIsolation{Slot: "CA", Isolated: true}} {
		if _, err := a.Cluster.Apply(t.Context(), change, root); err != nil {
			t.Fatal(err)
		}
	}
	if pages := b.navigation(t); !slices.Contains(pages, "/identity") {
		t.Errorf("trust is limited, and the navigation has %v", pages)
	}
	b.get(paths.Slot("CA")).has(t, "<dt>Isolation")
}

// TestActivationAmongSlots: the form is on the page of slots while a slot waits, and on request for one that is closed on purpose.
func TestActivationAmongSlots(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.slot(t, "CA", model.Manual)
	b := a.loggedIn(t)
	b.post(paths.Slot("CA")+"/deactivate").wants(t, http.StatusSeeOther)

	const form = `action="/activate"`
	b.get(paths.Activation).has(t, form)
	if page := b.get(paths.Slots); strings.Contains(page.body, form) || !strings.Contains(page.body, "data-poll") {
		t.Errorf("a slot that is closed on purpose asks for its code:\n%s", page.body)
	}

	for _, path := range []string{paths.Slots, paths.Activation, paths.Slot("CA"), paths.SlotToken("CA")} {
		if closed := closedBadge.FindAllStringSubmatch(b.get(path).body, -1); len(closed) == 0 || slices.ContainsFunc(closed, isNotGray) {
			t.Errorf("%s marks a slot that is closed on purpose as %q", path, closed)
		}
	}

	restarted := *a.web.console.Situations.Current(a.Member)
	restarted.Slots = slices.Clone(restarted.Slots)
	restarted.Slots[0].ClosedBy = ""
	router := a.web.console.Router(consoleRoutes(), func(c *base.Call) error {
		c.Situation = &restarted
		return c.FromBrowser()
	}, base.ErrorPage)
	console := &directConsole{a, router, sessionCookies(t, a)}
	for _, comparing := range []bool{false, true} {
		restarted.Comparing = comparing
		if html := console.get(t, paths.Slots); !strings.Contains(html, form) {
			t.Errorf("a slot that waits has no form:\n%s", html)
		}
	}
}

// closedBadge matches the mark of a closed token, and captures its tone.
var closedBadge = regexp.MustCompile(`<span class="badge (\w+)"><svg[^>]*><use[^>]*></svg>Closed</span>`)

func isNotGray(badge []string) bool { return badge[1] != "mute" }

// TestFoldedParts: the settings of synchronization are folded until one is used.
func TestFoldedParts(t *testing.T) {
	t.Parallel()

	var settings keypages.SlotSyncView
	for _, most := range []int{0, 5} {
		settings.Policy.Most = most
		settings.Fields = keypages.PolicyForm(settings.Policy)
		if used := settings.Policy.Most > 0; settings.Unfolded() != used {
			t.Errorf("with a limit of %d, unfolded is %t", settings.Policy.Most, !used)
		}
	}
}
