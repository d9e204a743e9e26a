package base

import (
	"cmp"
	"net/http"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/node/status/situation"
)

// A Frame holds the data of the layout around every page.
type Frame struct {
	Node     string
	Via      string // in a forwarded request: the node of the login; the page must then offer only forwardable forms
	On       string // on the node of the login: the other node whose page is shown under /on/NODE/
	Cluster  string
	Account  string // empty before a login
	Theme    string // "light", "dark" or "" for the system setting
	Back     string // the path of this page
	FormPage string // if this page answers a form: the page that takes its place in the browser's history
	Stamp    string // for forms that are answered with a secret
	JobStamp string // for forms that start a job
	Nodes    []nodeLink
	Others   []Crumb   // WebConf on other nodes
	Menu     []Section // nil for users who may not view the cluster
	Notes    []string
	Undone   []string // warnings about what the last action left undone

	Rehearsal bool // the cluster only rehearses a restore

	HeaderCounts

	zone    *time.Location                      // in which times are shown; nil: UTC
	Permits func(model.Permission, string) bool // checks a permission for a slot; nil permits nothing
	state   *state.State                        // nil before a login
}

// May reports whether the user has a permission, optionally for a slot. Templates hide what the user may not do.
func (f Frame) May(permission string, slot ...string) (bool, error) {
	p := model.Permission(permission)
	label := model.AnySlot
	if err := model.CheckPermission(p); err != nil { // a mistake in a template
		return false, err
	}
	if len(slot) > 0 {
		label = slot[0]
	}
	return f.Permits != nil && f.Permits(p, label), nil
}

// OfflineMachine reports whether the cluster is declared one. Pages then ask for no further nodes or recipients.
func (f Frame) OfflineMachine() bool { return f.state != nil && f.state.Settings.Offline }

// InUTC reports whether times are shown in UTC.
func (f Frame) InUTC() bool { return f.zone == nil }

// Frame returns the frame of a page. Visitors who are not logged in see only the name of the cluster.
func (c *Call) Frame(p Page) Frame {
	f := Frame{Node: c.Console.Node.Name(), On: c.OnNode, Theme: c.theme(), zone: c.Zone(), Back: c.Request().URL.RequestURI()}
	if c.Request().Method != http.MethodGet {
		f.Back = "/"
		f.FormPage = c.pageOfForm()
	}
	f.Rehearsal = c.Console.Node.IsRehearsal()
	if c.Member == nil {
		return f
	}
	if c.Via != nil {
		f.Via = c.Via.From
	} else {
		f.Stamp = c.Console.secrets.stamp()
		f.JobStamp = c.Console.submissions.stamp()
	}

	f.Cluster = c.Member.State().Cluster.Name
	if c.Actor.Kind == "" {
		return f
	}

	f.Notes = c.flashes(notes)
	f.Undone = c.flashes(warnings)
	f.Account = c.Actor.Name
	f.Permits = c.May
	if c.Member.StillMember() == nil && f.Permits(model.MayView, model.AnySlot) { // not with a temporary password, or without a role
		f.AddClusterData(c.Glance(), p, c.counterpart(p))
	}
	return f
}

// AddClusterData adds the parts of the frame that require permission to view the cluster. counterpart is the path of the same page on other
// nodes, or empty; see Call.counterpart.
func (f *Frame) AddClusterData(v *situation.Situation, p Page, counterpart string) {
	alerts := v.Alerts()
	f.state = v.State
	f.Menu = Menu
	f.HeaderCounts = HeaderCountsOf(v, alerts, model.Actor{Kind: model.ByAccount, Name: f.Account})
	if (p.Name == "overview" || p.Name == "alerts") && !p.Uncompared { // these pages list the alert themselves
		f.Stale = nil
	}
	f.Nodes = nodeLinks(v, v.NodeMarks(alerts), f.On, counterpart)
	f.Others = otherWebConfs(v, cmp.Or(f.On, v.Node))
}
