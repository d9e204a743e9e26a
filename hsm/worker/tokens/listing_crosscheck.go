// This file makes sure that a listing (the worker's cache of a token's objects) misses no object. One search does not prove that
// an object is absent: wolfPKCS11 returns at most ten objects, and reports success. So the search for all objects is checked
// against three other sources: a search for each class, the handles that the worker already knows, and the IDs and labels that the
// daemon remembers. Whatever any of them finds is listed.

package tokens

import (
	"maps"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// listedClasses are the classes of the objects in a listing.
var listedClasses = []uint{pkcs11.CKO_PRIVATE_KEY, pkcs11.CKO_SECRET_KEY, pkcs11.CKO_PUBLIC_KEY, pkcs11.CKO_CERTIFICATE, pkcs11.CKO_DATA}

// A checkedSearch is the result of a search for all objects, after it was checked against the other sources.
type checkedSearch struct {
	handles      []pkcs11.ObjectHandle
	omitsObjects bool // the search for all objects has left some out, so each later one is checked
	incomplete   bool // the searches by class may have left out objects, too
}

// A handleSet is a set of object handles.
type handleSet map[pkcs11.ObjectHandle]bool

func setOf(handles []pkcs11.ObjectHandle) handleSet {
	set := make(handleSet, len(handles))
	for _, h := range handles {
		set[h] = true
	}
	return set
}

// notContained returns those of the handles that are not in the set, sorted and without duplicates.
func (set handleSet) notContained(handles []pkcs11.ObjectHandle) []pkcs11.ObjectHandle {
	others := slices.DeleteFunc(slices.Clone(handles), func(h pkcs11.ObjectHandle) bool { return set[h] })
	slices.Sort(others)
	return slices.Compact(others)
}

// A searchResult is what a search for all objects has found, with the reasons to check it.
type searchResult struct {
	found    []pkcs11.ObjectHandle
	files    int                   // number of SoftHSM's object files before the search; zero if they cannot be counted
	expected []pkcs11.ObjectHandle // objects that were written, or found by ID or label, before the search
	thorough bool                  // the caller relies on the result, even if it is the same as before
}

// crossCheck checks the result of a search for all objects. If that is the same as last time, it makes no PKCS#11 call, unless r
// or an earlier check gives a reason. The caller holds OpenToken.CacheLock.
func (w *Worker) crossCheck(s pkcs11.SessionHandle, c *Listing, r searchResult) (checkedSearch, error) {
	if !c.omitsObjects && !r.thorough && len(r.expected) == 0 && slices.Equal(r.found, c.handles) {
		return checkedSearch{handles: r.found}, nil
	}

	found := setOf(r.found)
	vanished := found.notContained(c.readable())
	missed := found.notContained(slices.Concat(vanished, r.expected))
	if !c.omitsObjects {
		var err error
		missed, err = w.stillStored(s, missed)
		if err != nil {
			return checkedSearch{}, err
		}

		counted := r.files > 0 && r.files == len(r.found)
		if len(missed) == 0 && (counted || (!r.thorough && len(vanished) == 0)) {
			return checkedSearch{handles: r.found}, nil
		}
	}

	return w.completeSearch(s, c, r.found, missed)
}

// completeSearch adds to the result of a search what the searches by class find, and those handles in missed that are still valid.
// missed has the objects that the search should have found, and did not.
func (w *Worker) completeSearch(s pkcs11.SessionHandle, c *Listing, found, missed []pkcs11.ObjectHandle) (checkedSearch, error) {
	classes, err := w.searchClasses(s, listedClasses)
	if err != nil {
		return checkedSearch{}, err
	}

	byClass := setOf(found).notContained(classes.handles)
	byHandle, err := w.stillStored(s, setOf(byClass).notContained(missed))
	if err != nil {
		return checkedSearch{}, err
	}
	if len(byClass) == 0 && len(byHandle) > 0 && w.answersFromCache(s, c, byHandle) {
		byHandle = setOf(c.handles).notContained(byHandle) // trust only the handles that were just written, or found by ID or label
	}
	if len(byClass)+len(byHandle) == 0 {
		return checkedSearch{handles: found, omitsObjects: c.omitsObjects && classes.failed, incomplete: c.omitsObjects && classes.failed}, nil
	}

	// Another program may have created these objects after the first search. Then a second one finds them.
	var again []pkcs11.ObjectHandle
	err = w.WithReadLock(func() (err error) {
		again, err = w.SearchAll(s)
		return err
	})
	if err != nil {
		return checkedSearch{}, err
	}
	second := setOf(again)
	onlyByHandle := len(second.notContained(byHandle)) > 0
	omitsObjects := onlyByHandle || len(second.notContained(byClass)) > 0

	// If the module limits its results, the limit is the number that it has just returned. A class with fewer objects is complete.
	atLimit := classes.failed || classes.most >= len(again)
	return checkedSearch{handles: slices.Concat(found, byClass, byHandle), omitsObjects: omitsObjects, incomplete: onlyByHandle || (omitsObjects && atLimit)}, nil
}

// classResults are the results of one search for each class.
type classResults struct {
	handles []pkcs11.ObjectHandle
	most    int  // the largest number of objects in one class
	failed  bool // a search has failed, as in some modules for a class that they do not support
}

// searchClasses searches for the token objects of each class, on a network HSM at once. Only a transient error is returned.
func (w *Worker) searchClasses(s pkcs11.SessionHandle, classes []uint) (classResults, error) {
	results := make([][]pkcs11.ObjectHandle, len(classes))
	errs := make([]error, len(classes))
	t := w.openTokenInSlot(w.Lib.SlotOf(s))
	w.ForEachParallel(t, s, len(classes), func(w *Worker, s pkcs11.SessionHandle, i int) bool {
		results[i], errs[i] = w.searchStored(s, p11.Attr(pkcs11.CKA_CLASS, classes[i]))
		return errs[i] == nil
	})

	var r classResults
	for i, found := range results {
		err := errs[i]
		if p11.IsTransient(err) {
			return r, err
		}
		r.handles = append(r.handles, found...)
		r.most = max(r.most, len(found))
		r.failed = r.failed || err != nil
	}
	return r, nil
}

// searchStored returns the token objects with an attribute.
func (w *Worker) searchStored(s pkcs11.SessionHandle, a *pkcs11.Attribute) ([]pkcs11.ObjectHandle, error) {
	w.Lock.RLock()
	defer w.Lock.RUnlock()
	return w.Lib.SearchIf(s, p11.Attributes{p11.Attr(pkcs11.CKA_TOKEN, true), a})
}

// stillStored returns the handles that belong to objects on the token. A handle may have been reused. Its new object is then listed
// instead of the old one, as when a search finds it.
func (w *Worker) stillStored(s pkcs11.SessionHandle, handles []pkcs11.ObjectHandle) ([]pkcs11.ObjectHandle, error) {
	var stored []pkcs11.ObjectHandle
	advance := w.progressReporter()
	for _, h := range handles {
		advance()
		var got map[uint][]byte
		err := w.WithReadLock(func() (err error) {
			got, err = w.Direct.Attributes(s, h, []uint{pkcs11.CKA_CLASS, pkcs11.CKA_TOKEN})
			return err
		})
		if p11.IsTransient(err) {
			return nil, p11.InCall("C_GetAttributeValue", err)
		}

		// Modules use many different errors for a handle that is gone, so any other error counts as that.
		class, told := p11.Object{Values: got}.Ulong(pkcs11.CKA_CLASS)
		if err == nil && told && p11.IsStored(got) && slices.Contains(listedClasses, class) {
			stored = append(stored, h)
		}
	}

	return stored, nil
}

// readable returns the handles of the known objects that could be read.
func (c *Listing) readable() []pkcs11.ObjectHandle {
	return slices.DeleteFunc(slices.Collect(maps.Keys(c.Objects)), func(h pkcs11.ObjectHandle) bool { return c.Objects[h].Values == nil })
}

// matchesFileCount reports whether the last search has found as many objects as the SoftHSM token has object files. That proves
// that it has left out none.
func (c *Listing) matchesFileCount() bool {
	return !c.incomplete && c.surplus.files > 0 && c.surplus.files == c.surplus.found
}

// searchForNames searches for each of the IDs and labels, and adds the objects that the listing lacks. The caller holds
// OpenToken.CacheLock, and has just refreshed the listing.
func (w *Worker) searchForNames(t *OpenToken, s pkcs11.SessionHandle, names hsm.Names) error {
	c := &t.Cache
	if c.matchesFileCount() {
		return nil
	}

	listed := setOf(c.handles)
	more := false
	advance := w.progressReporter()
	for n := range nameSet(names) {
		advance()
		if n.value == "" { // modules disagree on what an empty value matches
			continue
		}
		found, err := w.searchStored(s, p11.Attr(n.attribute, n.value))
		if err != nil {
			return err
		}
		for _, h := range listed.notContained(found) {
			c.Expected.add(h)
			more = true
		}
	}

	if !more {
		return nil
	}

	c.folder.forget() // so that the refresh searches the token, even if no file has changed
	return w.RefreshListing(t, s, ScanNew)
}

func nameSet(names hsm.Names) map[ObjectName]bool {
	set := map[ObjectName]bool{}
	for _, id := range names.IDs {
		set[byID(id)] = true
	}
	for _, label := range names.Labels {
		set[byLabel(label)] = true
	}
	return set
}
