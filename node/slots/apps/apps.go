package apps

import (
	"cmp"
	"context"
	"crypto"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/keyferry/keyferry/cluster/callers"
	"github.com/keyferry/keyferry/cluster/commands"
	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/base/store"
	"github.com/keyferry/keyferry/node/slots/codefiles"
)

// Apps manages the applications that use slots: it delivers their codes, and restarts them when their keys change.
type Apps struct {
	h        *acts.Host
	cfg      Config
	slots    SlotCodes
	runner   *runner
	codes    *codefiles.Files
	delivery delivery
	wake     chan struct{} // a slot was opened or closed
	boot     string        // see bootID

	reporting  sync.Mutex // keeps reports and turns in order: a report ends the turn before it
	inProgress string     // the application that is being restarted; guarded by reporting

	mu         sync.Mutex
	seen       map[string]bool // by application: whether it was waiting at the last check
	unreported map[string]*commands.ReportRun
}

// KubernetesConfig describes a Kubernetes cluster whose workloads can be restarted.
type KubernetesConfig struct {
	Name      string
	Server    string // https URL of its API
	CAFile    string // certificates to verify it by, PEM; the system's when empty
	TokenFile string // bearer token; read again each time, since tokens of service accounts are renewed
}

// WebhookConfig describes an endpoint that is called to restart an application.
type WebhookConfig struct {
	Name   string
	URL    string // https
	CAFile string // certificates to verify it by, PEM; the system's when empty
}

// Config holds a node's settings for applications.
type Config struct {
	CodesDir   string   // codes for applications; on a file system in memory
	RestartDir string   // commands that restart applications
	Units      []string // systemd units that may be restarted as applications
	Kubernetes []KubernetesConfig
	Webhooks   []WebhookConfig

	Signer  func() (crypto.Signer, error) // signs what is posted to webhooks
	Answers func(node string) bool        // reports whether another node answers
}

// SlotCodes gives applications access to the node's slots.
type SlotCodes interface {
	Opened(slot string) (there, open bool)
	Withheld(app model.App, slot string) string // why the application does not get the code now; empty: it does
	TokenLabel(slot string) string              // the label of its token
	Comes(slot string) bool                     // whether the code will be available in a moment, automatically
	Code(slot string) ([]byte, error)           // ErrSlotClosed if the slot is not open; the caller clears it
}

func New(h *acts.Host, slots SlotCodes, cfg Config) *Apps {
	a := &Apps{h: h, slots: slots, cfg: cfg, runner: newRunner(), codes: codefiles.New(cfg.CodesDir, h.Name(), h.Write), wake: make(chan struct{}, 1),
		boot: bootID(), seen: map[string]bool{}, unreported: map[string]*commands.ReportRun{}}
	r := a.runner
	r.apps = a.localApps
	r.waits = a.waits
	r.run = a.restart
	r.report = a.report
	r.self = h.Self().Actor
	r.takeTurn = a.takeTurn
	r.waiting = func(ctx context.Context, name string) { a.announce(ctx, name, model.TurnWait) }
	return a
}

// SetTargets takes RestartDir, Units, Kubernetes and Webhooks from cfg. A restart that is under way continues.
func (a *Apps) SetTargets(cfg Config) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.cfg.RestartDir = cfg.RestartDir
	a.cfg.Units = cfg.Units
	a.cfg.Kubernetes = cfg.Kubernetes
	a.cfg.Webhooks = cfg.Webhooks
}

// targets returns the configuration for the settings that SetTargets changes.
func (a *Apps) targets() Config {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.cfg
}

// Restarts carries out the restarts that are due.
func (a *Apps) Restarts(ctx context.Context) { a.runner.loop(ctx) }

// Put creates or changes an application. replaces is the version that the actor saw, 0 for a new application, or nil to
// skip the check. It returns model.Changed if the version differs.
func (a *Apps) Put(ctx context.Context, caller callers.Caller, app model.App, replaces *uint64) error {
	// set by the cluster, and not covered by approvals
	app.Version = 0
	app.Runs = nil
	app.Turns = nil
	return a.h.Apply(ctx, &commands.PutApp{App: app, Replaces: replaces}, caller)
}

// Completed returns app with the stored settings in place of those that it leaves out.
func (a *Apps) Completed(app model.App) model.App {
	old := a.h.State().Apps[app.Name]
	if app.Slots == nil {
		app.Slots = old.Slots
	}
	if app.Nodes == nil {
		app.Nodes = old.Nodes
	}
	if app.After == nil {
		app.After = old.After
	}

	app.Restart = cmp.Or(app.Restart, old.Restart, model.Restart{Kind: model.RestartNone})
	app.Delivery = cmp.Or(app.Delivery, old.Delivery)
	return app
}

// Remove forgets an application. The program itself is not touched.
func (a *Apps) Remove(ctx context.Context, caller callers.Caller, name string) error {
	return a.h.Apply(ctx, &commands.RemoveApp{Name: name}, caller)
}

// newCodesWithin is how long AwaitNewCodes waits for the nodes.
const newCodesWithin = 10 * time.Second

// AwaitNewCodes waits until the nodes have replaced the generated codes that an application has lost, and returns the codes of these slots
// that it still knows.
func (a *Apps) AwaitNewCodes(ctx context.Context, name string, slots []string) []state.FormerApp {
	ctx, cancel := context.WithTimeout(ctx, newCodesWithin)
	defer cancel()

	for {
		s, changed := a.h.Cluster.Watch()
		known := []state.FormerApp{}
		for _, label := range slots {
			known = append(known, s.FormerApps(label)...)
		}

		known = slices.DeleteFunc(known, func(f state.FormerApp) bool { return f.Name != name })
		if !slices.ContainsFunc(known, func(f state.FormerApp) bool { return f.Generated }) {
			return known
		}

		select {
		case <-changed:
		case <-ctx.Done():
			return known
		}
	}
}

// List returns the applications, by name.
func (a *Apps) List() []model.App {
	apps := a.h.State().Apps
	list := make([]model.App, 0, len(apps))
	for _, name := range slices.Sorted(maps.Keys(apps)) {
		list = append(list, apps[name])
	}
	return list
}

// Get returns the application with a name.
func (a *Apps) Get(name string) (model.App, error) {
	app, ok := a.h.State().Apps[name]
	if !ok {
		return app, &model.Error{Code: model.NotFound, Message: fmt.Sprintf("there is no application %q", name)}
	}
	return app, nil
}

// Using names the applications of this node that use a slot and can be restarted.
func (a *Apps) Using(slot string) []string {
	names := []string{}
	for name, app := range a.localApps() {
		if slices.Contains(app.Slots, slot) && app.Restart.Kind != model.RestartNone {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Restart restarts an application on this node at a user's request, even if it waits for a slot or for its turn.
// A failed restart is retried.
func (a *Apps) Restart(ctx context.Context, caller callers.Caller, name string) (acts.RestartResult, error) {
	if err := a.restartable(name); err != nil {
		return acts.RestartResult{}, err
	}
	r, err := a.runner.force(ctx, caller, name, "asked for by "+caller.String())
	r.Again = a.runner.next(name)
	if r.Detail != "" {
		err = fmt.Errorf("application %q was not restarted: %w", name, err)
	}
	return r, err
}

// RestartJob runs Restart as a job, because it can take minutes.
func (a *Apps) RestartJob(actor model.Actor, name string) (*acts.Job, error) {
	if err := a.restartable(name); err != nil {
		return nil, err
	}
	return a.h.Jobs.Start("restart", "app/"+name, actor, func(ctx context.Context, pr *acts.Progress) error {
		pr.Say("%s, on node %s", describeRestart(a.h.State().Apps[name].Restart), a.h.Name())
		r, err := a.Restart(ctx, callers.Unreviewed(actor), name)
		if err == nil {
			pr.Say("application %s is up", name)
		} else if !r.Again.IsZero() {
			pr.Say("next attempt at %s", r.Again.UTC().Format(time.RFC3339))
		}
		return err
	}), nil
}

// restartable refuses an application that cannot be restarted on this node.
func (a *Apps) restartable(name string) error {
	if err := a.h.Acts.CheckRehearsal(actRestart); err != nil { // no application counts as local there
		return err
	}

	app, ok := a.h.State().Apps[name]
	switch {
	case !ok:
		return acts.Refusing(&model.Error{Code: model.NotFound, Message: fmt.Sprintf("there is no application %q", name)})
	case app.Restart.Kind == model.RestartNone:
		return acts.Refuse("it is not set how application %q is restarted: set that first", name)
	case !app.On(a.h.Name()):
		return acts.Refuse("application %q does not run on node %s", name, a.h.Name())
	}
	return nil
}

// Again returns when a failed restart on this node is retried automatically, or the zero time.
func (a *Apps) Again(name string) time.Time { return a.runner.next(name) }

// RestartUsers restarts the applications of this node that use a slot, after an import into it. One that has to wait for
// its turn is restarted later, and its result says so.
func (a *Apps) RestartUsers(ctx context.Context, slot string, pr *acts.Progress) []acts.RestartResult {
	results := a.runner.runNow(ctx, importReason(slot), a.Using(slot))
	for i, r := range results {
		results[i].Again = a.runner.next(r.App)
		if r.OK {
			pr.Say("application %s was restarted", r.App)
		} else {
			pr.Say("application %s was not restarted: %s", r.App, r.Detail)
		}
	}
	return results
}

func importReason(slot string) string {
	return "keys, names or certificates were imported into slot " + slot
}

// RestartUsersSoon is like RestartUsers, but waits until keys stop arriving.
func (a *Apps) RestartUsersSoon(slot string, pr *acts.Progress) {
	names := a.Using(slot)
	a.runner.debounce(importReason(slot), names...)
	for _, name := range names {
		pr.Say("application %s is restarted when no more keys arrive", name)
	}
}

// KeysChanged is called after keys, names or certificates of a slot changed on this node. what is the reason: "a key was created".
func (a *Apps) KeysChanged(slot, what string) {
	a.runner.debounce(what+" in slot "+slot, a.Using(slot)...)
}

// CodeChanged is called after the code of a slot was changed: where codes are delivered, the application
// gets the new one and is restarted.
func (a *Apps) CodeChanged(_ context.Context, slot string) {
	a.Nudge()
	var names []string
	apps := a.localApps()
	for _, name := range a.Using(slot) {
		if apps[name].Delivery.Delivers() && a.slots.Withheld(apps[name], slot) == "" {
			names = append(names, name)
		}
	}
	a.runner.schedule(running, "the code of slot "+slot+" was changed", names...)
}

// Nudge is called when a slot was opened or closed.
func (a *Apps) Nudge() { retry.Wake(a.wake) }

// Follow delivers codes, and restarts applications whose slots have been opened.
func (a *Apps) Follow(ctx context.Context) {
	for {
		s, changed := a.h.Cluster.Watch()
		if s.Cluster.ID != "" { // before, there are no applications yet
			a.deliver(ctx)
			a.scheduleOpened()
			a.reportAll(ctx)
			a.claim(ctx)
		}

		select {
		case <-changed:
		case <-a.wake:
		case <-time.After(5 * time.Second):
		case <-ctx.Done():
			return
		}
	}
}

// scheduleOpened schedules the restart of applications that no longer wait for a slot. Applications that this node knew before
// it started count as having waited; new ones do not.
func (a *Apps) scheduleOpened() {
	apps := a.localApps()
	me := a.h.Name()
	var booted, reopened, failed, pending []string
	for name, app := range apps {
		waiting := a.waits(name) != ""
		waited, seen := a.seen[name]
		a.seen[name] = waiting
		if seen && (waiting || !waited) {
			continue
		}

		rec, err := store.Get[appRecord](a.h.Store, store.Apps, name)
		known := seen || err == nil
		run := app.Runs[me]

		_, unfinished := app.Turns[me]
		// opens means that the application has just stopped waiting, or that it uses slots and was known before the daemon started.
		opens := seen || (known && len(app.Slots) > 0)
		switch {
		case waiting:
		case opens && rec.Boot != a.boot:
			booted = append(booted, name)
		case opens:
			reopened = append(reopened, name)
		case known && !run.OK && run.Try > 0 && run.Try < run.Tries:
			failed = append(failed, name)
		case unfinished:
			pending = append(pending, name)
		}

		if !known || (!waiting && rec.Boot != a.boot) {
			if !waiting {
				rec.Boot = a.boot
			}
			if err := a.h.Store.Put(store.Apps, name, rec); err != nil {
				a.h.Log.Error("an application cannot be stored", "application", name, "error", err)
			}
		}
	}

	a.forget(apps)
	a.runner.schedule(down, "its slots are active", booted...)
	a.runner.schedule(maybeDown, "its slots are active", reopened...)
	a.runner.schedule(maybeDown, "its last restart failed before this node was stopped", failed...)
	a.runner.schedule(maybeDown, "its restart was not finished when this node was stopped", pending...)
}

// An appRecord marks an application that this node knows.
type appRecord struct {
	Boot string `json:"boot,omitempty"` // the last boot of the machine in which its slots were open
}

// forget drops the records of removed applications.
func (a *Apps) forget(apps map[string]model.App) {
	for name := range a.seen {
		if _, ok := apps[name]; ok {
			continue
		}
		delete(a.seen, name)
		if err := a.h.Store.Drop(store.Apps, name); err != nil {
			a.h.Log.Error("an application cannot be forgotten", "application", name, "error", err)
		}
	}
}

const actRestart = "app.restart"

// restart restarts an application as an audited act, and reports the result to the cluster.
func (a *Apps) restart(ctx context.Context, app model.App, caller callers.Caller, run model.Run) (tried bool, err error) {
	detail := fmt.Sprintf("node %s: %s; try %d of %d", a.h.Name(), run.Reason, run.Try, run.Tries)
	act := acts.Act{Caller: caller, Permission: model.MayRestartApps, Name: actRestart, Object: "app/" + app.Name, Detail: detail}
	err = a.h.Acts.DoLocally(ctx, act, func() error {
		tried = true
		a.setUnderWay(app.Name)
		defer a.setUnderWay("")
		a.claim(ctx)
		began := time.Now()
		run.Did = describeRestart(app.Restart)
		err := a.restartBy(ctx, app, run.Reason)
		run.Took = int(min(time.Since(began), 24*time.Hour).Milliseconds())
		if run.OK = err == nil; !run.OK {
			run.Detail = acts.Line(err.Error())
		}
		return err
	})

	if !tried {
		run.Detail = acts.Line(err.Error())
		a.h.Log.Error("an application was not restarted", "application", app.Name, "error", err)
	}
	if tried || caller.Actor == a.h.Self().Actor {
		a.report(ctx, app.Name, run)
	}
	return tried, err
}

// report sends the result of a restart to the cluster, now or once there is a quorum.
func (a *Apps) report(ctx context.Context, app string, run model.Run) {
	a.mu.Lock()
	a.unreported[app] = &commands.ReportRun{App: app, Run: run}
	a.mu.Unlock()
	a.reportAll(ctx)
}

func (a *Apps) isUnreported(name string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.unreported[name] != nil
}

func (a *Apps) reportAll(ctx context.Context) {
	if !a.h.Cluster.Status().Quorum {
		return
	}

	a.reporting.Lock()
	defer a.reporting.Unlock()
	a.mu.Lock()
	left := maps.Clone(a.unreported)
	a.mu.Unlock()

	for name, c := range left {
		_, err := a.h.Cluster.Apply(ctx, c, a.h.Self())
		if errors.Is(err, model.NotFound) {
			err = nil
		}

		a.h.Overdue.Tried(acts.DueApp, name, err)
		if err != nil {
			a.h.Log.Warn("the cluster does not know of a restart yet", "application", name, "error", err)
			continue
		}

		a.mu.Lock()
		if a.unreported[name] == c {
			delete(a.unreported, name)
		}
		a.mu.Unlock()
	}
}
