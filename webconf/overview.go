package webconf

import (
	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/console/overview"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/web/auditlog"
	"github.com/keyferry/keyferry/webconf/paths"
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
	NextSteps []nextStep // nil once the cluster is set up
}

// A nextStep is one thing that a new cluster needs.
type nextStep struct {
	Text, Why, Path string
	Needs           string // the permission
	Done            bool
}

func overviewPage(c *call) error {
	return c.show(page{Name: "overview", Title: "Overview", Nav: "/", Live: true, Data: newOverviewView(c.look(), c.alerts())})
}

func newOverviewView(v *situation.Situation, all []situation.Alert) overviewView {
	o, alerts := overviewView{Overview: overview.Of(v, all)}, withoutNotes(all)
	o.Alerts, o.AllAlerts = alerts[:min(len(alerts), overviewAlerts)], len(alerts)
	o.NextSteps = nextSteps(v, o.Overview)
	o.MoreNodes, o.MoreSlots = max(0, len(o.Nodes)-overviewRows), max(0, len(o.Slots)-overviewRows)
	o.Nodes, o.Slots = o.Nodes[:len(o.Nodes)-o.MoreNodes], o.Slots[:len(o.Slots)-o.MoreSlots]
	o.Recent, _ = auditRowsOf(v.State, auditlog.Filter{}, 0, max(overviewAlerts, overviewRows-len(o.Alerts)))
	return o
}

// nextSteps returns the setup steps up to the first key. From then on, missing backups are an alert.
func nextSteps(v *situation.Situation, o overview.Overview) []nextStep {
	if o.Keys > 0 || v.State.Unfinished() || !v.Current() {
		return nil
	}
	key := nextStep{"Create a key", "Or import one.", "", string(cluster.MayManageKeys), false}
	if len(o.Slots) > 0 {
		key.Path = paths.Slot(o.Slots[0].Label) + "/new-key"
	}
	return []nextStep{
		{"Add nodes", "With three, one can fail.", "/cluster", string(cluster.MayManageNodes), len(o.Nodes) > 1},
		{"Create a slot", "It holds the keys of an application.", "/new-slot", string(cluster.MayManageSlots), len(o.Slots) > 0},
		key,
		{"Set up backups", "They follow each change.", paths.Backups, string(cluster.MayManageBackups), o.Backups},
	}
}
