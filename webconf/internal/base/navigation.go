package base

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/status/paths"
)

// A Section is an entry of the menu. It leads to its first tab.
type Section struct {
	Text, Icon string
	Tabs       []tab
}

// A tab is the main page about one kind of object. Other pages name it in Page.Nav.
type tab struct {
	Text, Path string
	template   string           // of its own page
	Guide      string           // for it and the pages below it
	Needs      model.Permission // of its route
}

// Menu is the table of the sections and their tabs. Some tabs are shown only once they are used: see inUse.
var Menu = []Section{
	{"Overview", "status", []tab{
		{"Overview", "/", "overview", "console", model.MayView},
	}},
	{"Keys", "key", []tab{
		{"Keys", paths.Keys, "keys", "keys-and-certificates", model.MayView},
		{"Certificates", "/certificates", "certificates", "renew-a-certificate", model.MayView},
		{"Synchronization", "/sync", "sync", "synchronize-keys", model.MayView},
	}},
	{"Slots", "slots", []tab{
		{"Slots", paths.Slots, "slots", "slots-and-codes", model.MayView},
	}},
	{"Programs", "apps", []tab{
		{"Programs", ProgramsPath, "programs", "applications", model.MayView},
	}},
	{"Backups", "package", []tab{
		{"Backups", paths.Backups, "backups", "backups", model.MayView},
		{"Destinations", paths.Destinations, "destinations", DestinationGuide, model.MayView},
		{"Restore", RestoreKeysPath, "restorekeys", "restore-from-a-backup", model.MaySynchronize},
		{"Drills", paths.Drills, "drill", "backups#5-run-a-drill", model.MayView},
		{"Escrow", paths.Escrow, "escrow", "escrow", model.MayView},
	}},
	{"Cluster", "cluster", []tab{
		{"Nodes", "/cluster", "cluster", "set-up-a-cluster", model.MayView},
		{"HSMs", "/hsm", "hsm", "which-hsms", model.MayView},
		{"Trust", "/identity", "identity", "key-coverage#choose-which-node-accepts-keys-from-which", model.MayView},
		{"Settings", "/cluster/settings", "settings", "configure#change-the-settings-of-the-cluster", model.MayView},
	}},
	{"Access", "people", []tab{
		{"People", "/people", "people", "people-and-approvals", model.MayView},
		{"Policies", "/policies", "policies", "people-and-approvals", model.MayView},
		{"Smart cards", CardsPath, "cards", "smart-cards", model.MayView},
	}},
	{"Audit log", "audit", []tab{
		{"Audit log", "/audit", "audit", "audit", model.MayView},
	}},
}

// HeaderTabs are reached from the header, and are in no section.
var HeaderTabs = []tab{
	{"Alerts", paths.Alerts, "alerts", "troubleshooting", model.MayView},
	{"Approvals", "/approvals", "approvals", "people-and-approvals", model.MayView},
	{"Your account", "/account", "account", "people-and-approvals#protect-your-login", LoggedIn},
}

// A lowerPage is not in the navigation. A button on the page of a tab leads to it. Other pages name it in Page.Nav, like a tab.
type lowerPage struct {
	tab
	above string // the path of that tab
}

var lowerPages = []lowerPage{
	{tab{"Readiness", paths.Readiness, "readiness", "production", model.MayView}, "/"},
	{tab{"Jobs", "/jobs", "jobs", "console", model.MayView}, "/audit"},
	{tab{"Notifications", paths.Notifications, "notifications", "notifications", model.MayView}, paths.Alerts},
}

// AllTabs returns everything that Page.Nav can name, whether the navigation shows it or not.
func AllTabs() []tab {
	all := slices.Clone(HeaderTabs)
	for _, s := range Menu {
		all = append(all, s.Tabs...)
	}
	for _, p := range lowerPages {
		all = append(all, p.tab)
	}
	return all
}

func findLowerPage(path string) (lowerPage, bool) {
	i := slices.IndexFunc(lowerPages, func(p lowerPage) bool { return p.Path == path })
	if i < 0 {
		return lowerPage{}, false
	}
	return lowerPages[i], true
}

// LocateTab returns the tab with a path, and its section.
func LocateTab(path string) (Section, tab) {
	if lower, found := findLowerPage(path); found {
		s, _ := LocateTab(lower.above)
		return s, lower.tab
	}

	for _, s := range append(slices.Clip(Menu), Section{Tabs: HeaderTabs}) {
		if i := slices.IndexFunc(s.Tabs, func(t tab) bool { return t.Path == path }); i >= 0 {
			return s, s.Tabs[i]
		}
	}
	return Section{}, tab{}
}

// Section returns the entry of the menu that the page belongs to.
func (p Page) Section() string {
	s, _ := LocateTab(p.Nav)
	return s.Text
}

// Tabs returns the tabs of the page's section that the user may open and the cluster uses, if the page is one of them.
func (p Page) Tabs() []tab {
	s, t := LocateTab(p.Nav)
	if t.template != p.Name || len(p.Crumbs) > 0 || s.Text == "" || len(s.Tabs) < 2 || p.Permits == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.Tabs), func(other tab) bool {
		return !p.Permits(other.Needs, model.AnySlot) || (other != t && !inUse(p.state, other.Path))
	})
}

// A Crumb is a link in the breadcrumb trail.
type Crumb struct{ Text, Path string }

// Way returns the breadcrumb trail of a page below a tab: the tab, and then the page's Crumbs.
func (p Page) Way() []Crumb {
	var way []Crumb
	if lower, found := findLowerPage(p.Nav); found {
		_, above := LocateTab(lower.above)
		way = append(way, Crumb{above.Text, above.Path})
	}

	_, t := LocateTab(p.Nav)
	if t.Path != "" && (t.template != p.Name || len(p.Crumbs) > 0) {
		way = append(way, Crumb{t.Text, t.Path})
	}
	return append(way, p.Crumbs...)
}

// GuidePath returns the address of the guide that explains the page, or empty.
func (p Page) GuidePath() string {
	_, t := LocateTab(p.Nav)
	guide := cmp.Or(p.Guide, GuideOfTemplate[p.Name], t.Guide)
	if guide == "" {
		return ""
	}
	return "/guides/" + guide
}
