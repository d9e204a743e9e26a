// This file reads objects from a token into its listing, the worker's cache of them. Other programs change a key and its
// certificates one after the other, and may be in the middle of writing an object. So a new or changed object is read once more a
// little later, and related objects are compared at once. The "names" of an object are its CKA_ID and CKA_LABEL, and for keys also
// CKA_EXTRACTABLE; listing_round.go plans their periodic comparison.

package tokens

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// urgentDivisor divides the time limit of continueRound if there is already a change to report.
const urgentDivisor = 10

// maxSharedLabel limits how many objects may share a label that still identifies a key. Some programs give one label to all keys.
const maxSharedLabel = 16

// How many objects readLatest compares, and for how long after a change.
const (
	latestObjects = 12
	latestPeriod  = 10 * time.Second
)

// The attributes that are compared at the level readNames.
var (
	namesOfKeys   = []uint{pkcs11.CKA_ID, pkcs11.CKA_LABEL, pkcs11.CKA_EXTRACTABLE}
	namesOfOthers = []uint{pkcs11.CKA_ID, pkcs11.CKA_LABEL}
)

// A ListingUpdate is one refresh of a listing. Its user holds OpenToken.CacheLock.
type ListingUpdate struct {
	w     *Worker
	t     *OpenToken
	s     pkcs11.SessionHandle
	c     *Listing
	now   time.Time
	first bool // this is the first reading of the token

	changed      bool
	changedNames []ObjectName                 // for readRelated: the old and new IDs and public keys of changed objects, and their new labels
	compared     map[pkcs11.ObjectHandle]bool // the objects that readRelated has already compared
}

func NewListingUpdate(w *Worker, t *OpenToken, s pkcs11.SessionHandle) *ListingUpdate {
	c := &t.Cache
	u := &ListingUpdate{w: w, t: t, s: s, c: c, now: time.Now(), first: c.generation == 0, compared: map[pkcs11.ObjectHandle]bool{}}
	if u.first {
		c.reset(nil)
	}
	t.maybeChanged.markChangedIn(c)
	return u
}

// dropMissing notes the result of a search, and forgets the objects that are no longer on the token.
func (u *ListingUpdate) dropMissing(present checkedSearch) {
	u.now = time.Now() // a search may take long
	before := u.c.checkedSearch
	u.c.checkedSearch = present
	if present.incomplete != before.incomplete {
		u.c.outdated.all = true
	}
	if slices.Equal(present.handles, before.handles) {
		return
	}

	there := setOf(present.handles)
	for h := range u.c.Objects {
		if !there[h] {
			u.Drop(h)
		}
	}
}

// readAll reads the given objects in full. It then forgets the check values and the failed proofs of all keys, so that they are
// computed again.
func (u *ListingUpdate) readAll(handles []pkcs11.ObjectHandle) {
	u.readEach(handles, readFull)
	for h, o := range u.c.Objects {
		if o.CheckValue == nil && o.Unverified.Code != hsm.UnverifiedFailed {
			continue
		}
		o.CheckValue = nil
		if o.Unverified.Code == hsm.UnverifiedFailed {
			o.Pairing = o.OwnPairing()
		}
		u.c.put(h, o)
	}
}

// readKeys reads known keys in full, and the objects with their public keys.
func (u *ListingUpdate) readKeys(keys []hsm.Ref) {
	var handles []pkcs11.ObjectHandle
	for _, ref := range keys {
		h, err := u.w.HandleOf(ref)
		switch o, known := u.c.Objects[h]; {
		case err != nil || !known:
		case len(o.Public) > 0:
			handles = append(handles, u.c.Lookup(ByPublic(o.Public))...)
		default:
			handles = append(handles, h)
		}
	}

	slices.Sort(handles)
	u.readEach(slices.Compact(handles), readFull)
	u.readRelated()
}

// readRecent reads the objects that are new, or that another program may still be writing.
func (u *ListingUpdate) readRecent() {
	var full, names []pkcs11.ObjectHandle
	if len(u.c.Objects) < len(u.c.handles) {
		full = slices.DeleteFunc(slices.Clone(u.c.handles), func(h pkcs11.ObjectHandle) bool { _, known := u.c.Objects[h]; return known })
	}
	for _, h := range slices.Sorted(maps.Keys(u.c.unsettled)) {
		if o := u.c.Objects[h]; o.MaybeChanged || o.Incomplete || o.Temporary || !o.PartialSince.IsZero() || u.now.After(o.RereadAt) {
			full = append(full, h)
		} else {
			names = append(names, h)
		}
	}
	u.readEach(full, readFull)
	u.readEach(names, readNames)
}

// readLatest compares the names of the objects that changed last. Programs name a key some time after they have created it, and on
// a large token the next round may be minutes away.
func (u *ListingUpdate) readLatest() {
	if u.now.Sub(u.c.latestAt) > latestPeriod {
		u.c.latest = nil
	}
	u.readEach(slices.DeleteFunc(slices.Clone(u.c.latest), func(h pkcs11.ObjectHandle) bool { return !u.c.Objects[h].IsStable() }), readNames)
}

// continueRound compares queued objects of the round, at least one. It stops when the time limit is reached or somebody waits for
// the listing. With a limit of zero, it finishes the round.
func (u *ListingUpdate) continueRound(limit time.Duration) {
	end := time.Now().Add(limit)
	if u.changed {
		end = time.Now().Add(limit / urgentDivisor)
	}

	advance := u.w.progressReporter()
	r := &u.c.round
	for more := len(r.queue) > 0; more; {
		if limit == 0 { // periodic rounds report no progress, which would hide a call that hangs
			advance()
		}
		u.w.WithReadLock(func() error {
			for i := 0; i < u.w.readsPerLock() && more; i++ {
				h, c := r.next()
				if _, there := u.c.Objects[h]; there {
					u.store(h, u.read(u.s, h, c))
				}
				more = len(r.queue) > 0 && (limit == 0 || (time.Now().Before(end) && u.t.CacheLock.waiting.Load() == 0))
			}
			return nil
		})
	}
}

// readRelated compares the objects that may have changed together with those that did. A round may reach them much later.
func (u *ListingUpdate) readRelated() {
	for len(u.changedNames) > 0 && !u.first {
		related := u.related()
		for _, h := range related {
			if o := u.c.Objects[h]; o.RereadAt.IsZero() { // read it again later: the other program may not have reached it yet
				o.RereadAt = u.now.Add(settleTime)
				u.c.put(h, o)
			}
			u.compared[h] = true
		}
		u.readEach(related, readNames)
	}
}

// related returns the objects with the ID or public key of one that changed, and those whose label it may have taken over. It
// empties changedNames, and returns no object that was already compared.
func (u *ListingUpdate) related() (list []pkcs11.ObjectHandle) {
	followed := map[ObjectName]bool{}
	for _, n := range u.changedNames {
		if some := u.c.Lookup(n); n.value != "" && !followed[n] && (n.attribute != pkcs11.CKA_LABEL || len(some) <= maxSharedLabel) {
			list = append(list, some...)
			followed[n] = true
		}
	}
	u.changedNames = nil
	slices.Sort(list)
	return slices.DeleteFunc(slices.Compact(list), func(h pkcs11.ObjectHandle) bool { return u.compared[h] })
}

// readEach reads objects at a level, and stores the results in the listing.
func (u *ListingUpdate) readEach(handles []pkcs11.ObjectHandle, level readLevel) {
	read := make([]*p11.Object, len(handles))
	u.w.readEach(u.t, u.s, len(handles), func(s pkcs11.SessionHandle, i int) bool {
		o := u.read(s, handles[i], level)
		read[i] = o
		return o == nil || (!o.Gone && !o.ReadFailed && o.PartialSince.IsZero())
	})
	for i, h := range handles {
		u.store(h, read[i])
	}
}

// read returns an object as it is now, or nil if only its names were to be compared and are the same. The caller holds Worker.Lock.
func (u *ListingUpdate) read(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, level readLevel) *p11.Object {
	was, known := u.c.Objects[h]
	if level == readNames && (was.Values == nil || !u.w.renamed(s, h, was)) {
		return nil
	}
	return new(u.w.refreshObject(s, h, was, known, u.now))
}

// store puts a result of Read into the listing.
func (u *ListingUpdate) store(h pkcs11.ObjectHandle, read *p11.Object) {
	if read == nil {
		return
	}

	o := *read
	was, known := u.c.Objects[h]
	if o.Gone {
		u.Drop(h)
		return
	}
	if u.first {
		o.RereadAt = time.Time{} // at the first reading, no object counts as just written
	}

	if !known || !o.Equal(was) {
		u.noteChange(was)
		u.noteChange(o)
		u.changedNames = append(u.changedNames, byLabel(p11.LabelOf(o)))
		if c := u.c; !u.first && !slices.Contains(c.latest, h) {
			c.latest = append(c.latest[max(0, len(c.latest)+1-latestObjects):], h)
			c.latestAt = u.now
		}
	}

	u.c.put(h, o)
}

// Drop removes an object from the listing.
func (u *ListingUpdate) Drop(h pkcs11.ObjectHandle) {
	if was, known := u.c.Objects[h]; known {
		u.noteChange(was)
		u.c.remove(h)
	}
}

// noteChange records that an object has changed, so that readRelated compares those with its ID or public key.
func (u *ListingUpdate) noteChange(o p11.Object) {
	u.changed = true
	u.changedNames = append(u.changedNames, linksOf(o)...)
}

// renamed reports whether the names of an object have changed. The caller holds Worker.Lock.
func (w *Worker) renamed(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o p11.Object) bool {
	types := namesOfOthers
	if o.IsKey() {
		types = namesOfKeys
	}
	values, _, err := w.Direct.Read(s, h, types, func(t uint) int { return max(p11.BufferSize(t), len(o.Values[t])) })
	return err != nil || slices.ContainsFunc(types, func(t uint) bool { return !bytes.Equal(values[t], o.Values[t]) })
}

// refreshObject reads an object in full; was is its cached state, if known. A new or changed object is scheduled to be read once
// more. An object that was complete and is now only partly readable is being written, so it keeps its old state for settleTime. If
// the module fails to read it, the old state stays until a read succeeds.
func (w *Worker) refreshObject(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, was p11.Object, known bool, now time.Time) p11.Object {
	o := w.readAgain(s, h, was)
	switch {
	case w.Lib.IsLiveTemporary(o.Values):
		return p11.Object{Class: p11.UnknownNumber, Temporary: true}
	case was.Temporary && o.Gone:
	case known && o.Incomplete && !was.Incomplete && (o.ReadFailed || was.PartialSince.IsZero() || now.Before(was.PartialSince.Add(settleTime))):
		if was.PartialSince.IsZero() {
			was.PartialSince = now
		}
		return was
	case known && o.Equal(was):
		o.CheckValue = was.CheckValue
		o.Pairing = was.Pairing
		if now.Before(was.RereadAt) {
			o.RereadAt = was.RereadAt
		}
	default:
		o.RereadAt = now.Add(settleTime)
	}

	return o
}
