package clientpages

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/api/httpserve"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/node"
	"github.com/keyferry/keyferry/node/coverage/exposure"
	"github.com/keyferry/keyferry/node/slots/apps"
	"github.com/keyferry/keyferry/node/status/paths"
	"github.com/keyferry/keyferry/node/status/situation"
	"github.com/keyferry/keyferry/node/status/words"
	"github.com/keyferry/keyferry/webconf/internal/base"
)

// An applicationRow is one application with its last restarts.
type applicationRow struct {
	model.App
	Runs []situation.AppState
}

// Restartable reports whether Keyferry restarts the application.
func (a applicationRow) Restartable() bool { return a.Restart.Kind != model.RestartNone }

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
		mark := RunMark(r)
		i := slices.IndexFunc(list, func(g appStateGroup) bool { return g.Mark == mark })
		if i < 0 {
			i, list = len(list), append(list, appStateGroup{Mark: mark})
		}
		list[i].Nodes = append(list[i].Nodes, r.Node)
	}
	return list
}

// NewApplicationRow returns an application with its state on each node.
func NewApplicationRow(v *situation.Situation, a model.App) applicationRow {
	return applicationRow{App: a, Runs: v.AppStates(a)}
}

// An applicationView is an application, with what only this node knows of it.
type applicationView struct {
	applicationRow
	Files    []apps.CodeFile
	Obstacle error           // why this node cannot restart it
	Online   map[string]bool // by node
}

// ApplicationPageOf returns the page of an application.
func ApplicationPageOf(s *situation.Situation, a model.App, files []apps.CodeFile, obstacle error) base.Page {
	v := applicationView{NewApplicationRow(s, a), files, obstacle, map[string]bool{}}
	for _, r := range v.Runs {
		v.Online[r.Node] = s.Seen[r.Node].Answers
	}
	return base.Page{Name: "application", Title: "Application " + a.Name, Nav: base.ProgramsPath, Live: true, Data: v}
}

// An applicationFormView is the form that adds or changes an application.
type applicationFormView struct {
	App     *model.App // nil: a new one
	Slots   []string
	Nodes   []string
	Others  []string // applications that it can start after
	Exposed []string // the slots whose CA keys it could newly take with their codes
	Targets node.RestartTargets
}

// FileModes are who may read the files with codes.
func (applicationFormView) FileModes() []base.Choice {
	return []base.Choice{{Value: model.ModeOwner, Words: "The owner (0400)"}, {Value: "0440", Words: "The owner and the group (0440)"}}
}

func newApplicationPage(c *base.Call) error {
	f := base.NewForm("app", map[string]string{"kind": model.RestartCommand, "delivery": model.DeliverNone, "filemode": model.ModeOwner,
		"slots": c.QueryParam("slot")})
	return showApplicationForm(c, nil, f)
}

// ApplicationValues fills the form with what is known of an application.
func ApplicationValues(a model.App) *base.Form {
	d := a.Delivery
	f := base.NewForm("app", map[string]string{"name": a.Name, "version": base.VersionText(a.Version), "kind": a.Restart.Kind, "target": a.Restart.Target,
		"delivery": cmp.Or(d.Kind, model.DeliverNone), "owner": d.Owner, "group": d.Group, "filemode": cmp.Or(d.Mode, model.ModeOwner)})
	f.Values["slots"], f.Values["nodes"], f.Values["after"] = a.Slots, a.Nodes, a.After
	if d.Manual {
		f.Values.Set("manual", "yes")
	}
	return f
}

func applicationPage(c *base.Call, a model.App) error {
	return showApplication(c, a, nil)
}

func showApplication(c *base.Call, a model.App, f *base.Form) error {
	var obstacle error
	if a.On(c.Member.Name()) {
		obstacle = c.Member.Apps.CheckRestart(a)
	}
	p := ApplicationPageOf(c.Glance(), a, c.Member.Apps.Files(a), obstacle)
	p.Form = f
	return c.Show(p)
}

func editApplicationPage(c *base.Call, a model.App) error {
	return showApplicationForm(c, &a, ApplicationValues(a))
}

func showApplicationForm(c *base.Call, a *model.App, f *base.Form) error {
	return c.Show(ApplicationFormOf(c.Glance(), a, c.Member.Node().RestartTargets(), f))
}

// ApplicationFormOf returns the form that changes an application, or adds one if a is nil.
func ApplicationFormOf(s *situation.Situation, a *model.App, targets node.RestartTargets, f *base.Form) base.Page {
	v := applicationFormView{App: a, Slots: slices.Sorted(maps.Keys(s.State.Slots)), Nodes: s.Names(),
		Others: slices.Sorted(maps.Keys(s.State.Apps)), Targets: targets}
	p := base.Page{Name: "applicationform", Title: "Connect an application", Nav: base.ProgramsPath, Form: f}
	if a != nil {
		v.Slots, v.Nodes = union(v.Slots, a.Slots), union(v.Nodes, a.Nodes)
		v.Others = slices.DeleteFunc(v.Others, func(name string) bool { return name == a.Name })
		p.Title, p.Crumbs = "Edit "+a.Name, []base.Crumb{{Text: a.Name, Path: paths.Application(a.Name)}}
	}

	withAllCodes := model.App{Slots: v.Slots, Delivery: model.Delivery{Kind: model.DeliverFile}}
	if a != nil {
		withAllCodes.Name = a.Name
	}
	v.Exposed = exposure.ExposedBy(s.State, withAllCodes)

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
func appOf(f *base.Form, name string) model.App {
	a := model.App{Name: name, Slots: f.Values["slots"], Nodes: f.Values["nodes"], After: f.Values["after"], Restart: model.Restart{Kind: f.Text("kind")},
		Delivery: model.Delivery{Kind: f.Text("delivery")}}
	if a.Delivery.Delivers() {
		a.Delivery.Manual = f.Text("manual") == "yes"
	}
	if a.Delivery.Kind == model.DeliverFile { // the fields stay in the form when something else is chosen
		a.Delivery.Owner, a.Delivery.Group, a.Delivery.Mode = f.Text("owner"), f.Text("group"), f.Text("filemode")
	}
	if a.Restart.Kind != model.RestartNone {
		a.Restart.Target = f.Text("target")
	}
	if a.Slots == nil {
		a.Slots = []string{}
	}
	if a.Nodes == nil {
		a.Nodes = []string{}
	}
	return a
}

func newApplication(c *base.Call) error {
	f := c.ReadForm("app")
	a := appOf(f, f.Text("name"))
	if _, taken := c.Member.State().Apps[a.Name]; taken {
		f.Fail("name", "An application named %q already exists.", a.Name)
	}
	return putApplication(c, a, nil, f, new(uint64))
}

func changeApplication(c *base.Call, old model.App) error {
	f := c.ReadForm("app")
	version, err := f.Version("version")
	if err != nil {
		return err
	}
	return putApplication(c, appOf(f, old.Name), &old, f, version)
}

func putApplication(c *base.Call, a model.App, old *model.App, f *base.Form, replaces *uint64) error {
	if f.OK() {
		err := c.Member.PutApp(c.Request().Context(), c.Caller(), a, replaces, f.Has("domain", "false"))
		if err == nil {
			if !a.On(c.Member.Name()) && a.Restart.Kind != model.RestartNone { // otherwise the next page checks it
				c.Warn("The restart method has not been checked, because the application does not run on " + c.Member.Name() + ". To check it, open a node in the table.")
			}
			return c.Done(paths.Application(a.Name), fmt.Sprintf("Application %s has been saved.", a.Name))
		}
		if f.Outdated(err) && old != nil {
			now, err := findApplication(c)
			if err != nil {
				return err
			}
			old, f.Values = &now, ApplicationValues(now).Values
		} else if f.OK() {
			if err := f.Blame(model.FieldOf(err), err); err != nil {
				return err
			}
		}
	}
	return showApplicationForm(c, old, f)
}

// RemoveApplicationDialog asks whether to remove an application.
func RemoveApplicationDialog(a model.App) base.Dialog {
	path := paths.Application(a.Name)
	return base.Dialog{Title: "Remove " + a.Name, Nav: base.ProgramsPath, Crumbs: []base.Crumb{{Text: a.Name, Path: path}}, Back: path,
		Text:   []string{"Keyferry no longer restarts the application. The program itself, its keys and its slots are not changed."},
		Fields: []base.Input{base.ConfirmNameInput(a.Name)}, Action: path + "/remove", Button: "Remove application", Danger: true}
}

func removeApplicationPage(c *base.Call, a model.App) error {
	return c.Show(RemoveApplicationDialog(a).Page(base.NewForm("remove", nil)))
}

// removeApplication wants the name typed, so that nobody removes the wrong one.
func removeApplication(c *base.Call, a model.App) error {
	show := func(c *base.Call, f *base.Form) error { return c.Show(RemoveApplicationDialog(a).Page(f)) }
	return c.ConfirmByName("remove", a.Name, "To remove the application, type its name: %s.", show, func(*base.Form) error {
		if err := c.Member.Apps.Remove(c.Request().Context(), c.Caller(), a.Name); err != nil {
			return err
		}
		if known := c.Member.Apps.AwaitNewCodes(c.Request().Context(), a.Name, a.Slots); len(known) > 0 {
			c.Warn(words.Sentence(words.StillKnown(known)))
		}
		return c.Done(base.ProgramsPath, fmt.Sprintf("Application %s has been removed. The program itself was not changed.", a.Name))
	})
}

func restartApplication(c *base.Call, a model.App) error {
	f := c.ReadForm("restart")
	if a.Restart.Kind == model.RestartKubernetes { // takes minutes, and a page tells how far it is
		job, err := c.Member.Apps.RestartJob(c.Actor, a.Name)
		if err == nil {
			return c.SeeOther(paths.Job(job.ID))
		}
		return c.ShowAgain(f, "", err, func(c *base.Call, f *base.Form) error { return showApplication(c, a, f) })
	}
	c.ExtendDeadline(httpserve.RestartTimeout)
	r, err := c.Member.Apps.Restart(c.Request().Context(), c.Caller(), a.Name)
	if now, ok := c.Member.State().Apps[a.Name]; ok {
		a = now // with what came of it
	}
	switch {
	case err == nil:
		return c.Done(paths.Application(a.Name), fmt.Sprintf("Application %s has been restarted on %s.", a.Name, c.Member.Name()))
	case r.Detail != "": // it was tried
		f.Fail("", "%s", words.Sentence(err.Error()))
		if !r.Again.IsZero() {
			f.Fail("", "Keyferry tries again %s.", words.Relative(r.Again, time.Now()))
		}
	default:
		if err := f.Blame("", err); err != nil {
			return err
		}
	}
	return showApplication(c, a, f)
}

// RunMark is how an application stands on a node.
func RunMark(r situation.AppState) words.Mark {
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
		return words.Mark{Tone: words.Mute, Icon: "free", Word: "No restart due"}
	}
	return words.RestartMark(r.OK)
}

// findApplication returns the application that the path names, as the user sees it.
func findApplication(c *base.Call) (model.App, error) {
	a, err := c.Member.Apps.Get(c.Param("name"))
	return base.Shown(c, a), err
}
