package webconf

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster"
	"github.com/keyferry/keyferry/internal/access/explain"
	"github.com/keyferry/keyferry/internal/status/situation"
	"github.com/keyferry/keyferry/internal/status/words"
	"github.com/keyferry/keyferry/internal/web/httpserve"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/apps"
	"github.com/keyferry/keyferry/webconf/paths"
)

// An applicationRow is one application with its last restarts.
type applicationRow struct {
	cluster.App
	Runs []situation.AppState
}

// Restartable reports whether Keyferry restarts the application.
func (a applicationRow) Restartable() bool { return a.Restart.Kind != cluster.RestartNone }

// NoCode returns the distinct reasons why the application lacks a code on some node.
func (a applicationRow) NoCode() (list []string) {
	for _, r := range a.Runs {
		if r.NoCode != "" && !slices.Contains(list, r.NoCode) {
			list = append(list, r.NoCode)
		}
	}
	return list
}

// An appStateGroup is the nodes on which an application has the same state.
type appStateGroup struct {
	Mark  words.Mark
	Nodes []string
}

// States groups the nodes, so that the row stays short in a large cluster.
func (a applicationRow) States() (list []appStateGroup) {
	for _, r := range a.Runs {
		mark := runMark(r)
		i := slices.IndexFunc(list, func(g appStateGroup) bool { return g.Mark == mark })
		if i < 0 {
			i, list = len(list), append(list, appStateGroup{Mark: mark})
		}
		list[i].Nodes = append(list[i].Nodes, r.Node)
	}
	return list
}

func newApplicationRow(v *situation.Situation, a cluster.App) applicationRow {
	return applicationRow{App: a, Runs: v.AppStates(a)}
}

// An applicationView is an application, with what only this node knows of it.
type applicationView struct {
	applicationRow
	Files    []apps.CodeFile
	Obstacle error           // why this node cannot restart it
	Online   map[string]bool // by node
}

func applicationPageOf(s *situation.Situation, a cluster.App, files []apps.CodeFile, obstacle error) page {
	v := applicationView{newApplicationRow(s, a), files, obstacle, map[string]bool{}}
	for _, r := range v.Runs {
		v.Online[r.Node] = s.Seen[r.Node].Answers
	}
	return page{Name: "application", Title: "Application " + a.Name, Nav: programsPath, Live: true, Data: v}
}

// An applicationFormView is the form that adds or changes an application.
type applicationFormView struct {
	App     *cluster.App // nil: a new one
	Slots   []string
	Nodes   []string
	Others  []string // applications that it can start after
	Targets node.RestartTargets
}

// FileModes are who may read the files with codes.
func (applicationFormView) FileModes() []choice {
	return []choice{{Value: cluster.ModeOwner, Words: "The owner (0400)"}, {Value: "0440", Words: "The owner and the group (0440)"}}
}

func newApplicationPage(c *call) error {
	f := newForm("app", map[string]string{"kind": cluster.RestartCommand, "delivery": cluster.DeliverNone, "filemode": cluster.ModeOwner,
		"slots": c.QueryParam("slot")})
	return showApplicationForm(c, nil, f)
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

func applicationPage(c *call, a cluster.App) error {
	return showApplication(c, a, nil)
}

func showApplication(c *call, a cluster.App, f *form) error {
	var obstacle error
	if a.On(c.m.Name()) {
		obstacle = c.m.Apps.CheckRestart(a)
	}
	p := applicationPageOf(c.glance(), a, c.m.Apps.Files(a), obstacle)
	p.Form = f
	return c.show(p)
}

func editApplicationPage(c *call, a cluster.App) error {
	return showApplicationForm(c, &a, formOf(a))
}

func showApplicationForm(c *call, a *cluster.App, f *form) error {
	return c.show(applicationFormOf(c.glance(), a, c.m.Node().RestartTargets(), f))
}

func applicationFormOf(s *situation.Situation, a *cluster.App, targets node.RestartTargets, f *form) page {
	v := applicationFormView{App: a, Slots: slices.Sorted(maps.Keys(s.State.Slots)), Nodes: s.Names(), Others: slices.Sorted(maps.Keys(s.State.Apps)), Targets: targets}
	p := page{Name: "applicationform", Title: "Connect an application", Nav: programsPath, Form: f}
	if a != nil {
		v.Slots, v.Nodes = union(v.Slots, a.Slots), union(v.Nodes, a.Nodes)
		v.Others = slices.DeleteFunc(v.Others, func(name string) bool { return name == a.Name })
		p.Title, p.Crumbs = "Edit "+a.Name, []crumb{{a.Name, paths.Application(a.Name)}}
	}
	p.Data = v
	return p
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

func changeApplication(c *call, old cluster.App) error {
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
			if !a.On(c.m.Name()) && a.Restart.Kind != cluster.RestartNone { // otherwise the next page checks it
				c.warn("The restart method has not been checked, because the application does not run on " + c.m.Name() + ". To check it, open a node in the table.")
			}
			return c.done(paths.Application(a.Name), fmt.Sprintf("Application %s has been saved.", a.Name))
		}
		if f.outdated(err) && old != nil {
			now, err := c.application()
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
	return showApplicationForm(c, old, f)
}

// warnOfCodes says which authentication codes an application keeps although it no longer gets them.
func (c *call) warnOfCodes(before, after cluster.App) {
	if text := explain.KeepsCodes(before, after); text != "" {
		c.warn(text)
	}
}

func removeApplicationDialog(a cluster.App) dialog {
	path := paths.Application(a.Name)
	d := dialog{Title: "Remove " + a.Name, Nav: programsPath, Crumbs: []crumb{{a.Name, path}}, Back: path,
		Text:   []string{"Keyferry no longer restarts the application. The program itself, its keys and its slots are not changed."},
		Fields: []input{confirmNameInput(a.Name)}, Action: path + "/remove", Button: "Remove application", Danger: true}
	if a.Delivery.Delivers() {
		d.Warning = "The program keeps any authentication code that it got, and can use the keys until you replace that code on the page of each slot."
	}
	return d
}

func removeApplicationPage(c *call, a cluster.App) error {
	return c.show(removeApplicationDialog(a).page(newForm("remove", nil)))
}

// removeApplication wants the name typed, so that nobody removes the wrong one.
func removeApplication(c *call, a cluster.App) error {
	show := func(c *call, f *form) error { return c.show(removeApplicationDialog(a).page(f)) }
	return c.typed("remove", a.Name, "To remove the application, type its name: %s.", show, func(*form) error {
		if err := c.m.Apps.Remove(c.Request().Context(), c.actor, a.Name); err != nil {
			return err
		}
		c.warnOfCodes(a, cluster.App{})
		return c.done(programsPath, fmt.Sprintf("Application %s has been removed. The program itself was not changed.", a.Name))
	})
}

func restartApplication(c *call, a cluster.App) error {
	f := c.readForm("restart")
	if a.Restart.Kind == cluster.RestartKubernetes { // takes minutes, and a page tells how far it is
		job, err := c.m.Apps.RestartJob(c.actor, a.Name)
		if err == nil {
			return c.redirect(paths.Job(job.ID))
		}
		return c.again(f, "", err, func(c *call, f *form) error { return showApplication(c, a, f) })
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
	return showApplication(c, a, f)
}

// runMark is how an application stands on a node.
func runMark(r situation.AppState) words.Mark {
	switch {
	case r.NoCode != "" && (r.OK || r.Time.IsZero()):
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "Lacks a code"}
	case r.Restarting:
		return words.Mark{Tone: words.Warn, Icon: "wait", Word: "Restarting"}
	case r.Hold.Stopped():
		return words.Mark{Tone: words.Warn, Icon: "warn", Word: "Restart postponed"}
	case r.Waits != "" || r.Hold.Cause != "":
		return words.Mark{Tone: words.Warn, Icon: "wait", Word: "Waiting"}
	case r.Time.IsZero():
		return words.Mark{Tone: words.Mute, Icon: "free", Word: "No restart yet"}
	}
	return words.RestartMark(r.OK)
}

// application returns the application that the path names, as the user sees it.
func (c *call) application() (cluster.App, error) {
	a, err := c.m.Apps.Get(c.Param("name"))
	return shown(c, a), err
}
