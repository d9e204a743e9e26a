// This file finds changed objects on large tokens. The worker caches a token's objects in a listing, and PKCS#11 does not report
// what other programs change. Comparing all objects takes thousands of calls, and unlike with SoftHSM, no files show that nothing
// has changed. So the functions here compare or search without holding the listing's lock, and only queue the handles that may
// differ, in openToken.maybeChanged. The next refresh of the listing reads those again.

package worker

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

const (
	// largeToken is the number of objects above which a token is large.
	largeToken = 128
	// maxSearches is the largest number of IDs and labels that are searched for one by one. A device may need linear time for each.
	maxSearches = 32
)

// mayBeLargeHSM reports whether the module may be that of a large HSM, and not software, a card or a YubiHSM. The searches of
// small devices read every object anyway.
func (w *worker) mayBeLargeHSM() bool {
	return !w.profile.Software && !w.profile.OnCard() && w.profile.Family == ""
}

// A listingLock is a mutex that counts its waiters, so that a long comparison (listing_round.go) can stop and let them in.
type listingLock struct {
	mu      sync.Mutex
	waiting atomic.Int32
}

func (l *listingLock) Lock() {
	l.waiting.Add(1)
	defer l.waiting.Add(-1)
	l.mu.Lock()
}

func (l *listingLock) Unlock() { l.mu.Unlock() }

// A handleQueue collects object handles until somebody takes them. It is safe for concurrent use.
type handleQueue struct {
	mu      sync.Mutex
	handles []pkcs11.ObjectHandle
}

func (l *handleQueue) add(handles ...pkcs11.ObjectHandle) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.handles = append(l.handles, handles...)
}

func (l *handleQueue) isEmpty() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.handles) == 0
}

// take returns the handles, and forgets them.
func (l *handleQueue) take() []pkcs11.ObjectHandle {
	l.mu.Lock()
	defer l.mu.Unlock()
	handles := l.handles
	l.handles = nil
	return handles
}

// markChangedIn empties the queue, and marks its objects in a listing so that they are read again. The caller holds
// openToken.cacheLock.
func (l *handleQueue) markChangedIn(c *listing) {
	for _, h := range l.take() {
		if o, known := c.objects[h]; known {
			o.maybeChanged = true
			c.put(h, o)
		}
	}
}

// noteWrite records that this worker has changed or created an object, so that the next refresh of the listing looks at it. A new
// object may have the handle of a deleted one.
func (w *worker) noteWrite(s pkcs11.SessionHandle, h pkcs11.ObjectHandle) {
	t := w.openTokenInSlot(w.lib.slotOf(s))
	if t == nil {
		return
	}
	t.cache.expected.add(h)
	if w.mayBeLargeHSM() {
		t.maybeChanged.add(h)
	}
}

// ifLarge calls f in a new session if the token is large, and reports whether it is. Only a listing shows that, so it waits for
// the first one. If it has made that listing itself, it does not call f, because nothing is left to compare.
func (w *worker) ifLarge(serial string, f func(*openToken, pkcs11.SessionHandle) error) (bool, error) {
	t := w.openTokenBySerial(serial)
	if t == nil || !w.mayBeLargeHSM() {
		return false, nil
	}

	if !t.listedOnce.Load() {
		first := false
		err := w.withListing(serial, func(t *openToken, s pkcs11.SessionHandle) error {
			if first = t.cache.generation == 0; !first {
				return nil
			}
			return w.refreshListing(t, s, scanNew)
		})
		if err != nil || first {
			return t.large.Load(), err
		}
	}

	if !t.large.Load() {
		return false, nil
	}

	return true, w.withSpareSession(serial, f)
}

// compareIfLarge calls compareAll if the token is large, as ifLarge does.
func (w *worker) compareIfLarge(serial string, level readLevel) (bool, error) {
	return w.ifLarge(serial, func(t *openToken, s pkcs11.SessionHandle) error {
		w.compareAll(t, s, level)
		return nil
	})
}

// knownObjects returns a snapshot of the listing's objects. It shares their attribute values, which are never modified.
func (t *openToken) knownObjects() objectMap {
	t.cacheLock.Lock()
	defer t.cacheLock.Unlock()
	return maps.Clone(t.cache.objects)
}

// compareAll compares all known objects with the token, and queues those that differ.
func (w *worker) compareAll(t *openToken, s pkcs11.SessionHandle, level readLevel) {
	known := t.knownObjects()
	handles := slices.Collect(maps.Keys(known))
	w.readEach(t, s, len(handles), func(s pkcs11.SessionHandle, i int) bool {
		h := handles[i]
		was := known[handles[i]]
		differs := (level == readFull && !w.readAgain(s, h, was).equal(was)) || (level == readNames && was.values != nil && w.renamed(s, h, was))
		if differs {
			t.maybeChanged.add(h)
		}
		return !differs
	})
}

// compareNamed queues the objects that have one of the IDs or labels now, or had it in the listing, and may have changed. Where
// searches cannot tell that, it compares the IDs and labels of all objects.
func (w *worker) compareNamed(t *openToken, s pkcs11.SessionHandle, names hsm.Names) {
	wanted := slices.Collect(maps.Keys(nameSet(names)))
	if len(wanted) > maxSearches || !w.findsNames(t, s) || !w.compareBySearch(t, s, wanted) {
		w.compareAll(t, s, readNames)
	}
}

// compareBySearch searches for IDs and labels, and queues the objects on which the results and the listing disagree. It reports
// whether all searches have worked.
func (w *worker) compareBySearch(t *openToken, s pkcs11.SessionHandle, names []objectName) bool {
	found := make([]handleSet, len(names))
	worked := make([]bool, len(names))
	w.forEachParallel(t, s, len(names), func(w *worker, s pkcs11.SessionHandle, i int) bool {
		found[i], worked[i] = w.searchBy(s, names[i])
		return worked[i]
	})
	if slices.Contains(worked, false) {
		return false
	}

	t.cacheLock.Lock()
	defer t.cacheLock.Unlock()
	for i, n := range names {
		t.queueDisagreements(n, found[i])
	}
	return true
}

// queueDisagreements queues the objects on which the listing disagrees with found, the result of a search for n. The caller holds
// openToken.cacheLock.
func (t *openToken) queueDisagreements(n objectName, found handleSet) {
	for _, h := range t.cache.lookup(n) {
		// Thousands of keys can share a label, so those that still have it are not read again. Those with an ID always are: the
		// handle may now belong to a new object with the same ID.
		if !found[h] || n.attribute == pkcs11.CKA_ID {
			t.maybeChanged.add(h)
		}
		delete(found, h)
	}

	for h := range found {
		t.maybeChanged.add(h)
		t.cache.expected.add(h)
	}
}

// searchBy returns the token objects with an ID or label, and perhaps others. ok is false after a failure, and for an empty value,
// because modules disagree on what that matches.
func (w *worker) searchBy(s pkcs11.SessionHandle, n objectName) (found map[pkcs11.ObjectHandle]bool, ok bool) {
	if n.value == "" {
		return nil, false
	}
	w.lock.RLock()
	defer w.lock.RUnlock()
	handles, err := w.lib.search(s, attributes{attr(pkcs11.CKA_TOKEN, true), attr(n.attribute, n.value)})
	found = make(map[pkcs11.ObjectHandle]bool, len(handles))
	for _, h := range handles {
		found[h] = true
	}
	return found, err == nil
}

// A searchKind is the search for objects of one class by one attribute.
type searchKind struct{ class, attribute uint }

// findsNames reports whether the token finds the objects of each class by ID and by label. Until a search has found a known
// object, an empty result proves nothing. It tries the longest values, because a module may compare or index only their start.
func (w *worker) findsNames(t *openToken, s pkcs11.SessionHandle) bool {
	for kind, sample := range t.untriedSearches() {
		if found, _ := w.searchBy(s, sample.name); !found[sample.handle] {
			return false
		}
		t.cacheLock.Lock()
		t.cache.provenSearches[kind] = true
		t.cacheLock.Unlock()
	}
	return true
}

// A sample is a known object, and its ID or label, with which a kind of search is tested.
type sample struct {
	handle pkcs11.ObjectHandle
	name   objectName
}

// untriedSearches returns a sample for each kind of search that has not yet found anything: the object with the longest value.
func (t *openToken) untriedSearches() map[searchKind]sample {
	t.cacheLock.Lock()
	defer t.cacheLock.Unlock()
	samples := map[searchKind]sample{}
	for h, o := range t.cache.objects {
		for _, attribute := range namesOfOthers {
			kind := searchKind{o.class, attribute}
			if !t.cache.provenSearches[kind] && o.class != pkcs11.CKO_DATA && !o.incomplete && len(o.values[attribute]) > len(samples[kind].name.value) {
				samples[kind] = sample{h, objectName{attribute, string(o.values[attribute])}}
			}
		}
	}
	return samples
}
