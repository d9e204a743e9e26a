// This file picks the profile for each operation. A profile (hsm.Profile) lists the quirks of a maker's module, and behind a
// proxy, tokens of several makers share one worker process. So an operation on such a token runs on a copy of the worker that has
// the profile of that token, and shares all locks and state.

package worker

import (
	"reflect"

	"github.com/keyferry/keyferry/hsm"
)

// useProfile sets the profile of a worker and its library.
func (w *worker) useProfile(p hsm.Profile) {
	w.profile = p
	w.lib.profile = p
	w.lib.wellBehaved = p.Complete || p.Copies
}

// workerFor returns the worker for the arguments of an operation. They name a token by the field Serial, or a transfer by Session.
func (w *worker) workerFor(args any) *worker {
	fields := reflect.ValueOf(args)
	if !w.origin.showsOthers || fields.Kind() != reflect.Struct {
		return w
	}

	if serial := fields.FieldByName("Serial"); serial.IsValid() {
		label := ""
		if known := fields.FieldByName("Label"); known.IsValid() {
			label = known.String()
		}
		return w.workerForToken(serial.String(), label)
	}

	if session := fields.FieldByName("Session"); session.IsValid() {
		if tr, err := w.transferByID(session.Uint()); err == nil {
			return w.workerForToken(tr.serial, "")
		}
	}
	return w
}

// workerForToken returns the copy of the worker for a token. A token that is logged in keeps the copy that has opened it.
func (w *worker) workerForToken(address, label string) *worker {
	if forToken, known := w.workerByToken.Load(address); known && w.openTokenBySerial(address) != nil {
		return forToken.(*worker)
	}

	info := *w.described.Load()
	t, err := info.Find(address, label)
	if err != nil { // the token may have appeared since the last description of the module
		info, _ = w.info(hsm.Empty{})
		t, err = info.Find(address, label)
	}
	if err != nil {
		return w // the operation itself reports the missing token
	}

	forToken := w.withProfile(info.ProfileOf(t))
	w.workerByToken.Store(address, forToken)
	return forToken
}

// withProfile returns a copy of the worker and its library with another profile, or w if that is the same.
func (w *worker) withProfile(p hsm.Profile) *worker {
	// A card that was absent when this worker started gets no family here. The daemon starts a new worker for it.
	if p.Family != w.profile.Family {
		p.Family = ""
	}
	if reflect.DeepEqual(p, w.profile) {
		return w
	}

	forToken := *w
	library := *w.lib
	forToken.lib = &library
	library.identityOf = forToken.identityOf
	library.noteWrite = forToken.noteWrite
	forToken.useProfile(p)
	return &forToken
}
