package apps

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/base/acts"
	"github.com/keyferry/keyferry/node/slots/codefiles"
)

// CodeFile is the code of a slot as an application finds it on this node.
type CodeFile struct {
	Slot    string `json:"slot"`
	Path    string `json:"path"`
	URI     string `json:"uri"` // RFC 7512
	There   bool   `json:"there"`
	Problem string `json:"problem,omitempty"` // why it is not there
}

// delivery holds the result of the last delivery of codes.
type delivery struct {
	running sync.Mutex // one at a time
	stopped bool       // the daemon is stopping; guarded by running

	mu       sync.Mutex
	problems map[string]string // by path; for the directory, why files cannot be removed
}

// Files lists the files from which an application on this node reads the codes of its slots. Each exists while its slot is open.
func (a *Apps) Files(app model.App) []CodeFile {
	if app.Delivery.Kind != model.DeliverFile || !app.On(a.h.Name()) || a.h.IsRehearsal() {
		return nil
	}

	a.delivery.mu.Lock()
	problems := maps.Clone(a.delivery.problems)
	a.delivery.mu.Unlock()

	var list []CodeFile
	for _, label := range app.Slots {
		f := CodeFile{Slot: label, Path: a.codes.Path(app.Name, label), URI: a.codes.URI(app.Name, label, a.slots.TokenLabel(label))}
		if f.There = a.codes.There(app.Name, label); !f.There {
			f.Problem = problems[f.Path]
			switch {
			case a.codes.Dir == "":
				f.Problem = codefiles.ErrNoDir.Error()
			case f.Problem == "":
				f.Problem = cmp.Or(a.slots.Withheld(app, label), "it will be written in a moment")
			}
		}
		list = append(list, f)
	}

	return list
}

var ErrSlotClosed = errors.New("the slot is not active")

// deliver writes the code files of open slots, and removes all others.
func (a *Apps) deliver(ctx context.Context) {
	a.delivery.running.Lock()
	defer a.delivery.running.Unlock()
	if a.delivery.stopped {
		return
	}

	a.delivery.mu.Lock()
	before := a.delivery.problems
	a.delivery.mu.Unlock()

	keep := map[string]bool{}
	problems := map[string]string{}
	apps := a.localApps()
	for _, name := range slices.Sorted(maps.Keys(apps)) {
		app := apps[name]
		if app.Delivery.Kind != model.DeliverFile {
			continue
		}

		for _, label := range app.Slots {
			path := a.codes.Path(name, label)
			// The slot is about to open automatically, as after a start of the daemon, so its file stays.
			if a.slots.Comes(label) {
				keep[path] = true
			}
			if a.slots.Withheld(app, label) != "" {
				continue
			}

			err := a.deliverFile(ctx, app, label)
			if errors.Is(err, ErrSlotClosed) {
				continue // it was closed just now
			}

			if err != nil {
				problems[path] = acts.Line(err.Error())
				if before[path] != problems[path] { // log it once
					a.h.Log.Error("a code cannot be delivered", "application", name, "slot", label, "error", err)
				}
				continue // an old file is removed: its code or its owner may be outdated
			}
			keep[path] = true
		}
	}

	removed, err := a.codes.Sweep(func(app, file string) bool { return keep[a.codes.Dir+"/"+app+"/"+file] })
	for _, path := range removed {
		a.h.Log.Info("the file with a code was removed", "path", path)
	}

	if err != nil {
		problems[a.codes.Dir] = err.Error()
		if before[a.codes.Dir] != problems[a.codes.Dir] {
			a.h.Log.Error("files with codes cannot be removed", "directory", a.codes.Dir, "error", err)
		}
	}

	a.delivery.mu.Lock()
	a.delivery.problems = problems
	a.delivery.mu.Unlock()
}

// StopDelivery removes the code files when the daemon stops, because that closes their slots. Only the files of the slots in
// reopening stay. No file is written afterwards.
func (a *Apps) StopDelivery(reopening []string) {
	a.delivery.running.Lock()
	defer a.delivery.running.Unlock()
	if a.delivery.stopped {
		return
	}
	a.delivery.stopped = true

	removed, err := a.codes.Sweep(func(app, file string) bool {
		return slices.ContainsFunc(reopening, func(label string) bool { return filepath.Base(a.codes.Path(app, label)) == file })
	})
	for _, path := range removed {
		a.h.Log.Info("the file with a code was removed", "path", path)
	}

	if err != nil {
		a.h.Log.Error("files with codes cannot be removed", "directory", a.codes.Dir, "error", err)
	}
}

// deliverFile writes the code of a slot to a file. A write is audited; finding the file up to date is not.
func (a *Apps) deliverFile(ctx context.Context, app model.App, label string) error {
	code, err := a.slots.Code(label)
	if err != nil {
		return err
	}
	defer clear(code)
	return a.codes.Put(app.Name, label, code, app.Delivery, func(write func() error) error {
		detail := "the code of slot " + label + " to " + a.codes.Path(app.Name, label) + ", node " + a.h.Name()
		act := acts.Act{Caller: a.h.Self(), Permission: model.MayRestartApps, Name: "app.deliver", Object: "app/" + app.Name, Detail: detail}
		return a.h.Acts.DoLocally(ctx, act, write)
	})
}

// FileProblem returns an error if a code of the application could not be delivered.
func (a *Apps) FileProblem(app model.App) error {
	a.delivery.mu.Lock()
	defer a.delivery.mu.Unlock()
	for _, label := range app.Slots {
		if p := a.delivery.problems[a.codes.Path(app.Name, label)]; p != "" {
			return fmt.Errorf("the code of slot %s was not delivered: %s", label, p)
		}
	}
	return nil
}

// stdinCodes returns the codes of an application's open slots for the standard input of its restart command:
// label, tab, code, newline. The caller clears the result.
func (a *Apps) stdinCodes(app model.App) ([]byte, error) {
	const maxLine = 32 + 1 + hsm.MaxCode + 1
	b := make([]byte, 0, maxLine*len(app.Slots)) // never reallocated, so that no copy is left behind
	for _, label := range app.Slots {
		if a.slots.Withheld(app, label) != "" {
			continue
		}

		code, err := a.slots.Code(label)
		if errors.Is(err, ErrSlotClosed) {
			continue
		}
		if err == nil && bytes.ContainsAny(code, "\n\r\x00") {
			err = errors.New("the code of slot " + label + " contains a line end and cannot be delivered in lines: use a file")
		}
		if err != nil {
			clear(code)
			clear(b)
			return nil, err
		}
		b = append(append(append(append(b, label...), '\t'), code...), '\n')
		clear(code)
	}

	return b, nil
}
