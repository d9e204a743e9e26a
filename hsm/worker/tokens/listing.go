package worker

import (
	"runtime"
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
	"golang.org/x/sys/unix"
)

// A listing is what is known of a token's objects. Reading all attributes of an object costs far more than finding
// it, or than reading its names; see scanDepth.
type listing struct {
	objectIndex
	generation     uint64
	checkedSearch              // of the last search; its handles include those of all objects
	expected       handleQueue // see searchResult
	trust          handleTrust
	unsettled      map[pkcs11.ObjectHandle]bool // the objects that are to be read again
	provenSearches map[searchKind]bool          // see findsNames
	folder         tokenFolder
	surplus        fileSurplus
	round          comparisonRound
	nextProofAt    time.Time // when keys are to prove themselves that did not yet; zero: never
	onlyGained     bool      // since useListing began, complete objects were added or have proven themselves, and nothing else has changed or failed

	justFound []pkcs11.ObjectHandle // see searchTogether

	reply     hsm.Objects
	hasDomain bool // when the reply was made
	outdated  outdated
	revisions []revision // the oldest first

	latest   []pkcs11.ObjectHandle // see readLatest
	latestAt time.Time             // when the last of them was added
}

// reset starts a listing with some objects.
func (c *listing) reset(objects objectMap) {
	c.objectIndex = objectIndex{objectMap{}, map[objectName][]pkcs11.ObjectHandle{}}
	c.unsettled, c.provenSearches, c.outdated = map[pkcs11.ObjectHandle]bool{}, map[searchKind]bool{}, outdated{all: true}
	for h, o := range objects {
		c.put(h, o)
	}
}

// put adds or replaces an object.
func (c *listing) put(h pkcs11.ObjectHandle, o object) {
	if was, known := c.objects[h]; !known {
		c.outdated.add(h, o)
		c.onlyGained = c.onlyGained && !o.incomplete && o.class != pkcs11.CKO_SECRET_KEY // its check value may fail unnoticed
	} else if !o.listedAlike(was) {
		c.outdated.add(h, was)
		c.outdated.add(h, o)
		proven := o.equal(was) && was.public == nil && o.public != nil && o.doubt.Code == 0
		c.onlyGained = c.onlyGained && proven
	}
	c.onlyGained = c.onlyGained && o.partialSince.IsZero()
	if delete(c.unsettled, h); o.maybeChanged || o.incomplete || o.temporary || !o.partialSince.IsZero() || !o.rereadAt.IsZero() {
		c.unsettled[h] = true
	}
	c.objectIndex.put(h, o)
}

// remove forgets a known object.
func (c *listing) remove(h pkcs11.ObjectHandle) {
	c.outdated.add(h, c.objects[h])
	c.onlyGained = false
	delete(c.unsettled, h)
	c.objectIndex.remove(h)
}

// settleTime is longer than a module takes to write an object, also on a machine that is busy.
const settleTime = time.Second

// A scanDepth is how much of a token is read to bring a listing up to date. Whatever the depth, what is new is read whole. To
// find an object costs SoftHSM 15 µs, its names cost 25 µs more, and all its attributes 150 µs.
type scanDepth int

const (
	scanNew          scanDepth = iota // what was read before counts
	scanNames                         // names are compared with what is known, and a few objects are read whole in turn
	scanAllNames                      // also those of all public keys, certificates and data objects
	scanFull                          // everything is read again, unless the files show that it is unchanged
	scanRoundOnly                     // the round continues, and the token is searched only if that finds a change
	scanAfterCompare                  // scanFull, after compareAll has found what differs
)

func (w *worker) objects(a hsm.ObjectsArgs) (hsm.Changes, error) {
	d := scanNew
	if a.Fresh {
		d = scanFull
		if large, err := w.compareIfLarge(a.Serial, readFull); err != nil {
			return hsm.Changes{}, err
		} else if large {
			d = scanAfterCompare
		}
	}
	var reply hsm.Changes
	err := w.withListing(a.Serial, func(t *openToken, s pkcs11.SessionHandle) error {
		err := w.refreshListing(t, s, d)
		reply = t.cache.changesSince(a.Generation)
		return err
	})
	return reply, err
}

func (w *worker) reread(a hsm.RereadArgs) (reply hsm.Changes, err error) {
	err = w.withListing(a.Serial, func(t *openToken, s pkcs11.SessionHandle) error {
		newListingUpdate(w, t, s).readKeys(a.Keys)
		err := w.refreshListing(t, s, scanNew)
		reply = t.cache.changesSince(a.Generation)
		return err
	})
	return reply, err
}

func (w *worker) glance(a hsm.GlanceArgs) (reply hsm.GlanceReply, err error) {
	depth, known := map[hsm.Depth]scanDepth{hsm.LookFound: scanNew, hsm.LookNames: scanNames, hsm.LookAll: scanAllNames, hsm.LookMore: scanRoundOnly,
		hsm.LookRecent: scanAllNames}[a.Depth]
	if !known {
		return reply, &hsm.Error{Code: hsm.BadInput, Detail: "an unknown depth"}
	}
	reply.Effort, err = spent(func() error {
		enough := a.Depth == hsm.LookRecent
		if a.Depth == hsm.LookAll && a.Limit == 0 {
			var err error
			if enough, err = w.compareIfLarge(a.Serial, readNames); err != nil {
				return err
			}
		}
		return w.withListing(a.Serial, func(t *openToken, s pkcs11.SessionHandle) error {
			c, began := &t.cache, time.Now()
			if enough && t.large.Load() {
				depth = scanNew
			}
			w.withReadLock(func() error { w.closeIdle(t.pool.expire()); return nil })
			err := w.refreshListingWithin(t, s, depth, a.Limit)
			reply.Large = t.large.Load()
			reply.Surplus = err == nil && depth != scanRoundOnly && c.surplus.confirmed(began)
			reply.Generation, reply.More, reply.Due = c.reply.Generation, len(c.round.queue) > 0, c.nextProofAt
			if due := c.surplus.due; !due.IsZero() && (c.nextProofAt.IsZero() || due.Before(c.nextProofAt)) {
				reply.Due = due
			}
			return err
		})
	})
	return reply, err
}

// glanced returns what the last glance found, without asking the module again.
func (w *worker) glanced(a hsm.ObjectsArgs) (reply hsm.Changes, err error) {
	err = w.withListing(a.Serial, func(t *openToken, s pkcs11.SessionHandle) (err error) {
		if t.cache.generation == 0 { // the token was opened again since
			err = w.refreshListing(t, s, scanNew)
		}
		reply = t.cache.changesSince(a.Generation)
		return err
	})
	return reply, err
}

// withListing lets f use a token's listing. One at a time does; others wait rather than do the same work.
func (w *worker) withListing(serial string, f func(*openToken, pkcs11.SessionHandle) error) error {
	err := w.withSpareSession(serial, func(t *openToken, s pkcs11.SessionHandle) error { return w.useListing(t, s, f) })
	return failure("token "+serial, err)
}

// useListing is withListing for a caller that has a session.
func (w *worker) useListing(t *openToken, s pkcs11.SessionHandle, f func(*openToken, pkcs11.SessionHandle) error) error {
	t.cacheLock.Lock()
	defer t.cacheLock.Unlock()
	if err := w.checkTokenReadable(t); err != nil {
		return err
	}
	if card := w.lib.cardIn(t.slot); card != nil && card.stale.Load() {
		return &hsm.Error{Code: hsm.Stale, Detail: "the module must read the card again"}
	}

	c := &t.cache
	before := c.generation
	c.onlyGained = true
	if err := f(t, s); err != nil || c.generation == before {
		return err
	}
	if w.profile.Networked && c.onlyGained && c.nextProofAt.IsZero() { // a device that is away shows no new objects, and signs no proofs
		return nil
	}
	return w.checkConnected(s)
}

// spent measures what f costs: time, and computing in this thread, where the module runs too if it has no process or
// device of its own.
func spent(f func() error) (hsm.Effort, error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	began, before := time.Now(), threadTime()
	calls := threadCalls()
	err := f()
	return hsm.Effort{Time: time.Since(began), CPU: threadTime() - before, Calls: threadCalls() - calls}, err
}

func threadTime() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t); err != nil {
		return 0
	}
	return time.Duration(t.Nano())
}

// refreshListing brings the cache of a token up to date.
func (w *worker) refreshListing(t *openToken, s pkcs11.SessionHandle, d scanDepth) error {
	return w.refreshListingWithin(t, s, d, 0)
}

// refreshListingWithin is refreshListing with a limit on the time for objects that are known; zero is no limit. The next call
// with a limit continues with the rest.
func (w *worker) refreshListingWithin(t *openToken, s pkcs11.SessionHandle, d scanDepth, limit time.Duration) error {
	w.removeLeftovers(t, s, leftoverPause) // the self-test reports what stays
	c := &t.cache
	u := newListingUpdate(w, t, s)
	if d == scanRoundOnly && c.generation != 0 {
		if u.continueRound(limit); !u.changed {
			return nil
		}
		u.readRelated() // now, because the search may fail
	}
	if d != scanNew || limit > 0 || !c.folder.nothingNew(len(c.handles)) {
		c.folder.rescan(len(c.objects))
	}
	if d == scanNames || !c.folder.searched { // the periodic look does not rely on files
		files := c.folder.count()
		present, err := w.searchAndCheck(s, c, searchResult{files: files, thorough: u.first || d == scanFull || d == scanAfterCompare})
		if err != nil {
			return err
		}
		found := present.handles
		if len(found) == 0 && len(c.objects) > 0 { // SoftHSM shows a token whose files are gone as empty
			_, _ = w.tokenInfo(t.slot)
			if err := w.checkTokenReadable(t); err != nil {
				return err
			}
		}
		c.surplus.record(files, len(found), time.Now())
		c.folder.noteSearch(len(found))
		u.dropMissing(present)
	}
	switch handles := c.handles; {
	case d == scanAfterCompare:
		u.readRecent()
		u.readAll(nil)
	case d == scanFull && c.folder.read:
		u.readAll(slices.DeleteFunc(slices.Clone(handles), func(h pkcs11.ObjectHandle) bool { return c.objects[h].isStable() }))
	case d == scanFull:
		c.round = comparisonRound{}
		c.folder.noteFullRead()
		u.readAll(handles)
	default:
		c.round.plan(handles, c.objects, c.depthNeeded(d, limit))
		if d == scanAllNames {
			c.folder.noteComparison()
		}
		u.readRecent()
		if limit > 0 && t.large.Load() {
			u.readLatest()
		}
		if d != scanNew || limit > 0 {
			u.continueRound(limit)
		}
		u.readRelated()
	}
	c.outdated.all = c.outdated.all || d == scanFull || d == scanAfterCompare
	if c.outdated.all || len(c.outdated.handles) > 0 || !c.nextProofAt.IsZero() && u.now.After(c.nextProofAt) {
		return w.publishListing(t, s)
	}
	return nil
}

// depthNeeded returns how much of the known objects a look has to compare.
func (c *listing) depthNeeded(d scanDepth, limit time.Duration) scanDepth {
	switch {
	case d == scanAllNames && c.folder.compared:
		return scanNew
	case d == scanAllNames && limit > 0 && len(c.handles) <= fewObjects:
		return scanFull
	}
	return d
}

// identifyAll finds the check values and public keys that a listing lacks.
func (w *worker) identifyAll(t *openToken, s pkcs11.SessionHandle, c *listing) {
	var secrets []pkcs11.ObjectHandle
	for h, o := range c.objects {
		if o.class == pkcs11.CKO_SECRET_KEY && !o.incomplete && o.checkValue == nil {
			secrets = append(secrets, h)
		}
	}
	checks := make([][]byte, len(secrets))
	w.forEachParallel(t, s, len(secrets), func(w *worker, s pkcs11.SessionHandle, i int) bool { // not readEach: it may need a session object
		o := c.objects[secrets[i]]
		checks[i] = w.checkValue(s, secrets[i], o)
		kt, _ := o.ulong(pkcs11.CKA_KEY_TYPE)
		_, hasOne := secretTypeOf(kt)
		return checks[i] != nil || !hasOne
	})
	for i, h := range secrets {
		o := c.objects[h]
		o.checkValue = checks[i]
		c.put(h, o)
	}
	w.identifyPrivateKeys(t, s, c)
}

// An object that is not found is looked for again, this often and this long after. While another process writes an
// object, SoftHSM sometimes does not find it, and a key that seems deleted is no small matter.
const (
	goneTries = 2
	gonePause = 15 * time.Millisecond
)

// searchAndCheck searches for all objects, and checks the result. r lacks the result and the expected handles.
func (w *worker) searchAndCheck(s pkcs11.SessionHandle, c *listing, r searchResult) (checkedSearch, error) {
	r.expected = c.expected.take()
	var result checkedSearch
	var err error
	r.found, err = w.searchPatiently(s, c)
	if err == nil {
		result, err = w.crossCheck(s, c, r)
	}
	if err != nil {
		c.expected.add(r.expected...)
	}
	return result, err
}

// searchPatiently searches for all objects, and again if a known one is missing.
func (w *worker) searchPatiently(s pkcs11.SessionHandle, c *listing) ([]pkcs11.ObjectHandle, error) {
	var all []pkcs11.ObjectHandle
	var there map[pkcs11.ObjectHandle]bool
	for try := 0; ; try++ {
		handles := c.justFound
		c.justFound = nil
		if handles == nil {
			if err := w.withReadLock(func() (err error) { handles, err = w.searchAll(s); return err }); err != nil {
				return nil, err
			}
		}
		if try == 0 {
			if slices.Equal(handles, c.handles) {
				return c.handles, nil
			}
			there = make(map[pkcs11.ObjectHandle]bool, len(handles))
		}
		for _, h := range handles {
			if !there[h] {
				there[h], all = true, append(all, h)
			}
		}
		missing := false
		for h := range c.objects {
			missing = missing || !there[h]
		}
		if !missing {
			return all, nil
		}
		if try == goneTries {
			if !w.stillLoggedIn(s) {
				return nil, pkcs11.Error(pkcs11.CKR_USER_NOT_LOGGED_IN)
			}
			return all, nil
		}
		time.Sleep(gonePause)
	}
}

// searchAll lists the handles of all objects that are on the token, and may be read.
//
// To find an object is harmless, and to read one is not: SoftHSM puts the default of each attribute that an object lacks on
// the token then, also while another process is still making the object, whose C_GenerateKeyPair fails by that or gives a
// broken key. CKA_TOKEN gets its value together with all others, so who asks for it finds nothing that is unfinished so far.
func (w *worker) searchAll(s pkcs11.SessionHandle) ([]pkcs11.ObjectHandle, error) {
	return w.lib.search(s, attributes{attr(pkcs11.CKA_TOKEN, true)})
}
