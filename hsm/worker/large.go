package worker

import (
	"bytes"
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

// isServer reports whether the module may be that of a large HSM. The searches of small devices read every object anyway.
func (w *worker) isServer() bool {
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

// suspects are the handles of objects that may differ from the listing.
type suspects struct {
	mu      sync.Mutex
	handles []pkcs11.ObjectHandle
}

func (l *suspects) add(h pkcs11.ObjectHandle) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.handles = append(l.handles, h)
}

// moveTo marks the suspects in a listing, whose lock the caller holds.
func (l *suspects) moveTo(c *listing) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, h := range l.handles {
		if o, known := c.objects[h]; known {
			o.suspect = true
			c.objects[h], c.calm = o, false
		}
	}
	l.handles = nil
}

// wrote notes that this worker has changed an object, or has created one whose handle another may have had.
func (w *worker) wrote(s pkcs11.SessionHandle, h pkcs11.ObjectHandle) {
	if t := w.openIn(w.ctx.slotOf(s)); t != nil && w.isServer() {
		t.suspects.add(h)
	}
}

// ifLarge calls f if the token is large, and reports whether it is. Only a listing tells, so it waits for the first one. If it has
// made that itself, nothing is left to compare.
func (w *worker) ifLarge(serial string, f func(*openToken, pkcs11.SessionHandle)) (bool, error) {
	t := w.opened(serial)
	if t == nil || !w.isServer() {
		return false, nil
	}
	if !t.listed.Load() {
		first := false
		err := w.listing(serial, func(t *openToken, s pkcs11.SessionHandle) error {
			if first = t.cache.generation == 0; !first {
				return nil
			}
			return w.list(t, s, onlyNew)
		})
		if err != nil || first {
			return t.large.Load(), err
		}
	}
	if !t.large.Load() {
		return false, nil
	}
	return true, w.session(serial, func(t *openToken, s pkcs11.SessionHandle) error {
		f(t, s)
		return nil
	})
}

// known returns the objects of the listing. Their values are never modified.
func (t *openToken) known() tokenView {
	t.listing.Lock()
	defer t.listing.Unlock()
	return maps.Clone(t.cache.objects)
}

// compareAll finds the suspects among all known objects.
func (w *worker) compareAll(t *openToken, s pkcs11.SessionHandle, level readLevel) {
	known := t.known()
	handles := slices.Collect(maps.Keys(known))
	w.readEach(t, s, len(handles), func(s pkcs11.SessionHandle, i int) bool {
		h, was := handles[i], known[handles[i]]
		differs := level == readWhole && !w.readAgain(s, h, was).equal(was) || level == readNames && was.values != nil && w.renamed(s, h, was)
		if differs {
			t.suspects.add(h)
		}
		return !differs
	})
}

// compareNamed finds the suspects that have one of the names, or had it. Where searches cannot tell, it compares all names.
func (w *worker) compareNamed(t *openToken, s pkcs11.SessionHandle, names hsm.Names) {
	var wanted attributes
	for _, id := range slices.CompactFunc(slices.SortedFunc(slices.Values(names.IDs), bytes.Compare), bytes.Equal) {
		wanted = append(wanted, attr(pkcs11.CKA_ID, id))
	}
	for _, label := range slices.Compact(slices.Sorted(slices.Values(names.Labels))) {
		wanted = append(wanted, attr(pkcs11.CKA_LABEL, label))
	}
	fails := func(name *pkcs11.Attribute) bool { return !w.searchSuspects(t, s, name) }
	if len(wanted) > maxSearches || !w.findsNames(t, s) || slices.ContainsFunc(wanted, fails) {
		w.compareAll(t, s, readNames)
	}
}

// searchSuspects reports whether a search has told which objects have a name.
func (w *worker) searchSuspects(t *openToken, s pkcs11.SessionHandle, name *pkcs11.Attribute) bool {
	found, ok := w.searchBy(s, name)
	if !ok {
		return false
	}
	t.listing.Lock()
	defer t.listing.Unlock()
	for h, o := range t.cache.objects {
		// Thousands of keys can share a label. With an ID, the handle may now be that of a successor.
		if had := bytes.Equal(o.values[name.Type], name.Value); had != found[h] || had && name.Type == pkcs11.CKA_ID {
			t.suspects.add(h)
		}
	}
	return true
}

// searchBy returns the token objects with a value, and perhaps others. Modules disagree on what an empty value matches.
func (w *worker) searchBy(s pkcs11.SessionHandle, a *pkcs11.Attribute) (found map[pkcs11.ObjectHandle]bool, ok bool) {
	if len(a.Value) == 0 {
		return nil, false
	}
	w.lock.RLock()
	defer w.lock.RUnlock()
	handles, err := w.ctx.search(s, attributes{attr(pkcs11.CKA_TOKEN, true), a})
	found = make(map[pkcs11.ObjectHandle]bool, len(handles))
	for _, h := range handles {
		found[h] = true
	}
	return found, err == nil
}

// findsNames reports whether the token has found a known key by its ID and by its label. Until then, an empty result proves nothing.
func (w *worker) findsNames(t *openToken, s pkcs11.SessionHandle) bool {
	if t.finds.Load() {
		return true
	}
	for h, o := range t.known() {
		if id := o.values[pkcs11.CKA_ID]; o.isKey() && len(id) > 0 && label(o) != "" {
			byID, _ := w.searchBy(s, attr(pkcs11.CKA_ID, id))
			byLabel, _ := w.searchBy(s, attr(pkcs11.CKA_LABEL, label(o)))
			t.finds.Store(byID[h] && byLabel[h])
			break
		}
	}
	return t.finds.Load()
}
