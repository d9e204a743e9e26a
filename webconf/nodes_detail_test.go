package webconf

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/hsms"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/nodepages"
	"github.com/keyferry/keyferry/webconf/internal/pagetest"
)

func nodePageOf(v *situation.Situation, name string, r hsms.Report, current bool) base.Page {
	return base.Page{Name: "node", Title: "Node " + name, Nav: "/cluster", Data: nodepages.NewNodeView(v, name, r, current)}
}

// nodePages are the pages of up to three nodes, with and without a report.
func nodePages(v *situation.Situation, text string) (list []base.Page) {
	r := hsms.Report{
		Time: v.Now,
		HSMs: []hsms.HSM{
			{Module: "softhsm", Library: text, Version: text, Manufacturer: text, Model: text, Firmware: text, Up: true},
			{Module: "luna", Problem: text},
			{Module: "off", Disabled: true},
		},
	}
	for _, name := range v.Names()[:min(3, len(v.State.Nodes))] {
		list = append(list, nodePageOf(v, name, r, true), nodePageOf(v, name, hsms.Report{}, false))
	}
	return list
}

// TestNodePage: old data is never shown as current.
func TestNodePage(t *testing.T) {
	t.Parallel()
	files, err := base.NewStatic()
	if err != nil {
		t.Fatal(err)
	}

	views, err := newViews(files)
	if err != nil {
		t.Fatal(err)
	}

	full := hsms.HSM{Module: "luna", Library: "/usr/lib/luna.so", Version: "7.4", Up: true}
	for name, c := range map[string]struct {
		change      func(*acts.Seen)
		module      hsms.HSM
		current     bool
		want, never []string
	}{
		"online": {func(*acts.Seen) {}, full, true, []string{
			"3 days, since", "Running", "/usr/lib/luna.so", "7.4", "Restarted", `action="/on/node2/applications/ejbca/restart"`, `href="/on/node2/hsm"`,
		}, []string{"Not known", "elsewhere"}},
		"offline": {func(s *acts.Seen) { s.Answers = false }, full, false, []string{"current state of node2 is not known", "(last reported)", "/usr/lib/luna.so"},
			[]string{"3 days", "Running", "Restarted", "/on/node2/applications", "/on/node2/hsm"}},
		"older": {func(s *acts.Seen) { s.Health.Uptime = 0 }, hsms.HSM{Module: "luna", Up: true}, true,
			[]string{"this version does not report it", "not reported", "Running"}, []string{", since"}},
		"no current report":  {func(*acts.Seen) {}, full, false, []string{"Not known"}, []string{"Running"}},
		"down after reports": {func(s *acts.Seen) { s.Health.Modules = []string{"luna"} }, full, true, []string{"Not running"}, []string{"Running"}},
	} {
		v := pagetest.PlainSituation(2, 1, 1)
		restart := model.Restart{Kind: model.RestartCommand, Target: "restart"}
		v.State.Apps["ejbca"] = model.App{Name: "ejbca", Restart: restart, Runs: map[string]model.Run{"node2": {Time: v.Now, OK: true}}}
		v.State.Apps["elsewhere"] = model.App{Name: "elsewhere", Restart: restart, Nodes: []string{"node1"},
			Runs: map[string]model.Run{"node2": {Time: v.Now, OK: true}}}
		v.IdentityEnds = map[string]time.Time{"node2": v.Now.AddDate(1, 0, 0)}
		seen := v.Seen["node2"]
		seen.Health.Uptime = 72 * time.Hour
		c.change(&seen)
		v.Seen["node2"] = seen
		p := nodePageOf(v, "node2", hsms.Report{Time: v.Now, HSMs: []hsms.HSM{c.module}}, c.current)
		p.Permits = func(model.Permission, string) bool { return true }
		html, err := draw(views, p)
		if err != nil {
			t.Fatal(err)
		}

		for _, text := range c.want {
			if !strings.Contains(string(html), text) {
				t.Errorf("%s: the page lacks %q", name, text)
			}
		}

		for _, text := range c.never {
			if strings.Contains(string(html), text) {
				t.Errorf("%s: the page says %q", name, text)
			}
		}
	}
}

// pagesOfNodes looks at two real nodes from the console of the first.
func pagesOfNodes(t *testing.T, b *browser, a, other *appliance) {
	t.Helper()
	for _, n := range []*appliance{a, other} {
		b.get("/cluster/nodes/"+n.Name()).wants(t, http.StatusOK, "1.0-test", ", since", "Running", n.soft.Path)
	}
	b.get("/cluster/nodes/node9").wants(t, http.StatusNotFound)
}
