// This file picks the profile for each operation. A profile (hsm.Profile) lists the quirks of a maker's module, and behind a
// proxy, tokens of several makers share one worker process. So an operation on such a token runs on a copy of the worker that has
// the profile of that token, and shares all locks and state.

package tokens

import (
	"reflect"

	"github.com/keyferry/keyferry/hsm"
)

// useProfile sets the profile of a worker and its library.
func (w *Worker) useProfile(p hsm.Profile) {
	w.Profile = p
	w.Lib.Profile = p
	w.Lib.WellBehaved = p.Complete || p.Copies
}

// WorkerFor returns the worker for the arguments of an operation. They name a token by the field Serial, or a transfer by Session.
func (w *Worker) WorkerFor(args any) *Worker {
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
		if tr := w.FindTransfer(session.Uint()); tr != nil {
			return w.workerForToken(tr.TokenSerial(), "")
		}
	}
	return w
}

// workerForToken returns the copy of the worker for a token. A token that is logged in keeps the copy that has opened it.
func (w *Worker) workerForToken(address, label string) *Worker {
	if forToken, known := w.workerByToken.Load(address); known && w.OpenTokenBySerial(address) != nil {
		return forToken.(*Worker)
	}

	info := *w.described.Load()
	t, err := info.Find(address, label)
	if err != nil { // the token may have appeared since the last description of the module
		info, _ = w.Info(hsm.Empty{})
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
func (w *Worker) withProfile(p hsm.Profile) *Worker {
	// A card that was absent when this worker started gets no family here. The daemon starts a new worker for it.
	if p.Family != w.Profile.Family {
		p.Family = ""
	}
	if reflect.DeepEqual(p, w.Profile) {
		return w
	}

	forToken := *w
	library := *w.Lib
	forToken.Lib = &library
	library.IdentityOf = forToken.identityOf
	library.NoteWrite = forToken.noteWrite
	forToken.useProfile(p)
	return &forToken
}
