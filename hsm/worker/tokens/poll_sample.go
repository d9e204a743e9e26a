// This file finds out with few calls whether a module hides objects from a process that has run for some time. A new worker counts the
// objects of a token and reads a few, and the module's own worker looks for the same. listing_digest.go compares all of them.

package tokens

import (
	"bytes"
	"math/rand/v2"
	"slices"

	"github.com/keyferry/keyferry/hsm/internal/poll"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// sampled is how many objects a sample has from the end of the search, where most modules put new ones, and how many from the rest.
const sampled = 3

// Sample counts the objects that this process sees on a token, and reads some.
func (w *Worker) Sample(a poll.SampleArgs) (reply poll.Sample, err error) {
	token, err := w.findToken(a.Serial, a.Label)
	if err != nil {
		return reply, err
	}

	s, err := w.newSession(token.SlotID)
	if err != nil {
		return reply, p11.Failure("token "+a.Serial, err)
	}
	defer w.CloseSession(s)

	handles, err := w.searchComparable(s, a.LoggedIn)
	if err != nil {
		return reply, p11.Failure("token "+a.Serial, err)
	}
	reply.Count = len(handles)

	older := handles[:max(0, len(handles)-sampled)]
	rand.Shuffle(len(older), func(i, j int) { older[i], older[j] = older[j], older[i] })

	w.Lock.RLock()
	defer w.Lock.RUnlock()
	for _, h := range handles[max(0, len(handles)-2*sampled):] {
		o := w.Read(s, h)
		if o.Incomplete || o.Values == nil || p11.IsTemporaryID(o.Values[pkcs11.CKA_ID]) {
			continue
		}

		values := map[uint][]byte{}
		for _, attribute := range comparedAttributes {
			values[attribute] = o.Values[attribute]
		}
		reply.Objects = append(reply.Objects, poll.Object{Class: o.Class, Values: values})
	}
	return reply, nil
}

// searchComparable returns the objects that two processes can compare: the public ones, or all if both are logged in.
func (w *Worker) searchComparable(s pkcs11.SessionHandle, loggedIn bool) ([]pkcs11.ObjectHandle, error) {
	template := p11.Attributes{p11.Attr(pkcs11.CKA_TOKEN, true)}
	if !loggedIn {
		template = append(template, p11.Attr(pkcs11.CKA_PRIVATE, false))
	}

	w.Lock.RLock()
	defer w.Lock.RUnlock()
	handles, err := w.Lib.Search(s, template)
	if err != nil && !p11.IsTransient(err) { // not all modules search by CKA_PRIVATE; the objects of the sample are still compared
		handles, err = w.SearchAll(s)
	}
	return slices.DeleteFunc(handles, p11.InFile), err
}

// Shows reports whether this process sees what another has seen. If that was not logged in, it may well have seen less.
func (w *Worker) Shows(a poll.ShowsArgs) (shown bool, err error) {
	err = w.WithSession(a.Serial, func(t *OpenToken, s pkcs11.SessionHandle) error {
		handles, err := w.searchComparable(s, a.LoggedIn)
		if err != nil {
			return err
		}

		counted := len(handles) == a.Sample.Count || (!a.LoggedIn && len(handles) > a.Sample.Count)
		shown = counted && !slices.ContainsFunc(a.Sample.Objects, func(o poll.Object) bool { return !t.lists(o) && !w.finds(t, s, o) })
		return nil
	})
	return shown, p11.Failure("token "+a.Serial, err)
}

// matchesSample reports whether an object is the one that another process has read.
func matchesSample(o p11.Object, other poll.Object) bool {
	differs := func(attribute uint) bool { return !bytes.Equal(o.Values[attribute], other.Values[attribute]) }
	return o.Class == other.Class && !slices.ContainsFunc(comparedAttributes, differs)
}

// lists reports whether the listing has an object.
func (t *OpenToken) lists(wanted poll.Object) bool {
	t.CacheLock.Lock()
	defer t.CacheLock.Unlock()
	for _, o := range t.Cache.Objects {
		if matchesSample(o, wanted) {
			return true
		}
	}
	return false
}

// finds searches for an object that the listing lacks, as after a change of its name, and queues it for the next scan.
func (w *Worker) finds(t *OpenToken, s pkcs11.SessionHandle, wanted poll.Object) bool {
	template := p11.Attributes{p11.Attr(pkcs11.CKA_TOKEN, true), p11.Attr(pkcs11.CKA_CLASS, wanted.Class)}
	for _, attribute := range namesOfOthers {
		if name := wanted.Values[attribute]; len(name) > 0 { // modules disagree on what an empty value matches
			template = append(template, p11.Attr(attribute, name))
		}
	}

	w.Lock.RLock()
	defer w.Lock.RUnlock()
	handles, _ := w.Lib.Search(s, template) // after a failure, all objects are compared
	for _, h := range handles[:min(len(handles), maxSharedLabel)] {
		if matchesSample(w.Read(s, h), wanted) {
			t.maybeChanged.add(h)
			return true
		}
	}
	return false
}
