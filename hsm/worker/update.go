package worker

import (
	"bytes"
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// objectsPerLock is the number of objects read under one lock, which takes about 10 ms in SoftHSM. Writers wait, and readers behind them.
const objectsPerLock = 256

// urgentDivisor divides the time for a round when there is already a change to report.
const urgentDivisor = 10

// maxSharedLabel limits how many objects may share a label that still identifies a key. Some programs give one label to all keys.
const maxSharedLabel = 16

// The attributes that readNames compares.
var (
	namesOfKeys   = []uint{pkcs11.CKA_ID, pkcs11.CKA_LABEL, pkcs11.CKA_EXTRACTABLE}
	namesOfOthers = []uint{pkcs11.CKA_ID, pkcs11.CKA_LABEL}
)

// An update reads objects of a token into its listing.
type update struct {
	w     *worker
	s     pkcs11.SessionHandle
	c     *listing
	now   time.Time
	first bool // the listing is new

	changed      bool
	ids, publics map[string]bool              // of the objects that changed, before and after
	labels       map[string]bool              // that they have now
	compared     map[pkcs11.ObjectHandle]bool // by readRelated
}

func newUpdate(w *worker, s pkcs11.SessionHandle, c *listing) *update {
	u := &update{w: w, s: s, c: c, now: time.Now(), first: c.generation == 0,
		ids: map[string]bool{}, publics: map[string]bool{}, labels: map[string]bool{}, compared: map[pkcs11.ObjectHandle]bool{}}
	if u.first {
		c.objects = map[pkcs11.ObjectHandle]object{}
	}
	return u
}

// dropMissing forgets the objects that are no longer on the token.
func (u *update) dropMissing(handles []pkcs11.ObjectHandle) {
	u.now = time.Now() // a search may take long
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
	u.each(handles, func(h pkcs11.ObjectHandle) { u.read(h, readWhole) })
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
	u.each(handles, func(h pkcs11.ObjectHandle) { u.read(h, readWhole) })
	u.readRelated()
}

// readRecent reads the objects that are new, or that another program may still be writing.
func (u *update) readRecent(handles []pkcs11.ObjectHandle) {
	u.each(handles, func(h pkcs11.ObjectHandle) {
		switch o, known := u.c.objects[h]; {
		case !known, o.loose, o.hidden, !o.torn.IsZero(), !o.again.IsZero() && u.now.After(o.again):
			u.read(h, readWhole)
		case !o.again.IsZero():
			u.read(h, readNames)
		}
	})
}

// continueRound compares the objects of the round, at least one, until the limit is reached; zero is no limit.
func (u *update) continueRound(limit time.Duration) {
	end := time.Now().Add(limit)
	if u.changed {
		end = time.Now().Add(limit / urgentDivisor)
	}
	r := &u.c.round
	for more := len(r.queue) > 0; more; {
		u.w.reading(func() error {
			for i := 0; i < objectsPerLock && more; i++ {
				h, c := r.next()
				if _, there := u.c.objects[h]; there {
					u.read(h, c)
				}
				more = len(r.queue) > 0 && (limit == 0 || time.Now().Before(end))
			}
			return nil
		})
	}
}

// readRelated compares the objects that may have changed together with those that did. A round may reach them much later.
func (u *update) readRelated() {
	for u.changed && !u.first {
		related := slices.DeleteFunc(u.related(), func(h pkcs11.ObjectHandle) bool { return u.compared[h] })
		if len(related) == 0 {
			return
		}
		u.each(related, func(h pkcs11.ObjectHandle) {
			if o := u.c.objects[h]; o.again.IsZero() { // the program may not have reached it yet
				o.again = u.now.Add(settling)
				u.c.objects[h] = o
			}
			u.compared[h] = true
			u.read(h, readNames)
		})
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

// each calls f for each handle, with the lock for reading.
func (u *update) each(handles []pkcs11.ObjectHandle, f func(pkcs11.ObjectHandle)) {
	for some := range slices.Chunk(handles, objectsPerLock) {
		u.w.reading(func() error {
			for _, h := range some {
				f(h)
			}
			return nil
		})
	}
}

// read brings one object up to date. The caller holds the lock.
func (u *update) read(h pkcs11.ObjectHandle, c readLevel) {
	was, known := u.c.objects[h]
	if c == readNames && (was.values == nil || !u.w.renamed(u.s, h, was)) {
		return
	}
	o := u.w.refreshObject(u.s, h, was, known, u.now)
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
	u.changed, u.c.stale = true, true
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
