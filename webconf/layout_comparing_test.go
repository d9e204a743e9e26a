package webconf

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/alertpages"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// duringComparison returns what a page of a large cluster gets while a comparison hangs. That then ends.
func duringComparison(a *appliance, source *situation.Source) *situation.Situation {
	var calls atomic.Int32
	release := make(chan struct{})
	look := func() *situation.Situation {
		if calls.Add(1) == 1 {
			<-release
		}
		return a.web.console.Situations.CurrentHere(a.Member)
	}
	v := source.GlanceAt(look)
	close(release)
	for source.GlanceAt(look).Comparing {
	}
	return v
}

// Pages say that a comparison is missing or old, and are not green then. Files and confirmations have a current one.
func TestPagesWhileComparing(t *testing.T) {
	t.Parallel()
	a := newCluster(t, 1)[0]
	a.administrator(t)
	a.slot(t, "demo", model.Manual)
	generate(t, a.application(t, "demo"), ecKey("first"))
	a.sees(t, 1)
	source := new(situation.Source)
	missing := duringComparison(a, source)
	old := duringComparison(a, source)
	generate(t, a.application(t, "demo"), ecKey("second"))
	a.sees(t, 2)

	var now *situation.Situation
	console := &directConsole{a, a.web.console.Router(consoleRoutes(), func(c *base.Call) error { c.Situation = now; return c.FromBrowser() }, base.ErrorPage),
		sessionCookies(t, a)}
	const placeholder, banner = "<h2>Keys are being compared</h2>", `id="compared"`
	key := paths.Key("demo", old.Coverage[0].Key.Fingerprint)
	for _, path := range []string{"/", "/alerts", "/keys", "/keys?view=nodes", "/certificates", "/search?q=first", "/slots", "/slots/demo",
		"/slots/demo/sync", "/sync",
		"/backups", "/cluster", paths.Node("node1"), "/approvals", key} {
		now = missing
		if html := console.get(t, path); !strings.Contains(html, placeholder) || !strings.Contains(html, "data-poll") || strings.Contains(html, `class="ok"`) {
			t.Errorf("%s without a result:\n%s", path, html)
		}
		now = old
		if html := console.get(t, path); strings.Contains(html, placeholder) || !regexp.MustCompile(banner+`.*<time `).MatchString(html) {
			t.Errorf("%s with an old result:\n%s", path, html)
		}
	}

	if green := regexp.MustCompile(`class="(verdict |toned )?ok"`); green.MatchString(strings.Split(console.get(t, "/"), `class="card recent"`)[0]) {
		t.Errorf("the overview is green:\n%s", console.get(t, "/"))
	}

	for _, now = range []*situation.Situation{missing, old} {
		for _, path := range []string{paths.Activation, "/audit", "/hsm", "/account", "/slots/demo/deactivate", key + "/destroy"} {
			if html := console.get(t, path); strings.Contains(html, placeholder) || strings.Contains(html, banner) {
				t.Errorf("%s needs no comparison:\n%s", path, html)
			}
		}

		for _, path := range []string{"/coverage.csv", "/coverage.json"} {
			if file := console.get(t, path); !strings.Contains(file, "second") {
				t.Errorf("%s is not current: %s", path, file)
			}
		}

		p := base.Page{
			Name:  "alerts",
			Title: "Alerts",
			Data:  alertpages.NewAlertsView(now, nil),
			Frame: base.Frame{Menu: base.Menu, HeaderCounts: base.HeaderCountsOf(now, nil, model.Actor{})},
		}
		d, err := a.web.console.Views.RenderPage(p)
		if html := string(d.HTML); err != nil || strings.Contains(html, "<h2>No alerts</h2>") || !strings.Contains(html, "not known yet") {
			t.Errorf("without alerts: %v\n%s", err, html)
		}
	}

	forwarded := base.WhileComparing(base.Page{Name: "alerts", Data: alertpages.NewAlertsView(old, nil), Frame: base.Frame{Via: "node2"}}, old)
	if p, err := a.web.console.Views.RenderBlocks(forwarded); err != nil || !strings.Contains(string(p.Content), banner) {
		t.Errorf("for another node: %v\n%s", err, p.Content)
	}

	now = nil
	if html := console.get(t, "/keys"); !strings.Contains(html, "second") || strings.Contains(html, banner) {
		t.Errorf("a small cluster is not current:\n%s", html)
	}
}

// A directConsole calls a router with a session.
type directConsole struct {
	a       *appliance
	handler http.Handler
	cookies []*http.Cookie
}

func sessionCookies(t testing.TB, a *appliance) []*http.Cookie {
	site, err := url.Parse(a.site.URL)
	if err != nil {
		t.Fatal(err)
	}
	return a.loggedIn(t).client.Jar.Cookies(site)
}

func (d *directConsole) get(t testing.TB, path string) string {
	t.Helper()
	w := httptest.NewRecorder()
	r := httptest.NewRequest(http.MethodGet, d.a.site.URL+path, nil)
	for _, c := range d.cookies {
		r.AddCookie(c)
	}
	d.handler.ServeHTTP(w, r)
	if w.Code != http.StatusOK {
		t.Errorf("%s answers with %d", path, w.Code)
	}
	return w.Body.String()
}
