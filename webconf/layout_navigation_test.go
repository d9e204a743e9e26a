package webconf

import (
	"slices"
	"testing"
)

// TestTabs: a tab is shown to exactly the people who may open it, and every page is below one.
func TestTabs(t *testing.T) {
	t.Parallel()
	tabs, routes := slices.Clone(headerTabs), consoleRoutes()
	for _, s := range menu {
		tabs = append(tabs, s.Tabs...)
	}
	for _, tab := range tabs {
		if !slices.ContainsFunc(routes, func(r route) bool { return r.method == get && r.path == tab.Path && r.permission == tab.needs }) {
			t.Errorf("tab %s: no route %s with the permission %q", tab.Text, tab.Path, tab.needs)
		}
	}
	for _, p := range everyPage("one") {
		if _, tab := locate(p.Nav); tab.Path == "" && !slices.Contains([]string{"", "/removed", "/guides"}, p.Nav) {
			t.Errorf("page %s is below %s, which is no tab", p.Name, p.Nav)
		}
	}
}
