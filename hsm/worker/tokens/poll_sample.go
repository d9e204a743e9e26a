// This file finds out with few calls whether a module hides objects from a process that has run for some time. A new worker counts the
// objects of a token and reads a few, and the module's own worker looks for the same. listing_digest.go compares all of them.

package worker

import (
	"bytes"
	"math/rand/v2"
	"slices"

	"github.com/keyferry/keyferry/hsm/internal/poll"
	"github.com/miekg/pkcs11"
)

// sampled is how many objects a sample has from the end of the search, where most modules put new ones, and how many from the rest.
const sampled = 3

// sample counts the objects that this process sees on a token, and reads some.
func (w *worker) sample(a poll.SampleArgs) (reply poll.Sample, err error) {
	token, err := w.findToken(a.Serial, a.Label)
	if err != nil {
		return reply, err
	}

	s, err := w.newSession(token.SlotID)
	if err != nil {
		return reply, failure("token "+a.Serial, err)
	}
	defer w.closeSession(s)

	handles, err := w.searchComparable(s, a.LoggedIn)
	if err != nil {
		return reply, failure("token "+a.Serial, err)
	}
	reply.Count = len(handles)

	older := handles[:max(0, len(handles)-sampled)]
	rand.Shuffle(len(older), func(i, j int) { older[i], older[j] = older[j], older[i] })

	w.lock.RLock()
	defer w.lock.RUnlock()
	for _, h := range handles[max(0, len(handles)-2*sampled):] {
		o := w.read(s, h)
		if o.incomplete || o.values == nil || isTemporaryID(o.values[pkcs11.CKA_ID]) {
			continue
		}

		values := map[uint][]byte{}
		for _, attribute := range comparedAttributes {
			values[attribute] = o.values[attribute]
		}
		reply.Objects = append(reply.Objects, poll.Object{Class: o.class, Values: values})
	}
	return reply, nil
}

// searchComparable returns the objects that two processes can compare: the public ones, or all if both are logged in.
func (w *worker) searchComparable(s pkcs11.SessionHandle, loggedIn bool) ([]pkcs11.ObjectHandle, error) {
	template := attributes{attr(pkcs11.CKA_TOKEN, true)}
	if !loggedIn {
		template = append(template, attr(pkcs11.CKA_PRIVATE, false))
	}

	w.lock.RLock()
	defer w.lock.RUnlock()
	handles, err := w.lib.search(s, template)
	if err != nil && !isTransient(err) { // not all modules search by CKA_PRIVATE; the objects of the sample are still compared
		handles, err = w.searchAll(s)
	}
	return slices.DeleteFunc(handles, inFile), err
}

// shows reports whether this process sees what another has seen. If that was not logged in, it may well have seen less.
func (w *worker) shows(a poll.ShowsArgs) (shown bool, err error) {
	err = w.withSession(a.Serial, func(t *openToken, s pkcs11.SessionHandle) error {
		handles, err := w.searchComparable(s, a.LoggedIn)
		if err != nil {
			return err
		}

		counted := len(handles) == a.Sample.Count || (!a.LoggedIn && len(handles) > a.Sample.Count)
		shown = counted && !slices.ContainsFunc(a.Sample.Objects, func(o poll.Object) bool { return !t.lists(o) && !w.finds(t, s, o) })
		return nil
	})
	return shown, failure("token "+a.Serial, err)
}

// matches reports whether an object is the one that another process has read.
func (o object) matches(other poll.Object) bool {
	differs := func(attribute uint) bool { return !bytes.Equal(o.values[attribute], other.Values[attribute]) }
	return o.class == other.Class && !slices.ContainsFunc(comparedAttributes, differs)
}

// lists reports whether the listing has an object.
func (t *openToken) lists(wanted poll.Object) bool {
	t.cacheLock.Lock()
	defer t.cacheLock.Unlock()
	for _, o := range t.cache.objects {
		if o.matches(wanted) {
			return true
		}
	}
	return false
}

// finds searches for an object that the listing lacks, as after a change of its name, and queues it for the next scan.
func (w *worker) finds(t *openToken, s pkcs11.SessionHandle, wanted poll.Object) bool {
	template := attributes{attr(pkcs11.CKA_TOKEN, true), attr(pkcs11.CKA_CLASS, wanted.Class)}
	for _, attribute := range namesOfOthers {
		if name := wanted.Values[attribute]; len(name) > 0 { // modules disagree on what an empty value matches
			template = append(template, attr(attribute, name))
		}
	}

	w.lock.RLock()
	defer w.lock.RUnlock()
	handles, _ := w.lib.search(s, template) // after a failure, all objects are compared
	for _, h := range handles[:min(len(handles), maxSharedLabel)] {
		if w.read(s, h).matches(wanted) {
			t.maybeChanged.add(h)
			return true
		}
	}
	return false
}
