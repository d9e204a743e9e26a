package worker

import (
	"reflect"

	"github.com/keyferry/keyferry/hsm"
)

// Behind a proxy, tokens of several makers share a worker. An operation on one of them runs in a view: a copy of the worker that
// has the profile of that token, and shares all locks and state.

// useProfile sets the profile of a worker and its library.
func (w *worker) useProfile(p hsm.Profile) {
	w.profile = p
	w.ctx.profile = p
	w.ctx.tidy = p.Complete || p.Copies
}

// viewFor returns the worker for the arguments of an operation. They name a token by the field Serial, or a transfer by Session.
func (w *worker) viewFor(args any) *worker {
	fields := reflect.ValueOf(args)
	if !w.origin.showsOthers || fields.Kind() != reflect.Struct {
		return w
	}
	if serial := fields.FieldByName("Serial"); serial.IsValid() {
		label := ""
		if known := fields.FieldByName("Label"); known.IsValid() {
			label = known.String()
		}
		return w.viewOf(serial.String(), label)
	}
	if session := fields.FieldByName("Session"); session.IsValid() {
		if tr, err := w.inProgress(session.Uint()); err == nil {
			return w.viewOf(tr.serial, "")
		}
	}
	return w
}

// viewOf returns the worker for a token. An open token keeps the one that has opened it.
func (w *worker) viewOf(address, label string) *worker {
	if view, known := w.views.Load(address); known && w.opened(address) != nil {
		return view.(*worker)
	}

	info := *w.described.Load()
	t, err := info.Find(address, label)
	if err != nil { // it may have come since
		info, _ = w.info(hsm.Empty{})
		t, err = info.Find(address, label)
	}
	if err != nil {
		return w // the operation reports that
	}

	view := w.withProfile(info.ProfileOf(t))
	w.views.Store(address, view)
	return view
}

func (w *worker) withProfile(p hsm.Profile) *worker {
	if p.Family != w.profile.Family { // the daemon starts a new worker for a card that was absent at the start of this one
		p.Family = ""
	}
	if reflect.DeepEqual(p, w.profile) {
		return w
	}

	view, library := *w, *w.ctx
	view.ctx = &library
	library.identityOf = view.identityOf
	library.wrote = view.wrote
	view.useProfile(p)
	return &view
}
