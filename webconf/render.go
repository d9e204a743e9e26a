package webconf

import (
	"html/template"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/approvals"
	"github.com/keyferry/keyferry/node/coverage"
	"github.com/keyferry/keyferry/node/nodekey"
	"github.com/keyferry/keyferry/node/people"
	"github.com/keyferry/keyferry/webconf/paths"
	"github.com/keyferry/keyferry/webconf/situation"
	"github.com/keyferry/keyferry/webconf/words"
	"github.com/labstack/echo/v4"
)

// functions are what templates can call.
func functions(files *static) template.FuncMap {
	all := template.FuncMap{
		"static": files.url,
		"icon": func(name string) template.HTML {
			return template.HTML(`<svg class="i" aria-hidden="true" focusable="false"><use href="` + files.url("icons.svg") + `#` + template.HTMLEscapeString(name) + `"/></svg>`)
		},

		"input": newInput, "codeInput": newCodeInput,
		"keyName": situation.KeyName, "detailParts": detailParts, "shortDetail": shortDetail,

		"minCode":       func() int { return node.MinCode },
		"minPassphrase": func() int { return nodekey.MinPassphrase },
		"minPassword":   func() int { return people.MinPassword },

		"openingMark": openingMark, "purposeWord": purposeWord, "shareWord": shareWord,

		"runMark": runMark, "opensMark": opensMark, "stopsMark": stopsMark,
		"levelWord": levelWord, "number": strconv.Atoi, "protectorWord": protectorWord, "guestWords": guestWords,
		"alertMark": alertMark, "objectName": objectName, "objectNoun": objectNoun, "objectWords": objectWords,

		"policyWord": PolicyWord, "approvalMark": approvalMark, "requests": newRequestList,
		"drillMark": drillMark, "backedUpMark": words.BackedUpMark, "backupAdvice": words.BackupAdvice, "backupCause": words.BackupCause, "drilledMark": drilledMark, "sees": sees, "sameToken": func(nodes []string) string { return words.Stopped(coverage.SameTokenWords(nodes)) },
		"travel": newTravelChoice, "waitingForm": newWaitingForm,
	}
	maps.Copy(all, words.Functions)
	maps.Copy(all, paths.Functions)
	return all
}

// A page is what one template draws.
type page struct {
	Name    string // of the template
	Title   string
	Nav     string // which entry of the navigation it belongs to: its path
	Crumbs  []crumb
	Script  string // file of the one script that the page may run; empty for none, as on nearly all pages
	Refresh int    // seconds after which the browser loads it again; 0: never
	Form    *form
	Data    any

	frame
}

// A crumb is one step of the way to a page.
type crumb struct{ Text, Path string }

// A frame is what stands around every page.
type frame struct {
	Node    string
	Cluster string
	Account string // empty when nobody is logged in
	Theme   string // "light", "dark" or "" for what the system has
	Back    string // the path of this page
	Nodes   []nodeLink
	Menu    []menuEntry
	Banner  *situation.Problem
	More    int // further problems
	Notes   []string
	Undone  []string // warnings about what the last action left undone

	may func(cluster.Permission, string) bool // nil: nothing

	state *cluster.State // nil where nobody is logged in
}

// May tells whether whoever looks at the page has a permission, for a slot where it is about one. What
// they may not do is not offered.
func (f frame) May(permission string, slot ...string) (bool, error) {
	p, label := cluster.Permission(permission), cluster.AnySlot
	if err := cluster.CheckPermission(p); err != nil { // a slip in a template
		return false, err
	}
	if len(slot) > 0 {
		label = slot[0]
	}
	return f.may != nil && f.may(p, label), nil
}

// A nodeLink leads to a node's own console.
type nodeLink struct {
	Name string
	URL  string
	Mark words.Mark
	Here bool
}

// A menuEntry is one line of the navigation.
type menuEntry struct {
	Path, Text, Icon string
	Sub              bool   // below the entry before it
	Count            int    // of what waits there
	Noun             string // what it is
	Tone             string // of the count
}

func menuOf(v *situation.Situation, actor cluster.Actor) []menuEntry {
	requests := approvals.WaitFor(v.State, actor, v.Now)
	closed, onPurpose := v.ClosedSeats()
	tone := situation.Warn
	if closed == onPurpose {
		tone = "mute"
	}
	gaps := situation.Bad
	if v.Summary.Open()+v.Summary.Incomplete == 0 { // the others cannot be closed
		gaps = situation.Warn
	}
	return []menuEntry{
		{"/", "Status", "status", false, 0, "", ""},
		{"/hsm", "HSMs", "hsm", false, 0, "", ""},
		{"/slots", "PKCS#11 slots", "slots", true, 0, "", ""},
		{"/activate", "Activation", "check", true, closed, "closed slot", tone},
		{"/coverage", "Key coverage", "coverage", true, v.Summary.Gaps + v.Summary.Incomplete, "gap", gaps},
		{"/custody", "Who holds codes", "key", true, 0, "", ""},
		{"/restart", "Restart forecast", "restart", true, 0, "", ""},
		{"/sync", "Key synchronization", "sync", true, 0, "", ""},
		{"/applications", "Applications", "apps", false, 0, "", ""},
		{"/approvals", "Approvals", "approvals", false, requests, "request", situation.Warn},
		{"/people", "People", "people", false, 0, "", ""},
		{"/cluster", "Cluster", "cluster", false, 0, "", ""},
		{"/identity", "Identity and trust", "identity", true, 0, "", ""},
		{paths.Notifications, "Notifications", "alert", true, 0, "", ""},
		{"/backups", "Backups", "package", false, 0, "", ""},
		{paths.Escrow, "Key escrow", "key", true, 0, "", ""},
		{"/jobs", "Jobs", "jobs", false, 0, "", ""},
		{"/audit", "Audit log", "audit", false, 0, "", ""},
		{"/account", "Your account", "account", false, 0, "", ""},
	}
}

// Failed tells whether a form is shown again because something was wrong with it.
func (p page) Failed() bool { return p.Form != nil && !p.Form.ok() }

// show answers with a page.
func (c *call) show(p page) error {
	status := http.StatusOK
	if p.Failed() {
		status = p.Form.status
	}
	return c.render(status, p)
}

// render answers with a page, whole or not at all.
func (c *call) render(status int, p page) error {
	p.frame = c.frame(p)
	b, err := c.srv.views.draw(p)
	if err != nil {
		return err
	}
	if p.Script != "" {
		c.Response().Header().Set("Content-Security-Policy", policyOf(p.Script))
	}
	return c.HTMLBlob(status, b)
}

// frame gathers what stands around a page. Who is not logged in sees nothing of the cluster but its name.
func (c *call) frame(p page) frame {
	f := frame{Node: c.srv.node.Name(), Theme: c.theme(), Back: c.Request().URL.RequestURI()}
	if c.Request().Method != http.MethodGet {
		f.Back = "/"
	}
	if c.m == nil {
		return f
	}
	f.Cluster = c.m.State().Cluster.Name
	if c.actor.Kind == "" {
		return f
	}
	f.Account, f.Notes, f.Undone, f.may = c.actor.Name, c.flashes(notes), c.flashes(warnings), c.may
	if c.m.StillMember() != nil {
		f.Menu = []menuEntry{{"/removed", "This node", "status", false, 0, "", ""}}
		return f
	}
	if !f.may(cluster.MayView, cluster.AnySlot) { // a temporary password, or no role: nothing of the cluster is theirs to see
		f.Menu = []menuEntry{{"/account", "Your account", "account", false, 0, "", ""}}
		return f
	}
	f.surround(c.look(), p, c.Request().URL.EscapedPath())
	return f
}

// surround fills in what somebody who is logged in sees around the page at a path.
func (f *frame) surround(v *situation.Situation, p page, here string) {
	f.state = v.State
	f.Menu = menuOf(v, cluster.Actor{Kind: cluster.ByAccount, Name: f.Account})
	there := p.Nav // jobs and packages differ from node to node; slots and keys do not
	if strings.HasPrefix(here, "/slots/") || strings.HasPrefix(here, "/coverage/") {
		there = here
	}
	problems := v.Problems()
	troubled := situation.Troubled(problems)
	for _, name := range v.Names() {
		mark := v.HealthMark(name)
		if mark.Tone == "ok" && troubled[name] {
			mark = situation.NeedsAttention
		}
		f.Nodes = append(f.Nodes, nodeLink{name, v.State.Nodes[name].WebURL + there, mark, name == v.Node})
	}
	if p.Name != "status" { // which lists all of them
		if shown, ok := p.Data.(coverageView); ok {
			problems = slices.DeleteFunc(slices.Clone(problems), func(p situation.Problem) bool { return slices.Contains(shown.Alone, p) })
		}
		f.Banner, f.More = banner(problems, here)
	}
}

// banner picks the most urgent problem that this page does not treat itself.
func banner(list []situation.Problem, here string) (first *situation.Problem, more int) {
	for _, p := range list {
		path, _, _ := strings.Cut(p.Path, "?")
		path, _, _ = strings.Cut(path, "#")
		switch {
		case path == here, p.Severity == situation.Info, p.Passing():
		case first == nil:
			first = &p
		default:
			more++
		}
	}
	return first, more
}

const themeCookie = "__Host-keyferry-theme"

// theme is what this browser has chosen.
func (c *call) theme() string {
	cookie, err := c.Cookie(themeCookie)
	if err != nil || cookie.Value != "light" && cookie.Value != "dark" {
		return ""
	}
	return cookie.Value
}

// setTheme keeps the choice in the browser: it is about that screen, and about no account.
func setTheme(c *call) error {
	f := c.readForm("theme")
	cookie := &http.Cookie{Name: themeCookie, Value: f.text("theme"), Path: "/", MaxAge: 365 * 24 * 3600, Secure: true, HttpOnly: true, SameSite: http.SameSiteLaxMode}
	switch cookie.Value {
	case "light", "dark":
	case "system":
		cookie.MaxAge = -1
	default:
		return echo.NewHTTPError(http.StatusBadRequest, "the theme must be light, dark or system")
	}
	c.SetCookie(cookie)
	return c.redirect(localPath(f.Values.Get("back")))
}
