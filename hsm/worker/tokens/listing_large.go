// This file finds changed objects on large tokens. The worker caches a token's objects in a listing, and PKCS#11 does not report
// what other programs change. Comparing all objects takes thousands of calls, and unlike with SoftHSM, no files show that nothing
// has changed. So the functions here compare or search without holding the listing's lock, and only queue the handles that may
// differ, in OpenToken.maybeChanged. The next refresh of the listing reads those again.

package tokens

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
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
func (w *Worker) mayBeLargeHSM() bool {
	return !w.Profile.Software && !w.Profile.OnCard() && w.Profile.Family == ""
}

// A ListingLock is a mutex that counts its waiters, so that a long comparison (listing_round.go) can stop and let them in.
type ListingLock struct {
	mu      sync.Mutex
	waiting atomic.Int32
}

func (l *ListingLock) Lock() {
	l.waiting.Add(1)
	defer l.waiting.Add(-1)
	l.mu.Lock()
}

func (l *ListingLock) Unlock() { l.mu.Unlock() }

// A HandleQueue collects object handles until somebody takes them. It is safe for concurrent use.
type HandleQueue struct {
	mu      sync.Mutex
	handles []pkcs11.ObjectHandle
}

func (l *HandleQueue) add(handles ...pkcs11.ObjectHandle) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.handles = append(l.handles, handles...)
}

func (l *HandleQueue) IsEmpty() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.handles) == 0
}

// take returns the handles, and forgets them.
func (l *HandleQueue) take() []pkcs11.ObjectHandle {
	l.mu.Lock()
	defer l.mu.Unlock()
	handles := l.handles
	l.handles = nil
	return handles
}

// markChangedIn empties the queue, and marks its objects in a listing so that they are read again. The caller holds
// OpenToken.CacheLock.
func (l *HandleQueue) markChangedIn(c *Listing) {
	for _, h := range l.take() {
		if o, known := c.Objects[h]; known {
			o.MaybeChanged = true
			c.put(h, o)
		}
	}
}

// noteWrite records that this worker has changed or created an object, so that the next refresh of the listing looks at it. A new
// object may have the handle of a deleted one.
func (w *Worker) noteWrite(s pkcs11.SessionHandle, h pkcs11.ObjectHandle) {
	t := w.openTokenInSlot(w.Lib.SlotOf(s))
	if t == nil {
		return
	}
	t.Cache.Expected.add(h)
	if w.mayBeLargeHSM() {
		t.maybeChanged.add(h)
	}
}

// ifLarge calls f in a new session if the token is large, and reports whether it is. Only a listing shows that, so it waits for
// the first one. If it has made that listing itself, it does not call f, because nothing is left to compare.
func (w *Worker) ifLarge(serial string, f func(*OpenToken, pkcs11.SessionHandle) error) (bool, error) {
	t := w.OpenTokenBySerial(serial)
	if t == nil || !w.mayBeLargeHSM() {
		return false, nil
	}

	if !t.listedOnce.Load() {
		first := false
		err := w.WithListing(serial, func(t *OpenToken, s pkcs11.SessionHandle) error {
			if first = t.Cache.generation == 0; !first {
				return nil
			}
			return w.RefreshListing(t, s, ScanNew)
		})
		if err != nil || first {
			return t.large.Load(), err
		}
	}

	if !t.large.Load() {
		return false, nil
	}

	return true, w.WithSpareSession(serial, f)
}

// compareIfLarge calls compareAll if the token is large, as ifLarge does.
func (w *Worker) compareIfLarge(serial string, level readLevel) (bool, error) {
	return w.ifLarge(serial, func(t *OpenToken, s pkcs11.SessionHandle) error {
		w.compareAll(t, s, level)
		return nil
	})
}

// knownObjects returns a snapshot of the listing's objects. It shares their attribute values, which are never modified.
func (t *OpenToken) knownObjects() p11.ObjectMap {
	t.CacheLock.Lock()
	defer t.CacheLock.Unlock()
	return maps.Clone(t.Cache.Objects)
}

// compareAll compares all known objects with the token, and queues those that differ.
func (w *Worker) compareAll(t *OpenToken, s pkcs11.SessionHandle, level readLevel) {
	known := t.knownObjects()
	handles := slices.Collect(maps.Keys(known))
	w.readEach(t, s, len(handles), func(s pkcs11.SessionHandle, i int) bool {
		h := handles[i]
		was := known[handles[i]]
		differs := (level == readFull && !w.readAgain(s, h, was).Equal(was)) || (level == readNames && was.Values != nil && w.renamed(s, h, was))
		if differs {
			t.maybeChanged.add(h)
		}
		return !differs
	})
}

// compareNamed queues the objects that have one of the IDs or labels now, or had it in the listing, and may have changed. Where
// searches cannot tell that, it compares the IDs and labels of all objects.
func (w *Worker) compareNamed(t *OpenToken, s pkcs11.SessionHandle, names hsm.Names) {
	wanted := slices.Collect(maps.Keys(nameSet(names)))
	if len(wanted) > maxSearches || !w.findsNames(t, s) || !w.compareBySearch(t, s, wanted) {
		w.compareAll(t, s, readNames)
	}
}

// compareBySearch searches for IDs and labels, and queues the objects on which the results and the listing disagree. It reports
// whether all searches have worked.
func (w *Worker) compareBySearch(t *OpenToken, s pkcs11.SessionHandle, names []ObjectName) bool {
	found := make([]handleSet, len(names))
	worked := make([]bool, len(names))
	w.ForEachParallel(t, s, len(names), func(w *Worker, s pkcs11.SessionHandle, i int) bool {
		found[i], worked[i] = w.searchBy(s, names[i])
		return worked[i]
	})
	if slices.Contains(worked, false) {
		return false
	}

	t.CacheLock.Lock()
	defer t.CacheLock.Unlock()
	for i, n := range names {
		t.queueDisagreements(n, found[i])
	}
	return true
}

// queueDisagreements queues the objects on which the listing disagrees with found, the result of a search for n. The caller holds
// OpenToken.CacheLock.
func (t *OpenToken) queueDisagreements(n ObjectName, found handleSet) {
	for _, h := range t.Cache.Lookup(n) {
		// Thousands of keys can share a label, so those that still have it are not read again. Those with an ID always are: the
		// handle may now belong to a new object with the same ID.
		if !found[h] || n.attribute == pkcs11.CKA_ID {
			t.maybeChanged.add(h)
		}
		delete(found, h)
	}

	for h := range found {
		t.maybeChanged.add(h)
		t.Cache.Expected.add(h)
	}
}

// searchBy returns the token objects with an ID or label, and perhaps others. ok is false after a failure, and for an empty value,
// because modules disagree on what that matches.
func (w *Worker) searchBy(s pkcs11.SessionHandle, n ObjectName) (found map[pkcs11.ObjectHandle]bool, ok bool) {
	if n.value == "" {
		return nil, false
	}
	w.Lock.RLock()
	defer w.Lock.RUnlock()
	handles, err := w.Lib.Search(s, p11.Attributes{p11.Attr(pkcs11.CKA_TOKEN, true), p11.Attr(n.attribute, n.value)})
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
func (w *Worker) findsNames(t *OpenToken, s pkcs11.SessionHandle) bool {
	for kind, sample := range t.untriedSearches() {
		if found, _ := w.searchBy(s, sample.name); !found[sample.handle] {
			return false
		}
		t.CacheLock.Lock()
		t.Cache.provenSearches[kind] = true
		t.CacheLock.Unlock()
	}
	return true
}

// A sample is a known object, and its ID or label, with which a kind of search is tested.
type sample struct {
	handle pkcs11.ObjectHandle
	name   ObjectName
}

// untriedSearches returns a sample for each kind of search that has not yet found anything: the object with the longest value.
func (t *OpenToken) untriedSearches() map[searchKind]sample {
	t.CacheLock.Lock()
	defer t.CacheLock.Unlock()
	samples := map[searchKind]sample{}
	for h, o := range t.Cache.Objects {
		for _, attribute := range namesOfOthers {
			kind := searchKind{o.Class, attribute}
			if !t.Cache.provenSearches[kind] && o.Class != pkcs11.CKO_DATA && !o.Incomplete && len(o.Values[attribute]) > len(samples[kind].name.value) {
				samples[kind] = sample{h, ObjectName{attribute, string(o.Values[attribute])}}
			}
		}
	}
	return samples
}
