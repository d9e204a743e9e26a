package webconf

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/console/overview"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/node/approvals"
	"github.com/keyferry/keyferry/webconf/paths"
)

// headerCounts holds the counts in the header of every page.
type headerCounts struct {
	Alerts    int
	AlertTone string // of the worst
	Decisions int    // that wait for the user
	Comparing bool   // there may be more of both

	// Stale says why the data of all pages may be outdated. It is the only alert that pages repeat.
	Stale *situation.Problem
}

func headerCountsOf(v *situation.Situation, alerts []situation.Alert, actor cluster.Actor) headerCounts {
	a := headerCounts{Comparing: v.Comparing, Decisions: approvals.WaitFor(v.State, actor, v.Now)}
	for _, w := range overview.Waits(v, actor) {
		if w.Mine {
			a.Decisions++
		}
	}
	if a.Alerts = len(withoutNotes(alerts)); a.Alerts > 0 {
		a.AlertTone = alerts[0].Severity
	}
	if !v.Current() {
		a.Stale = &alerts[0].Causes[0]
	} else if v.Diverged() { // the majority may be the side that has lost changes
		a.Stale = &v.Obstacles()[0]
	}
	return a
}

// withoutNotes returns the alerts without the notes, which come last.
func withoutNotes(alerts []situation.Alert) []situation.Alert {
	if i := slices.IndexFunc(alerts, situation.Alert.Note); i >= 0 {
		return alerts[:i]
	}
	return alerts
}

// alerts returns the alerts, without links to pages that the user may not open.
func (c *call) alerts() []situation.Alert {
	list := c.look().Alerts()
	for _, a := range list {
		for _, problems := range [][]situation.Problem{a.Causes, a.Effects} {
			for i, p := range problems {
				if !c.mayOpen(p.Path) {
					problems[i].Path = ""
				}
			}
		}
	}
	return list
}

// mayOpen reports whether the user may open a page, also one of another node.
func (c *call) mayOpen(address string) bool {
	link, err := url.Parse(address)
	if err != nil {
		return false
	}
	path := link.EscapedPath()
	if rest, relayed := strings.CutPrefix(path, "/on/"); relayed {
		_, rest, _ = strings.Cut(rest, "/")
		path = "/" + rest
	}
	return c.may(c.srv.routeOf(http.MethodGet, path).permission, cluster.AnySlot)
}

type alertsView struct {
	Alerts, Notes []alertView
	Unheard       []string // nodes whose own problems are not known
	Comparing     bool     // those of keys are not current
	Recipients    bool     // of notifications are set up
}

// An alertView is an alert without repeated text.
type alertView struct {
	situation.Problem             // the heading, with the remedy and link that all causes share
	Causes, Effects   problemList // no causes if there is only one
}

// A problemList shows its first problems, and collapses the rest.
type problemList struct{ First, Rest []situation.Problem }

func newProblemList(list []situation.Problem) problemList {
	const inView = 5
	n := min(len(list), inView)
	return problemList{list[:n], list[n:]}
}

func alertsPage(c *call) error {
	return c.show(page{Name: "alerts", Title: "Alerts", Nav: paths.Alerts, Live: true, Data: newAlertsView(c.look(), c.alerts())})
}

func newAlertsView(v *situation.Situation, alerts []situation.Alert) alertsView {
	view := alertsView{Unheard: v.Unheard(), Comparing: v.Comparing,
		Recipients: len(v.State.Recipients)+len(v.State.Notices.Recipients)+len(v.Outlets) > 0}
	for _, a := range alerts {
		if a.Note() {
			view.Notes = append(view.Notes, newAlertView(a))
		} else {
			view.Alerts = append(view.Alerts, newAlertView(a))
		}
	}
	return view
}

func newAlertView(a situation.Alert) alertView {
	view := alertView{Problem: a.Link(), Effects: newProblemList(a.Effects)}
	view.Severity, view.Text, view.Remedy = a.Severity, a.Text(), a.Remedy()
	if len(a.Causes) == 1 {
		return view
	}
	causes := slices.Clone(a.Causes)
	for i := range causes {
		if view.Remedy != "" {
			causes[i].Remedy = ""
		}
		if view.Path != "" {
			causes[i].Path = ""
		}
	}
	view.Causes = newProblemList(causes)
	return view
}
