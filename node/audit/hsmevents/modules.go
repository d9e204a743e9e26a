package hsmevents

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/internal/retry"
	"github.com/keyferry/keyferry/node/base/acts"
)

// stableAfter is how long a module must run without a failure before its event ends. A module that crashes in a loop is one event.
const stableAfter = time.Minute

// A Module is an *hsm.Module.
type Module interface {
	Name() string
	PID() int // 0 while it does not run
	Info(context.Context) (hsm.Info, error)
	RecentInfo(context.Context) (hsm.Info, error)
	Fresh(context.Context) (hsm.Info, error)
}

// A failure counts the crashes and failed starts of a module.
type failure struct {
	count int
	first error
}

// ModuleFailed reports that a module has crashed, was ended because it hung, or does not start. It does not block.
func (w *Watcher) ModuleFailed(name string, why error) {
	w.mu.Lock()
	f := w.failures[name]
	if f.count == 0 {
		f.first = why
	}
	f.count++
	w.failures[name] = f
	w.mu.Unlock()
	retry.Wake(w.wake)
}

// checkModules begins and ends the events of modules.
func (w *Watcher) checkModules(now time.Time) {
	w.mu.Lock()
	failures := w.failures
	w.failures = map[string]failure{}
	w.mu.Unlock()

	modules := w.modules()
	for _, mod := range modules {
		name := mod.Name()
		before, begun := w.rec.Failing[name]
		f, failed := failures[name]
		switch {
		case failed:
			w.lastFailed[name] = now
			w.rec.Failing[name] = before + f.count // only the first is stored at once, so that a loop does not wear out the disk
			if !begun {
				w.note(now, model.NoteModuleFailed, "module/"+name, model.Failed, fmt.Sprintf("the module of node/%s has failed: %v", w.h.Name(), f.first))
			}
		case begun && mod.PID() != 0 && now.Sub(w.lastFailed[name]) >= stableAfter && now.Sub(w.started) >= stableAfter:
			delete(w.rec.Failing, name)
			w.note(now, model.NoteModuleWorks, "module/"+name, model.Done,
				fmt.Sprintf("the module of node/%s has run for a minute, after at least %s", w.h.Name(), acts.Plural(before, "failure")))
		}
	}

	// A module that was disabled or removed has an entry for that.
	for name := range w.rec.Failing {
		if !slices.ContainsFunc(modules, func(m Module) bool { return m.Name() == name }) {
			delete(w.rec.Failing, name)
			w.unsaved = true
		}
	}
}
