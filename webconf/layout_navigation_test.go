package webconf

import (
	"slices"
	"testing"

	"github.com/keyferry/keyferry/webconf/internal/base"
)

// TestTabs: a tab is shown to exactly the people who may open it, and every page is below one.
func TestTabs(t *testing.T) {
	t.Parallel()
	tabs := slices.Clone(base.HeaderTabs)
	routes := consoleRoutes()
	for _, s := range base.Menu {
		tabs = append(tabs, s.Tabs...)
	}

	for _, tab := range tabs {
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
