package alertpages

import (
	"slices"
	"strings"

	"github.com/keyferry/keyferry/api/auditlog"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/auditpages"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/clientpages"
	"github.com/keyferry/keyferry/webconf/internal/overview"
	"github.com/keyferry/keyferry/webconf/internal/timeline"
)

// Rows of each list, so that all are on the first screen.
const (
	overviewAlerts = 3
	overviewRows   = 5
)

// An OverviewView is the data of the overview.
type OverviewView struct {
	overview.Overview
	Alerts    []situation.Alert
	AllAlerts int
	MoreNodes int
	MoreSlots int
	Recent    []auditpages.AuditRow
	Timeline  *timeline.Timeline
	Usage     *clientpages.UsageView // nil without clients

	BacksUpAll bool // a backup of this node would lack no key. Otherwise the page of backups offers other nodes, and says what each lacks

	Steps       overview.Steps // nil once none is open
	StepsHidden bool           // the user has dismissed them in this browser
}

func overviewPage(c *base.Call) error {
	v := c.LoadSituation()
	o := NewOverviewView(v, visibleAlerts(c))
	o.Timeline = c.Console.Timelines.For(v, c.Actor)
	o.Usage = clientpages.AllUsage(c)
	o.SetSteps(c.Actor.Name, func(path string) bool { return mayOpen(c, path) })
	o.hideCeremonyLinks(func(path string) bool { return mayOpen(c, path) })
	o.StepsHidden = slices.Contains(dismissedClusters(c), c.Member.State().Cluster.ID)
	return c.Show(base.Page{Name: "overview", Title: "Overview", Nav: "/", Live: true, Data: o})
}

// SetSteps adds the first steps while one is open, without links to pages that the user may not open.
func (o *OverviewView) SetSteps(account string, mayOpen func(path string) bool) {
	steps := o.FirstSteps(account)
	if steps.Count(overview.Open) == 0 {
		return
	}
	for i, step := range steps {
		if step.Path != "" && !mayOpen(step.Path) {
			steps[i].Path = ""
		}
	}
	o.Steps = steps
}

// hideCeremonyLinks removes the links to pages that the user may not open.
func (o *OverviewView) hideCeremonyLinks(mayOpen func(path string) bool) {
	if o.Ceremony == nil {
		return
	}
	for _, step := range o.Ceremony.Steps {
		for i, line := range step.Lines {
			if line.Path != "" && !mayOpen(line.Path) {
				step.Lines[i].Path = ""
			}
		}
	}
}

// stepsCookie has the IDs of the clusters whose first steps are dismissed, because several can be reached under one host name.
const (
	stepsCookie  = "__Host-keyferry-steps"
	maxDismissed = 10
)

func dismissedClusters(c *base.Call) []string {
	return strings.FieldsFunc(c.CookieValue(stepsCookie), func(r rune) bool { return r == '.' })
}

// dismissSteps hides the first steps in this browser, or shows them again. It changes nothing for other people.
func dismissSteps(c *base.Call) error {
	here := c.Member.State().Cluster.ID
	ids := slices.DeleteFunc(dismissedClusters(c), func(id string) bool { return id == here })
	if c.ReadForm("steps").Text("steps") == "hide" {
		ids = append(ids, here)
	}

	c.SetPreferenceCookie(stepsCookie, strings.Join(ids[max(0, len(ids)-maxDismissed):], "."))
	return c.SeeOther("/")
}

// NewOverviewView returns the data of the overview, without the first steps, the timeline and the usage.
func NewOverviewView(v *situation.Situation, all []situation.Alert) OverviewView {
	o := OverviewView{Overview: overview.Of(v, all)}
	alerts := base.WithoutNotes(all)
	lines := headlines(alerts)
	o.Alerts = lines[:min(len(lines), overviewAlerts)]
	o.AllAlerts = len(alerts)
	o.BacksUpAll = v.Verified() && v.BackupLacks()[v.Node].Keys == 0
	o.MoreNodes, o.MoreSlots = max(0, len(o.Nodes)-overviewRows), max(0, len(o.Slots)-overviewRows)
	o.Nodes, o.Slots = o.Nodes[:len(o.Nodes)-o.MoreNodes], o.Slots[:len(o.Slots)-o.MoreSlots]
	o.Recent, _ = auditpages.AuditRowsOf(v.State, auditlog.Filter{}, 0, max(overviewAlerts, overviewRows-len(o.Alerts)))
	return o
}
