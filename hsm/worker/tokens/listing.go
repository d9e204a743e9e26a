package tokens

import (
	"runtime"
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
	"golang.org/x/sys/unix"
)

// A Listing is what is known of a token's objects. Reading all attributes of an object costs far more than finding
// it, or than reading its names; see ScanDepth.
type Listing struct {
	ObjectIndex
	generation     uint64
	checkedSearch              // of the last search; its handles include those of all objects
	Expected       HandleQueue // see searchResult
	trust          handleTrust
	unsettled      map[pkcs11.ObjectHandle]bool // the objects that are to be read again
	provenSearches map[searchKind]bool          // see findsNames
	folder         tokenFolder
	surplus        fileSurplus
	round          comparisonRound
	nextProofAt    time.Time // when keys are to prove themselves that did not yet; zero: never
	onlyGained     bool      // since useListing began, complete objects were added or have proven themselves, and nothing else has changed or failed

	justFound []pkcs11.ObjectHandle // see searchTogether
	destroyed []pkcs11.ObjectHandle // by this worker, since the last search

	Reply     hsm.Objects
	hasDomain bool // when the reply was made
	outdated  outdated
	revisions []revision // the oldest first

	latest   []pkcs11.ObjectHandle // see readLatest
	latestAt time.Time             // when the last of them was added
}

// reset starts a listing with some objects.
func (c *Listing) reset(objects p11.ObjectMap) {
	c.ObjectIndex = ObjectIndex{p11.ObjectMap{}, map[ObjectName][]pkcs11.ObjectHandle{}}
	c.unsettled, c.provenSearches, c.outdated = map[pkcs11.ObjectHandle]bool{}, map[searchKind]bool{}, outdated{all: true}
	for h, o := range objects {
		c.put(h, o)
	}
}

// put adds or replaces an object.
func (c *Listing) put(h pkcs11.ObjectHandle, o p11.Object) {
	if was, known := c.Objects[h]; !known {
		c.outdated.add(h, o)
		c.onlyGained = c.onlyGained && !o.Incomplete && o.Class != pkcs11.CKO_SECRET_KEY // its check value may fail unnoticed
	} else if !listedAlike(o, was) {
		c.outdated.add(h, was)
		c.outdated.add(h, o)
		proven := o.Equal(was) && was.Public == nil && o.Public != nil && o.Unverified.Code == 0
		c.onlyGained = c.onlyGained && proven
	}
	c.onlyGained = c.onlyGained && o.PartialSince.IsZero()
	if delete(c.unsettled, h); o.MaybeChanged || o.Incomplete || o.Temporary || !o.PartialSince.IsZero() || !o.RereadAt.IsZero() {
		c.unsettled[h] = true
	}
	c.ObjectIndex.put(h, o)
}

// remove forgets a known object.
func (c *Listing) remove(h pkcs11.ObjectHandle) {
	c.outdated.add(h, c.Objects[h])
	c.onlyGained = false
	delete(c.unsettled, h)
	c.ObjectIndex.remove(h)
}

// isSettled reports whether an object is known, and nothing but a change of its file could call for another reading.
func (c *Listing) isSettled(h pkcs11.ObjectHandle) bool {
	o := c.Objects[h]
	return o.IsStable() && !o.MaybeChanged
}

// settleTime is longer than a module takes to write an object, also on a machine that is busy.
const settleTime = time.Second

// A ScanDepth is how much of a token is read to bring a listing up to date. Whatever the depth, what is new is read whole. To
// find an object costs SoftHSM 15 µs, its names cost 25 µs more, and all its attributes 150 µs.
type ScanDepth int

const (
	ScanNew          ScanDepth = iota // what was read before counts
	scanNames                         // names are compared with what is known, and a few objects are read whole in turn
	scanAllNames                      // also those of all public keys, certificates and data objects
	scanFull                          // everything is read again, unless the files show that it is unchanged
	scanRoundOnly                     // the round continues, and the token is searched only if that finds a change
	scanAfterCompare                  // scanFull, after compareAll has found what differs
)

func (w *Worker) Objects(a hsm.ObjectsArgs) (hsm.Changes, error) {
	d := ScanNew
	if a.Fresh {
		d = scanFull
		if large, err := w.compareIfLarge(a.Serial, readFull); err != nil {
			return hsm.Changes{}, err
		} else if large {
			d = scanAfterCompare
		}
	}
	var reply hsm.Changes
	err := w.WithListing(a.Serial, func(t *OpenToken, s pkcs11.SessionHandle) error {
		err := w.RefreshListing(t, s, d)
		reply = t.Cache.changesSince(a.Generation)
		return err
	})
	return reply, err
}

func (w *Worker) Reread(a hsm.RereadArgs) (reply hsm.Changes, err error) {
	err = w.WithListing(a.Serial, func(t *OpenToken, s pkcs11.SessionHandle) error {
		NewListingUpdate(w, t, s).readKeys(a.Keys)
		err := w.RefreshListing(t, s, ScanNew)
		reply = t.Cache.changesSince(a.Generation)
		return err
	})
	return reply, err
}

func (w *Worker) Glance(a hsm.GlanceArgs) (reply hsm.GlanceReply, err error) {
	depth, known := map[hsm.Depth]ScanDepth{hsm.ScanFound: ScanNew, hsm.ScanNames: scanNames, hsm.ScanAll: scanAllNames, hsm.ScanMore: scanRoundOnly,
		hsm.ScanRecent: scanAllNames}[a.Depth]
	if !known {
		return reply, &hsm.Error{Code: hsm.BadInput, Detail: "an unknown depth"}
	}
	reply.Effort, err = spent(func() error {
		enough := a.Depth == hsm.ScanRecent
		if a.Depth == hsm.ScanAll && a.Limit == 0 {
			var err error
			if enough, err = w.compareIfLarge(a.Serial, readNames); err != nil {
				return err
			}
		}
		return w.WithListing(a.Serial, func(t *OpenToken, s pkcs11.SessionHandle) error {
			c, began := &t.Cache, time.Now()
			if enough && t.large.Load() {
				depth = ScanNew
			}
			w.WithReadLock(func() error { w.closeIdle(t.Pool.expire()); return nil })
			err := w.refreshListingWithin(t, s, depth, a.Limit)
			reply.Large = t.large.Load()
			reply.Surplus = err == nil && depth != scanRoundOnly && c.surplus.confirmed(began)
			reply.Generation, reply.More, reply.Due = c.Reply.Generation, len(c.round.queue) > 0, c.nextProofAt
			if due := c.surplus.due; !due.IsZero() && (c.nextProofAt.IsZero() || due.Before(c.nextProofAt)) {
				reply.Due = due
			}
			return err
		})
	})
	return reply, err
}

// Glanced returns what the last glance found, without asking the module again.
func (w *Worker) Glanced(a hsm.ObjectsArgs) (reply hsm.Changes, err error) {
	err = w.WithListing(a.Serial, func(t *OpenToken, s pkcs11.SessionHandle) (err error) {
		if t.Cache.generation == 0 { // the token was opened again since
			err = w.RefreshListing(t, s, ScanNew)
		}
		reply = t.Cache.changesSince(a.Generation)
		return err
	})
	return reply, err
}

// WithListing lets f use a token's listing. One at a time does; others wait rather than do the same work.
func (w *Worker) WithListing(serial string, f func(*OpenToken, pkcs11.SessionHandle) error) error {
	err := w.WithSpareSession(serial, func(t *OpenToken, s pkcs11.SessionHandle) error { return w.useListing(t, s, f) })
	return p11.Failure("token "+serial, err)
}

// useListing is WithListing for a caller that has a session.
func (w *Worker) useListing(t *OpenToken, s pkcs11.SessionHandle, f func(*OpenToken, pkcs11.SessionHandle) error) error {
	t.CacheLock.Lock()
	defer t.CacheLock.Unlock()
	if err := w.checkTokenReadable(t); err != nil {
		return err
	}
	if card := w.Lib.CardIn(t.Slot); card != nil && card.Stale.Load() {
		return &hsm.Error{Code: hsm.Stale, Detail: "the module must read the card again"}
	}

	c := &t.Cache
	before := c.generation
	c.onlyGained = true
	if err := f(t, s); err != nil || c.generation == before {
		return err
	}
	if w.Profile.Networked && c.onlyGained && c.nextProofAt.IsZero() { // a device that is away shows no new objects, and signs no proofs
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
	calls := p11.ThreadCalls()
	err := f()
	return hsm.Effort{Time: time.Since(began), CPU: threadTime() - before, Calls: p11.ThreadCalls() - calls}, err
}

func threadTime() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t); err != nil {
		return 0
	}
	return time.Duration(t.Nano())
}

// RefreshListing brings the cache of a token up to date.
func (w *Worker) RefreshListing(t *OpenToken, s pkcs11.SessionHandle, d ScanDepth) error {
	return w.refreshListingWithin(t, s, d, 0)
}

// refreshListingWithin is RefreshListing with a limit on the time for objects that are known; zero is no limit. The next call
// with a limit continues with the rest.
func (w *Worker) refreshListingWithin(t *OpenToken, s pkcs11.SessionHandle, d ScanDepth, limit time.Duration) error {
	w.RemoveLeftovers(t, s, leftoverPause) // the self-test reports what stays
	c := &t.Cache
	u := NewListingUpdate(w, t, s)
	if d == scanRoundOnly && c.generation != 0 {
		if u.continueRound(limit); !u.changed {
			return nil
		}
		u.readRelated() // now, because the search may fail
	}
	if u.first {
		c.folder.forget()
		c.folder.rescan(c.folder.count())
		c.folder.noteFullRead() // all objects are new to the listing
	} else if d != ScanNew || limit > 0 || !c.folder.nothingNew(len(c.handles)) {
		c.folder.rescan(len(c.Objects))
	}
	if d == scanNames || !c.folder.searched { // the periodic look does not rely on files
		files := c.folder.count()
		present, err := w.searchAndCheck(s, c, searchResult{files: files, thorough: u.first || d == scanFull || d == scanAfterCompare})
		if err != nil {
			return err
		}
		found := present.handles
		if len(found) == 0 && len(c.Objects) > 0 { // SoftHSM shows a token whose files are gone as empty
			_, _ = w.TokenInfo(t.Slot)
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
		u.readAll(slices.DeleteFunc(slices.Clone(handles), c.isSettled))
	case d == scanFull:
		c.round = comparisonRound{}
		c.folder.noteFullRead()
		u.readAll(handles)
	default:
		c.round.plan(handles, c.Objects, c.depthNeeded(d, limit))
		if d == scanAllNames {
			c.folder.noteComparison()
		}
		u.readRecent()
		if limit > 0 && t.large.Load() {
			u.readLatest()
		}
		if d != ScanNew || limit > 0 {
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
func (c *Listing) depthNeeded(d ScanDepth, limit time.Duration) ScanDepth {
	switch {
	case d == scanAllNames && c.folder.compared:
		return ScanNew
	case d == scanAllNames && limit > 0 && len(c.handles) <= fewObjects:
		return scanFull
	}
	return d
}

// identifyAll finds the check values and public keys that a listing lacks.
func (w *Worker) identifyAll(t *OpenToken, s pkcs11.SessionHandle, c *Listing) {
	var secrets []pkcs11.ObjectHandle
	for h, o := range c.Objects {
		if o.Class == pkcs11.CKO_SECRET_KEY && !o.Incomplete && o.CheckValue == nil {
			secrets = append(secrets, h)
		}
	}
	checks := make([][]byte, len(secrets))
	w.ForEachParallel(t, s, len(secrets), func(w *Worker, s pkcs11.SessionHandle, i int) bool { // not readEach: it may need a session object
		o := c.Objects[secrets[i]]
		checks[i] = w.CheckValue(s, secrets[i], o)
		kt, _ := o.Ulong(pkcs11.CKA_KEY_TYPE)
		_, hasOne := SecretTypeOf(kt)
		return checks[i] != nil || !hasOne
	})
	for i, h := range secrets {
		o := c.Objects[h]
		o.CheckValue = checks[i]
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
func (w *Worker) searchAndCheck(s pkcs11.SessionHandle, c *Listing, r searchResult) (checkedSearch, error) {
	r.expected = c.Expected.take()
	var result checkedSearch
	var err error
	r.found, err = w.searchPatiently(s, c)
	if err == nil {
		result, err = w.crossCheck(s, c, r)
	}
	if err != nil {
		c.Expected.add(r.expected...)
	}
	return result, err
}

// searchPatiently searches for all objects, and again if a known one is missing that this worker has not destroyed.
func (w *Worker) searchPatiently(s pkcs11.SessionHandle, c *Listing) ([]pkcs11.ObjectHandle, error) {
	var all []pkcs11.ObjectHandle
	var there map[pkcs11.ObjectHandle]bool
	destroyed := setOf(c.destroyed)
	c.destroyed = nil

	for try := 0; ; try++ {
		handles := c.justFound
		c.justFound = nil
		if handles == nil {
			if err := w.WithReadLock(func() (err error) { handles, err = w.SearchAll(s); return err }); err != nil {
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
		for h := range c.Objects {
			missing = missing || (!there[h] && !destroyed[h])
		}
		if !missing && len(destroyed) == 0 {
			return all, nil
		}
		if !missing || try == goneTries {
			if !w.stillLoggedIn(s) {
				return nil, pkcs11.Error(pkcs11.CKR_USER_NOT_LOGGED_IN)
			}
			return all, nil
		}
		time.Sleep(gonePause)
	}
}

// SearchAll lists the handles of all objects that are on the token, and may be read.
//
// To find an object is harmless, and to read one is not: SoftHSM puts the default of each attribute that an object lacks on
// the token then, also while another process is still making the object, whose C_GenerateKeyPair fails by that or gives a
// broken key. CKA_TOKEN gets its value together with all others, so who asks for it finds nothing that is unfinished so far.
func (w *Worker) SearchAll(s pkcs11.SessionHandle) ([]pkcs11.ObjectHandle, error) {
	return w.Lib.Search(s, p11.Attributes{p11.Attr(pkcs11.CKA_TOKEN, true)})
}

// checkConnected makes a search, and fails if the device is away. Objects that were read just before may then have seemed deleted
// or incomplete.
func (w *Worker) checkConnected(s pkcs11.SessionHandle) error {
	if w.Profile.Complete { // software in this process
		return nil
	}
	return w.WithReadLock(func() error {
		if _, err := w.Lib.Search(s, p11.Attributes{p11.Attr(pkcs11.CKA_CLASS, pkcs11.CKO_CERTIFICATE)}); p11.IsTransient(err) {
			return err
		}
		return nil
	})
}

// AllObjectsComplete reports whether each file of a token is known to be a whole object.
func (c *Listing) AllObjectsComplete() bool {
	return c.folder.path != "" && c.surplus.files == c.surplus.found && c.Reply.Loose == 0
}
