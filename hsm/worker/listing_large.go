package worker

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// On a large token, comparing all names takes thousands of calls, and no files show that it is needless. So the worker finds out
// which known objects may differ from the listing, without holding its lock. The next listing reads these suspects again.

const (
	// largeToken is the number of objects above which a token is large.
	largeToken = 128
	// maxSearches is the most names that are searched one by one. A device may need linear time for each.
	maxSearches = 32
)

// mayBeLargeHSM reports whether the module may be that of a large HSM. The searches of small devices read every object anyway.
func (w *worker) mayBeLargeHSM() bool {
	return !w.profile.Software && !w.profile.OnCard() && w.profile.Family == ""
}

// A listingLock shows whether somebody waits for it, so that a round can make way.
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

// handleQueue are the handles of objects that may differ from the listing.
type handleQueue struct {
	mu      sync.Mutex
	handles []pkcs11.ObjectHandle
}

func (l *handleQueue) add(handles ...pkcs11.ObjectHandle) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.handles = append(l.handles, handles...)
}

// take returns the handles, and forgets them.
func (l *handleQueue) take() []pkcs11.ObjectHandle {
	l.mu.Lock()
	defer l.mu.Unlock()
	handles := l.handles
	l.handles = nil
	return handles
}

// markChangedIn marks the suspects in a listing, whose lock the caller holds.
func (l *handleQueue) markChangedIn(c *listing) {
	for _, h := range l.take() {
		if o, known := c.objects[h]; known {
			o.maybeChanged = true
			c.put(h, o)
		}
	}
}

// noteWrite notes that this worker has changed an object, or has created one whose handle another may have had.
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

// ifLarge calls f if the token is large, and reports whether it is. Only a listing tells, so it waits for the first one. If it has
// made that itself, nothing is left to compare.
func (w *worker) ifLarge(serial string, f func(*openToken, pkcs11.SessionHandle)) (bool, error) {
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
	return true, w.withSession(serial, func(t *openToken, s pkcs11.SessionHandle) error {
		f(t, s)
		return nil
	})
}

// knownObjects returns the objects of the listing. Their values are never modified.
func (t *openToken) knownObjects() objectMap {
	t.cacheLock.Lock()
	defer t.cacheLock.Unlock()
	return maps.Clone(t.cache.objects)
}

// compareAll finds the suspects among all known objects.
func (w *worker) compareAll(t *openToken, s pkcs11.SessionHandle, level readLevel) {
	known := t.knownObjects()
	handles := slices.Collect(maps.Keys(known))
	w.readEach(t, s, len(handles), func(s pkcs11.SessionHandle, i int) bool {
		h, was := handles[i], known[handles[i]]
		differs := level == readFull && !w.readAgain(s, h, was).equal(was) || level == readNames && was.values != nil && w.renamed(s, h, was)
		if differs {
			t.maybeChanged.add(h)
		}
		return !differs
	})
}

// compareNamed finds the suspects that have one of the names, or had it. Where searches cannot tell, it compares all names.
func (w *worker) compareNamed(t *openToken, s pkcs11.SessionHandle, names hsm.Names) {
	wanted := nameSet(names)
	fails := func(n objectName) bool { return !w.compareBySearch(t, s, n) }
	if len(wanted) > maxSearches || !w.findsNames(t, s) || slices.ContainsFunc(slices.Collect(maps.Keys(wanted)), fails) {
		w.compareAll(t, s, readNames)
	}
}

// compareBySearch reports whether a search has told which objects have a name.
func (w *worker) compareBySearch(t *openToken, s pkcs11.SessionHandle, n objectName) bool {
	found, ok := w.searchBy(s, n)
	if !ok {
		return false
	}
	t.cacheLock.Lock()
	defer t.cacheLock.Unlock()
	for _, h := range t.cache.lookup(n) {
		// Thousands of keys can share a label. With an ID, the handle may now be that of a successor.
		if !found[h] || n.attribute == pkcs11.CKA_ID {
			t.maybeChanged.add(h)
		}
		delete(found, h)
	}
	for h := range found {
		t.maybeChanged.add(h)
		t.cache.expected.add(h)
	}
	return true
}

// searchBy returns the token objects with an ID or label, and perhaps others. Modules disagree on what an empty value matches.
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

// A searchKind is a way to look for objects.
type searchKind struct{ class, attribute uint }

// findsNames reports whether the token finds the objects of each class by ID and by label. Until it has found a known one, an empty
// result proves nothing. It tries the longest names, because a module may compare or index only their start.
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

// A sample is an object with which a search is tried.
type sample struct {
	handle pkcs11.ObjectHandle
	name   objectName
}

// untriedSearches returns the object with the longest name for each search that has not yet found anything.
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
