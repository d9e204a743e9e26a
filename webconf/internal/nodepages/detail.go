package nodepages

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node/hsms"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/alertpages"
	"github.com/keyferry/keyferry/webconf/internal/base"
	"github.com/keyferry/keyferry/webconf/internal/clientpages"
	"github.com/keyferry/keyferry/webconf/internal/overview"
)

// A nodeView is one node of the cluster, as this node knows it.
type nodeView struct {
	nodeRow
	Started  time.Time // by this node's clock; zero: not known
	Reported time.Time // when the node last reported its modules; zero: never
	Modules  []nodeModule
	Apps     []nodeApp
	Base     string                 // the prefix of the pages that the node itself shows: /on/NODE, or empty for this node
	Alerts   []alertpages.AlertView // the reasons for its mark
	Alone    bool                   // it is the only node
	Lacks    int                    // the number of slots that other nodes have and this one lacks

	Replaces    bool   // it has recently taken the place of another machine
	Fingerprint string // of its TLS certificate; known only for this node
}

type nodeModule struct {
	hsms.HSM
	Mark words.Mark
}

type nodeApp struct {
	App  model.App
	Run  situation.AppState
	Mark words.Mark
}

// Restartable reports whether Keyferry can restart the application.
func (a nodeApp) Restartable() bool { return a.App.Restart.Kind != model.RestartNone }

// Uptime returns how long the daemon has been running.
func (v nodeView) Uptime() string { return words.Span(v.Seen.Last.Sub(v.Started)) }

var unknownMark = words.Mark{Tone: words.Mute, Icon: "unknown", Word: "Not known"}

func findMember(c *base.Call) (model.Node, error) {
	n, ok := c.Member.State().Nodes[c.Param("node")]
	if !ok {
		return n, &model.Error{Code: model.NotFound, Message: fmt.Sprintf("there is no node %q in this cluster", c.Param("node"))}
	}
	return n, nil
}

func nodePage(c *base.Call, n model.Node) error {
	report, current := c.Member.HSMs.Of(c.Request().Context(), n.Name)
	v := NewNodeView(c.LoadSituation(), n.Name, base.Shown(c, report), current)
	if v.Here {
		v.Fingerprint, _ = c.Member.Fingerprint() // without one there is no console
	}
	return c.Show(base.Page{Name: "node", Title: "Node " + n.Name, Nav: "/cluster", Live: true, Data: v})
}

// NewNodeView shows the state of modules only if the report is current, and that of applications only if the node is online.
func NewNodeView(s *situation.Situation, name string, report hsms.Report, current bool) nodeView {
	v := nodeView{nodeRow: newNodeRow(s, s.State.Nodes[name]), Reported: report.Time, Base: s.PageOn(name, ""), Alone: len(s.State.Nodes) == 1}
	v.Replaces = isReplacement(s, name)
	v.Lacks = len(overview.LackedSlots(s, name))
	alerts := s.Alerts()
	v.Health = s.NodeMarks(alerts)[name]
	for _, a := range s.AlertsOf(name, alerts) {
		v.Alerts = append(v.Alerts, alertpages.NewAlertView(a))
	}

	if uptime, ok := v.Seen.Uptime(); ok {
		v.Started = v.Seen.Last.Add(-uptime)
	}

	for _, h := range report.HSMs {
		m := nodeModule{h, words.Mark{Tone: words.OK, Icon: "ok", Word: "Running"}}
		switch {
		case !v.Seen.Answers || !current:
			m.Mark = unknownMark
			m.Problem = ""
		case h.Disabled:
			m.Mark = words.Mark{Tone: words.Mute, Icon: "none", Word: "Disabled"}
		case !h.Up || slices.Contains(v.Seen.Health.Modules, h.Module): // the health check lists failed modules, and is more recent than the report
			m.Mark = words.Mark{Tone: words.Bad, Icon: "bad", Word: "Not running"}
		}
		v.Modules = append(v.Modules, m)
	}

	for _, app := range slices.Sorted(maps.Keys(s.State.Apps)) {
		row := clientpages.NewApplicationRow(s, s.State.Apps[app])
		i := slices.IndexFunc(row.Runs, func(r situation.AppState) bool { return r.Node == name })
		if i < 0 || !row.On(name) {
			continue
		}
		a := nodeApp{row.App, row.Runs[i], clientpages.RunMark(row.Runs[i])}
		if !v.Seen.Answers {
			a.Mark, a.Run = unknownMark, situation.AppState{Node: name, Run: a.Run.Run}
		}
		v.Apps = append(v.Apps, a)
	}

	return v
}
