package base

import (
	"cmp"
	"slices"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/webconf/paths"
)

// A Section is an entry of the menu. It leads to its first tab.
type Section struct {
	Text, Icon string
	Tabs       []tab
}

// A tab is the main page about one kind of object. Other pages name it in Page.Nav.
type tab struct {
	Text, Path string
	template   string             // of its own page
	Guide      string             // for it and the pages below it
	Needs      cluster.Permission // of its route
}

// Menu is the table of the sections and their tabs.
var Menu = []Section{
	{"Overview", "status", []tab{
		{"Overview", "/", "overview", "console", cluster.MayView},
	}},
	{"Keys", "key", []tab{
		{"All keys", "/keys", "keys", "keys-and-certificates", cluster.MayView},
		{"Coverage", "/coverage", "coverage", "key-coverage", cluster.MayView},
		{"Certificates", "/certificates", "certificates", "renew-a-certificate", cluster.MayView},
		{"Synchronization", "/sync", "sync", "synchronize-keys", cluster.MayView},
		{"Destroyed", "/coverage/destroyed", "destroyed", "keys-and-certificates#destroy-a-key", cluster.MayView},
	}},
	{"Slots", "slots", []tab{
		{"Slots", "/slots", "slots", "slots-and-codes", cluster.MayView},
		{"Activation", "/activate", "activate", "after-a-power-cut", cluster.MayView},
		{"Code holders", "/custody", "custody", "m-of-n", cluster.MayView},
	}},
	{"Programs", "apps", []tab{
		{"Programs", ProgramsPath, "programs", "applications", cluster.MayView},
	}},
	{"Backups", "package", []tab{
		{"Backups", paths.Backups, "backups", "backups", cluster.MayView},
		{"Destinations", paths.Destinations, "destinations", DestinationGuide, cluster.MayView},
		{"Restore", RestoreKeysPath, "restorekeys", "restore-keys", cluster.MaySynchronize},
		{"Drills", paths.Drills, "drill", "backups#5-run-a-drill", cluster.MayView},
		{"Escrow", paths.Escrow, "escrow", "escrow", cluster.MayView},
	}},
	{"Cluster", "cluster", []tab{
		{"Nodes", "/cluster", "cluster", "set-up-a-cluster", cluster.MayView},
		{"HSMs", "/hsm", "hsm", "which-hsms", cluster.MayView},
		{"Trust", "/identity", "identity", "key-coverage#choose-which-node-accepts-keys-from-which", cluster.MayView},
		{"Restart forecast", "/restart", "restart", "after-a-power-cut", cluster.MayView},
		{"Notifications", paths.Notifications, "notifications", "notifications", cluster.MayView},
		{"Settings", "/cluster/settings", "settings", "configure#change-the-settings-of-the-cluster", cluster.MayView},
	}},
	{"Access", "people", []tab{
		{"People", "/people", "people", "people-and-approvals", cluster.MayView},
		{"Roles", "/roles", "roles", "people-and-approvals", cluster.MayView},
		{"Policies", "/policies", "policies", "people-and-approvals", cluster.MayView},
		{"Smart cards", CardsPath, "cards", "smart-cards", cluster.MayView},
	}},
	{"Audit log", "audit", []tab{
		{"Audit log", "/audit", "audit", "audit", cluster.MayView},
	}},
}

// HeaderTabs are reached from the header, and are in no section.
var HeaderTabs = []tab{
	{"Alerts", paths.Alerts, "alerts", "troubleshooting", cluster.MayView},
	{"Approvals", "/approvals", "approvals", "people-and-approvals", cluster.MayView},
	{"Jobs", "/jobs", "jobs", "console", cluster.MayView},
	{"Your account", "/account", "account", "people-and-approvals#protect-your-login", LoggedIn},
}

// LocateTab returns the tab with a path, and its section.
func LocateTab(path string) (Section, tab) {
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

// Tabs returns the tabs of the page's section that the user may open, if the page is one of them.
func (p Page) Tabs() []tab {
	s, t := LocateTab(p.Nav)
	if t.template != p.Name || len(p.Crumbs) > 0 || s.Text == "" || len(s.Tabs) < 2 || p.Permits == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.Tabs), func(t tab) bool { return !p.Permits(t.Needs, cluster.AnySlot) })
}

// A Crumb is a link in the breadcrumb trail.
type Crumb struct{ Text, Path string }

// Way returns the breadcrumb trail of a page below a tab: the tab, and then the page's Crumbs.
func (p Page) Way() []Crumb {
	_, t := LocateTab(p.Nav)
	if t.Path == "" || t.template == p.Name && len(p.Crumbs) == 0 {
		return p.Crumbs
	}
	return append([]Crumb{{t.Text, t.Path}}, p.Crumbs...)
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
