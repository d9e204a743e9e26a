package alertpages

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// visibleAlerts returns the alerts, without links to pages that the user may not open.
func visibleAlerts(c *base.Call) []situation.Alert {
	list := c.LoadSituation().Alerts()
	for _, a := range list {
		for _, problems := range [][]situation.Problem{a.Causes, a.Effects} {
			for i, p := range problems {
				if !mayOpen(c, p.Path) {
					problems[i].Path = ""
				}
			}
		}
	}
	return list
}

// mayOpen reports whether the user may open a page, also one of another node.
func mayOpen(c *base.Call, address string) bool {
	return c.May(permissionOf(c, http.MethodGet, address), model.AnySlot)
}

// permissionOf returns what a request to an address needs, also on another node.
func permissionOf(c *base.Call, method, address string) model.Permission {
	link, err := url.Parse(address)
	if err != nil {
		return ""
	}
	path := link.EscapedPath()
	if rest, relayed := strings.CutPrefix(path, "/on/"); relayed {
		_, rest, _ = strings.Cut(rest, "/")
		path = "/" + rest
	}
	return c.Console.RouteOf(method, path).Permission
}

type alertsView struct {
	Alerts, Notes []AlertView
	Unheard       []string // nodes whose own problems are not known
	Comparing     bool     // the comparison of keys is still running, so alerts about keys are not current
	Recipients    bool     // some recipient of notifications is set up
}

// An AlertView is an alert without repeated text.
type AlertView struct {
	situation.Problem             // the heading, with the remedy and link that all causes share
	Causes, Effects   problemList // no causes if there is only one
	Worse             problemList // the effects that are more urgent than the heading, and are not in Effects
}

// A problemList shows its first problems, and collapses the rest.
type problemList struct{ First, Rest []situation.Problem }

func newProblemList(list []situation.Problem) problemList {
	const inView = 5
	n := min(len(list), inView)
	return problemList{list[:n], list[n:]}
}

func alertsPage(c *base.Call) error {
	return c.Show(base.Page{Name: "alerts", Title: "Alerts", Nav: paths.Alerts, Live: true, Data: NewAlertsView(c.LoadSituation(), visibleAlerts(c))})
}

// NewAlertsView returns the data of the page of alerts.
func NewAlertsView(v *situation.Situation, alerts []situation.Alert) alertsView {
	view := alertsView{Unheard: v.Unheard(), Comparing: v.Comparing,
		Recipients: len(v.State.Recipients)+len(v.State.Notices.Recipients)+len(v.NodeRecipients) > 0}
	for _, a := range alerts {
		if a.Note() {
			view.Notes = append(view.Notes, NewAlertView(a))
		} else {
			view.Alerts = append(view.Alerts, NewAlertView(a))
		}
	}
	return view
}

// NewAlertView returns an alert as pages show it.
func NewAlertView(a situation.Alert) AlertView {
	worse, others := a.SplitEffects()
	view := AlertView{Problem: a.Link(), Effects: newProblemList(others), Worse: newProblemList(worse)}
	view.Text = a.Text()
	view.Remedy = a.Remedy()
	view.Severity = a.TextSeverity()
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

// headlines returns the lines of the overview, each with the severity of its own sentence. If an effect is more urgent than its cause, it
// gets the next line, because it decides the color of the verdict.
func headlines(alerts []situation.Alert) (lines []situation.Alert) {
	for _, a := range alerts {
		a.Severity = a.TextSeverity()
		lines = append(lines, a)
		if worse, _ := a.SplitEffects(); len(worse) > 0 {
			lines = append(lines, situation.Alert{Severity: worse[0].Severity, Causes: worse[:1]})
		}
	}
	return lines
}
