package webconf

import (
	"github.com/keyferry/keyferry/internal/console/overview"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/web/auditlog"
)

// Rows of each list, so that all are on the first screen.
const (
	overviewAlerts = 3
	overviewRows   = 5
)

type overviewView struct {
	overview.Overview
	Alerts    []situation.Alert
	AllAlerts int
	MoreNodes int
	MoreSlots int
	Recent    []auditRow
	Usage     *usageView // nil without clients

	Steps       overview.Steps // nil once none is open
	StepsHidden bool           // the user has dismissed them in this browser
}

func overviewPage(c *call) error {
	o := newOverviewView(c.look(), c.alerts())
	o.Usage = c.allUsage()
	o.setSteps(c.actor.Name, c.mayOpen)
	o.StepsHidden = c.cookie(stepsCookie) == c.m.State().Cluster.ID
	return c.show(page{Name: "overview", Title: "Overview", Nav: "/", Live: true, Data: o})
}

// setSteps adds the first steps while one is open, without links to pages that the user may not open.
func (o *overviewView) setSteps(account string, mayOpen func(path string) bool) {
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

// stepsCookie has the ID of the cluster whose first steps are dismissed, so that a new cluster at the same address shows its own.
const stepsCookie = "__Host-keyferry-steps"

// dismissSteps hides the first steps in this browser, or shows them again. It changes nothing for other people.
func dismissSteps(c *call) error {
	id := ""
	if c.readForm("steps").text("steps") == "hide" {
		id = c.m.State().Cluster.ID
	}
	c.setPreferenceCookie(stepsCookie, id)
	return c.redirect("/")
}

func newOverviewView(v *situation.Situation, all []situation.Alert) overviewView {
	o, alerts := overviewView{Overview: overview.Of(v, all)}, withoutNotes(all)
	o.Alerts, o.AllAlerts = alerts[:min(len(alerts), overviewAlerts)], len(alerts)
	o.MoreNodes, o.MoreSlots = max(0, len(o.Nodes)-overviewRows), max(0, len(o.Slots)-overviewRows)
	o.Nodes, o.Slots = o.Nodes[:len(o.Nodes)-o.MoreNodes], o.Slots[:len(o.Slots)-o.MoreSlots]
	o.Recent, _ = auditRowsOf(v.State, auditlog.Filter{}, 0, max(overviewAlerts, overviewRows-len(o.Alerts)))
	return o
}
