package worker

import (
	"bytes"
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// urgentDivisor divides the time for a round when there is already a change to report.
const urgentDivisor = 10

// maxSharedLabel limits how many objects may share a label that still identifies a key. Some programs give one label to all keys.
const maxSharedLabel = 16

// How many objects readLatest compares, and for how long after a change.
const (
	latestObjects = 12
	latestPeriod  = 10 * time.Second
)

// The attributes that readNames compares.
var (
	namesOfKeys   = []uint{pkcs11.CKA_ID, pkcs11.CKA_LABEL, pkcs11.CKA_EXTRACTABLE}
	namesOfOthers = []uint{pkcs11.CKA_ID, pkcs11.CKA_LABEL}
)

// An update reads objects of a token into its listing.
type update struct {
	w     *worker
	t     *openToken
	s     pkcs11.SessionHandle
	c     *listing
	now   time.Time
	first bool // the listing is new

	changed      bool
	unfollowed   bool                         // readRelated has not seen the last change
	ids, publics map[string]bool              // of the objects that changed, before and after
	labels       map[string]bool              // that they have now
	compared     map[pkcs11.ObjectHandle]bool // by readRelated
}

func newUpdate(w *worker, t *openToken, s pkcs11.SessionHandle) *update {
	c := &t.cache
	u := &update{w: w, t: t, s: s, c: c, now: time.Now(), first: c.generation == 0,
		ids: map[string]bool{}, publics: map[string]bool{}, labels: map[string]bool{}, compared: map[pkcs11.ObjectHandle]bool{}}
	if u.first {
		c.objects, c.calm = map[pkcs11.ObjectHandle]object{}, false
	}
	t.suspects.moveTo(c)
	return u
}

// dropMissing forgets the objects that are no longer on the token.
func (u *update) dropMissing(handles []pkcs11.ObjectHandle) {
	u.now = time.Now() // a search may take long
	if u.c.calm {
		return
	}
	there := make(map[pkcs11.ObjectHandle]bool, len(handles))
	for _, h := range handles {
		there[h] = true
	}
	for h := range u.c.objects {
		if !there[h] {
			u.drop(h)
		}
	}
}

// readAll reads the objects in full, and discards all earlier conclusions.
func (u *update) readAll(handles []pkcs11.ObjectHandle) {
	u.readEach(handles, readWhole)
	for h, o := range u.c.objects {
		o.check = nil
		if o.doubt.Code == hsm.DoubtFailed {
			o.pairing = o.ownPairing()
		}
		u.c.objects[h] = o
	}
}

// readKeys reads known keys in full, and the objects with their public keys.
func (u *update) readKeys(keys []hsm.Ref) {
	wanted, publics := map[hsm.Ref]bool{}, map[string]bool{}
	for _, ref := range keys {
		public := u.c.objects[pkcs11.ObjectHandle(ref.Handle)].public
		wanted[ref], publics[string(public)] = true, len(public) > 0
	}
	var handles []pkcs11.ObjectHandle
	for h, o := range u.c.objects {
		if wanted[u.w.ref(h)] || publics[string(o.public)] {
			handles = append(handles, h)
		}
	}
	u.readEach(handles, readWhole)
	u.readRelated()
}

// readRecent reads the objects that are new, or that another program may still be writing.
func (u *update) readRecent(handles []pkcs11.ObjectHandle) {
	if u.c.calm {
		return
	}
	var whole, names []pkcs11.ObjectHandle
	for _, h := range handles {
		switch o, known := u.c.objects[h]; {
		case !known, o.suspect, o.loose, o.hidden, !o.torn.IsZero(), !o.again.IsZero() && u.now.After(o.again):
			whole = append(whole, h)
		case !o.again.IsZero():
			names = append(names, h)
		}
	}
	u.c.calm = len(whole)+len(names) == 0
	u.readEach(whole, readWhole)
	u.readEach(names, readNames)
}

// readLatest compares the names of the objects that changed last. Programs name a key some time after they have created it, and on
// a large token the next round may be minutes away.
func (u *update) readLatest() {
	if u.now.Sub(u.c.changed) > latestPeriod {
		u.c.latest = nil
	}
	u.readEach(slices.DeleteFunc(slices.Clone(u.c.latest), func(h pkcs11.ObjectHandle) bool { return !u.c.objects[h].settled() }), readNames)
}

// continueRound compares the objects of the round, at least one, until the limit is reached or somebody needs the listing.
// Zero is no limit.
func (u *update) continueRound(limit time.Duration) {
	end := time.Now().Add(limit)
	if u.changed {
		end = time.Now().Add(limit / urgentDivisor)
	}
	r, advance := &u.c.round, u.w.progressing()
	for more := len(r.queue) > 0; more; {
		if limit == 0 { // periodic rounds must not hide a call that hangs
			advance()
		}
		u.w.reading(func() error {
			for i := 0; i < u.w.perLock() && more; i++ {
				h, c := r.next()
				if _, there := u.c.objects[h]; there {
					u.store(h, u.read(u.s, h, c))
				}
				more = len(r.queue) > 0 && (limit == 0 || time.Now().Before(end) && u.t.listing.waiting.Load() == 0)
			}
			return nil
		})
	}
}

// readRelated compares the objects that may have changed together with those that did. A round may reach them much later.
func (u *update) readRelated() {
	for u.unfollowed && !u.first {
		u.unfollowed = false
		related := slices.DeleteFunc(u.related(), func(h pkcs11.ObjectHandle) bool { return u.compared[h] })
		if len(related) == 0 {
			return
		}
		for _, h := range related {
			if o := u.c.objects[h]; o.again.IsZero() { // the program may not have reached it yet
				o.again = u.now.Add(settling)
				u.c.objects[h], u.c.calm = o, false
			}
			u.compared[h] = true
		}
		u.readEach(related, readNames)
	}
}

// related returns the objects with the ID or public key of one that changed, and those whose label it may have taken over.
func (u *update) related() (list []pkcs11.ObjectHandle) {
	namesakes := map[string][]pkcs11.ObjectHandle{}
	for h, o := range u.c.objects {
		switch {
		case u.ids[string(o.values[pkcs11.CKA_ID])] || u.publics[string(o.public)]:
			list = append(list, h)
		case u.labels[string(o.values[pkcs11.CKA_LABEL])]:
			namesakes[label(o)] = append(namesakes[label(o)], h)
		}
	}
	for _, some := range namesakes {
		if len(some) <= maxSharedLabel {
			list = append(list, some...)
		}
	}
	return list
}

// readEach brings objects up to date.
func (u *update) readEach(handles []pkcs11.ObjectHandle, level readLevel) {
	read := make([]*object, len(handles))
	u.w.readEach(u.t, u.s, len(handles), func(s pkcs11.SessionHandle, i int) bool {
		o := u.read(s, handles[i], level)
		read[i] = o
		return o == nil || !o.absent && !o.unread && o.torn.IsZero()
	})
	for i, h := range handles {
		u.store(h, read[i])
	}
}

// read returns an object as it is now, or nil if only its names were to be compared and are the same. The caller holds the lock.
func (u *update) read(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, level readLevel) *object {
	was, known := u.c.objects[h]
	if level == readNames && (was.values == nil || !u.w.renamed(s, h, was)) {
		return nil
	}
	return new(u.w.refreshObject(s, h, was, known, u.now))
}

// store puts a result of read into the listing.
func (u *update) store(h pkcs11.ObjectHandle, read *object) {
	if read == nil {
		return
	}
	o := *read
	u.c.calm = false
	was, known := u.c.objects[h]
	if o.absent {
		u.drop(h)
		return
	}
	if u.first {
		o.again = time.Time{} // it was there before
	}
	if !known || !o.equal(was) {
		u.note(was)
		u.note(o)
		u.labels[label(o)] = label(o) != ""
		if c := u.c; !u.first && !slices.Contains(c.latest, h) {
			c.latest, c.changed = append(c.latest[max(0, len(c.latest)+1-latestObjects):], h), u.now
		}
	}
	u.c.objects[h] = o
}

func (u *update) drop(h pkcs11.ObjectHandle) {
	if was, known := u.c.objects[h]; known {
		u.note(was)
		delete(u.c.objects, h)
	}
}

func (u *update) note(o object) {
	u.changed, u.unfollowed, u.c.stale, u.c.calm = true, true, true, false
	if id := o.values[pkcs11.CKA_ID]; len(id) > 0 {
		u.ids[string(id)] = true
	}
	if len(o.public) > 0 {
		u.publics[string(o.public)] = true
	}
}

// renamed reports whether the names of an object have changed. The caller holds the lock.
func (w *worker) renamed(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o object) bool {
	types := namesOfOthers
	if o.isKey() {
		types = namesOfKeys
	}
	values, _, err := w.direct.read(s, h, types, func(t uint) int { return max(room(t), len(o.values[t])) })
	return err != nil || slices.ContainsFunc(types, func(t uint) bool { return !bytes.Equal(values[t], o.values[t]) })
}

// refreshObject reads an object in full. A new or changed object is read once more later. An object that was complete and is now
// only partly readable is being written, so it keeps its old value until the new state has lasted. If the module fails
// to read it, the old value stays until a read succeeds.
func (w *worker) refreshObject(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, was object, known bool, now time.Time) object {
	o := w.readAgain(s, h, was)
	switch {
	case w.ctx.inUse(o.values):
		return object{class: unknown, hidden: true}
	case was.hidden && o.absent:
	case known && o.loose && !was.loose && (o.unread || was.torn.IsZero() || now.Before(was.torn.Add(settling))):
		if was.torn.IsZero() {
			was.torn = now
		}
		return was
	case known && o.equal(was):
		o.check, o.pairing = was.check, was.pairing
		if now.Before(was.again) {
			o.again = was.again
		}
	default:
		o.again = now.Add(settling)
	}
	return o
}
