package webconf

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/httpserve"
	"github.com/keyferry/keyferry/internal/whocan"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/apps"
	"github.com/keyferry/keyferry/webconf/paths"
	"github.com/keyferry/keyferry/webconf/situation"
	"github.com/keyferry/keyferry/webconf/words"
)

type applicationsView struct {
	Node string
	Apps []applicationRow
}

// An applicationRow is one application with its last restarts.
type applicationRow struct {
	cluster.App
	Here bool // it runs on this node
	Runs []situation.AppState
}

// CanRestart tells whether this node can restart it.
func (a applicationRow) CanRestart() bool { return a.Here && a.Restart.Kind != cluster.RestartNone }

// Pattern matches the name and nothing else, for browsers. Names are letters, digits and hyphens.
func (a applicationRow) Pattern() string { return a.Name }

func newApplicationRow(v *situation.Situation, a cluster.App) applicationRow {
	return applicationRow{App: a, Here: a.On(v.Node), Runs: v.AppStates(a)}
}

func applicationsPage(c *call) error {
	return c.show(page{Name: "applications", Title: "Applications", Nav: "/applications", Data: newApplicationsView(c.look())})
}

func newApplicationsView(s *situation.Situation) applicationsView {
	v := applicationsView{Node: s.Node}
	for _, name := range slices.Sorted(maps.Keys(s.State.Apps)) {
		v.Apps = append(v.Apps, newApplicationRow(s, s.State.Apps[name]))
	}
	return v
}

type applicationView struct {
	Node    string
	App     *applicationRow // nil: a new one
	Values  *form           // what the form for the application shows
	Slots   []string        // there are
	Nodes   []string
	Others  []string        // applications that it can start after
	Files   []apps.CodeFile // codes on this node
	Targets node.RestartTargets
}

func newApplicationPage(c *call) error {
	f := newForm("app", map[string]string{"kind": cluster.RestartCommand, "delivery": cluster.DeliverNone, "filemode": cluster.ModeOwner})
	return showApplication(c, nil, f)
}

// formOf fills the form with what is known of an application.
func formOf(a cluster.App) *form {
	d := a.Delivery
	f := newForm("app", map[string]string{"name": a.Name, "version": versionText(a.Version), "kind": a.Restart.Kind, "target": a.Restart.Target,
		"delivery": cmp.Or(d.Kind, cluster.DeliverNone), "owner": d.Owner, "group": d.Group, "filemode": cmp.Or(d.Mode, cluster.ModeOwner)})
	f.Values["slots"], f.Values["nodes"], f.Values["after"] = a.Slots, a.Nodes, a.After
	if d.Manual {
		f.Values.Set("manual", "yes")
	}
	return f
}

func applicationPage(c *call) error {
	a, err := c.m.Apps.Get(c.Param("name"))
	if err != nil {
		return err
	}
	return showApplication(c, &a, formOf(a))
}

func showApplication(c *call, a *cluster.App, f *form) error {
	v := newApplicationView(c.look(), a, f)
	v.Targets = c.m.Node().RestartTargets()
	if a != nil {
		v.Files = c.m.Apps.Files(*a)
	}
	title := "Add application"
	if a != nil {
		title = "Application " + a.Name
	}
	return c.show(page{Name: "application", Title: title, Nav: "/applications", Form: f, Data: v})
}

// newApplicationView shows an application, or an empty form when a is nil.
func newApplicationView(s *situation.Situation, a *cluster.App, f *form) applicationView {
	v := applicationView{Node: s.Node, Values: f, Slots: slices.Sorted(maps.Keys(s.State.Slots)), Nodes: s.Names()}
	for _, name := range slices.Sorted(maps.Keys(s.State.Apps)) {
		if a == nil || name != a.Name {
			v.Others = append(v.Others, name)
		}
	}
	if a == nil {
		return v
	}
	if f.Name != "app" {
		v.Values = formOf(*a)
	}
	r := newApplicationRow(s, *a)
	v.App, v.Slots, v.Nodes = &r, union(v.Slots, a.Slots), union(v.Nodes, a.Nodes)
	return v
}

// union is both lists as one, in order: what an application names may be gone by now.
func union(a, b []string) []string {
	all := slices.Concat(a, b)
	slices.Sort(all)
	return slices.Compact(all)
}

// appOf is the application that a form describes.
func appOf(f *form, name string) cluster.App {
	a := cluster.App{Name: name, Slots: f.Values["slots"], Nodes: f.Values["nodes"], After: f.Values["after"], Restart: cluster.Restart{Kind: f.text("kind")},
		Delivery: cluster.Delivery{Kind: f.text("delivery")}}
	if a.Delivery.Delivers() {
		a.Delivery.Manual = f.text("manual") == "yes"
	}
	if a.Delivery.Kind == cluster.DeliverFile { // the fields stay in the form when something else is chosen
		a.Delivery.Owner, a.Delivery.Group, a.Delivery.Mode = f.text("owner"), f.text("group"), f.text("filemode")
	}
	if a.Restart.Kind != cluster.RestartNone {
		a.Restart.Target = f.text("target")
	}
	if a.Slots == nil {
		a.Slots = []string{}
	}
	if a.Nodes == nil {
		a.Nodes = []string{}
	}
	return a
}

func newApplication(c *call) error {
	f := c.readForm("app")
	a := appOf(f, f.text("name"))
	if _, taken := c.m.State().Apps[a.Name]; taken {
		f.fail("name", "An application named %q already exists.", a.Name)
	}
	return putApplication(c, a, nil, f, new(uint64))
}

func changeApplication(c *call) error {
	old, err := c.m.Apps.Get(c.Param("name"))
	if err != nil {
		return err
	}
	f := c.readForm("app")
	version, err := f.version("version")
	if err != nil {
		return err
	}
	return putApplication(c, appOf(f, old.Name), &old, f, version)
}

func putApplication(c *call, a cluster.App, old *cluster.App, f *form, replaces *uint64) error {
	if f.ok() {
		err := c.m.Apps.Put(c.Request().Context(), c.actor, a, replaces)
		if err == nil {
			if old != nil {
				c.warnOfCodes(*old, a)
			}
			return c.done(paths.Application(a.Name), fmt.Sprintf("Application %s has been saved.", a.Name))
		}
		if f.outdated(err) && old != nil {
			now, err := c.m.Apps.Get(c.Param("name"))
			if err != nil {
				return err
			}
			old, f.Values = &now, formOf(now).Values
		} else if f.ok() {
			if err := f.blame(cluster.FieldOf(err), err); err != nil {
				return err
			}
		}
	}
	return showApplication(c, old, f)
}

// warnOfCodes says which codes an application keeps although it no longer gets them.
func (c *call) warnOfCodes(before, after cluster.App) {
	if text := whocan.KeepsCodes(before, after); text != "" {
		c.warn(text)
	}
}

// removeApplication wants the name typed, so that nobody removes the wrong one.
func removeApplication(c *call) error {
	a, err := c.m.Apps.Get(c.Param("name"))
	if err != nil {
		return err
	}
	show := func(c *call, f *form) error { return showApplication(c, &a, f) }
	return c.typed("remove", a.Name, "To remove the application, type its name: %s.", show, func(*form) error {
		if err := c.m.Apps.Remove(c.Request().Context(), c.actor, a.Name); err != nil {
			return err
		}
		c.warnOfCodes(a, cluster.App{})
		return c.done("/applications", fmt.Sprintf("Application %s has been removed. The program itself was not changed.", a.Name))
	})
}

func restartApplication(c *call) error {
	a, err := c.m.Apps.Get(c.Param("name"))
	if err != nil {
		return err
	}
	f := c.readForm("restart")
	if a.Restart.Kind == cluster.RestartKubernetes { // takes minutes, and a page tells how far it is
		job, err := c.m.Apps.RestartJob(c.actor, a.Name)
		if err == nil {
			return c.redirect(paths.Job(job.ID))
		}
		return c.again(f, "", err, func(c *call, f *form) error { return showApplication(c, &a, f) })
	}
	c.patience(httpserve.RestartTimeout)
	r, err := c.m.Apps.Restart(c.Request().Context(), c.actor, a.Name)
	if now, ok := c.m.State().Apps[a.Name]; ok {
		a = now // with what came of it
	}
	switch {
	case err == nil:
		return c.done(paths.Application(a.Name), fmt.Sprintf("Application %s has been restarted on %s.", a.Name, c.m.Name()))
	case r.Detail != "": // it was tried
		f.fail("", "%s", words.Sentence(err.Error()))
		if !r.Again.IsZero() {
			f.fail("", "Keyferry tries again %s.", words.Relative(r.Again, time.Now()))
		}
	default:
		if err := f.blame("", err); err != nil {
			return err
		}
	}
	return showApplication(c, &a, f)
}

// runMark is how an application stands on a node.
func runMark(r situation.AppState) words.Mark {
	switch {
	case r.Restarting:
		return words.Mark{Tone: "warn", Icon: "wait", Word: "Restarting"}
	case r.Hold.Stopped():
		return words.Mark{Tone: "warn", Icon: "warn", Word: "Restart postponed"}
	case r.Waits != "" || r.Hold.Cause != "":
		return words.Mark{Tone: "warn", Icon: "wait", Word: "Waiting"}
	case r.Time.IsZero():
		return words.Mark{Tone: "mute", Icon: "free", Word: "Never restarted"}
	}
	return words.RestartMark(r.OK)
}
