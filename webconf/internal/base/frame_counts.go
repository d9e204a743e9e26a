package base

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/access/approvals"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/overview"
)

// HeaderCounts holds the counts in the header of every page.
type HeaderCounts struct {
	Alerts    int
	AlertTone string // the severity of the worst alert
	Decisions int    // approvals and other decisions that wait for the user
	Comparing bool   // the comparison of keys is still running, so both counts may be too low

	// Stale says why the data of all pages may be outdated. It is the only alert that pages repeat.
	Stale *situation.Problem
}

// HeaderCountsOf returns the counts that the header shows to an actor.
func HeaderCountsOf(v *situation.Situation, alerts []situation.Alert, actor model.Actor) HeaderCounts {
	a := HeaderCounts{Comparing: v.Comparing, Decisions: approvals.WaitFor(v.State, actor, v.Now)}
	for _, w := range overview.Waits(v, actor) {
		if w.Mine {
			a.Decisions++
		}
	}

	if a.Alerts = len(WithoutNotes(alerts)); a.Alerts > 0 {
		a.AlertTone = alerts[0].Severity
	}

	if !v.Current() {
		a.Stale = &alerts[0].Causes[0]
	} else if v.Diverged() { // the majority may be the side that has lost changes
		a.Stale = &v.Obstacles()[0]
	}
	return a
}

// WithoutNotes returns the alerts without the notes, which come last.
func WithoutNotes(alerts []situation.Alert) []situation.Alert {
	if i := slices.IndexFunc(alerts, situation.Alert.Note); i >= 0 {
		return alerts[:i]
	}
	return alerts
}
