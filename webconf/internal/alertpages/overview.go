package alertpages

import (
	"github.com/keyferry/keyferry/api/auditlog"
	"github.com/keyferry/keyferry/node/status/readiness"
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
	overviewItems  = 3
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

	ShowsItems bool // of the readiness. The checklist of a restore takes their place
}

func overviewPage(c *base.Call) error {
	v := c.LoadSituation()
	o := NewOverviewView(v, visibleAlerts(c))
	o.Timeline = c.Console.Timelines.For(v, c.Actor)
	o.Usage = clientpages.AllUsage(c)
	hideItemLinks(c, o.Readiness)
	o.hideCeremonyLinks(func(path string) bool { return mayOpen(c, path) })
	return c.Show(base.Page{Name: "overview", Title: "Overview", Nav: "/", Live: true, Data: o})
}

// NextItems returns the first open items of the readiness.
func (o OverviewView) NextItems() []readiness.Item {
	open := o.Readiness.In(readiness.Open)
	return open[:min(len(open), overviewItems)]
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

// NewOverviewView returns the data of the overview, without the timeline and the usage.
func NewOverviewView(v *situation.Situation, all []situation.Alert) OverviewView {
	o := OverviewView{Overview: overview.Of(v, all)}
	alerts := base.WithoutNotes(all)
	lines := headlines(alerts)
	o.Alerts = lines[:min(len(lines), overviewAlerts)]
	o.AllAlerts = len(alerts)
	o.ShowsItems = o.Readiness.Open > 0 && !o.Readiness.Outdated && !v.State.Unfinished() && !v.State.IsRehearsal()
	o.BacksUpAll = v.Verified() && v.BackupLacks()[v.Node].Keys == 0
	o.MoreNodes, o.MoreSlots = max(0, len(o.Nodes)-overviewRows), max(0, len(o.Slots)-overviewRows)
	o.Nodes, o.Slots = o.Nodes[:len(o.Nodes)-o.MoreNodes], o.Slots[:len(o.Slots)-o.MoreSlots]
	o.Recent, _ = auditpages.AuditRowsOf(v.State, auditlog.Filter{}, 0, max(overviewAlerts, overviewRows-len(o.Alerts)))
	return o
}
