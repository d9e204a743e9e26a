// This file gives an operation that changes keys a current view of the token, and keeps the listing in step with the change.

package tokens

import (
	"maps"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// ChangeKeys views the whole token, and lets f change keys on the ground of that, under one lock for writing: what
// may be removed beside a key depends on which other keys there are. newIDs are those that f may give them.
func (w *Worker) ChangeKeys(a hsm.KeysArgs, f func(pkcs11.SessionHandle, p11.ObjectMap, pkcs11.ObjectHandle, hsm.Key) hsm.Changed,
	newIDs ...[]byte) (hsm.KeysReply, error) {
	var reply hsm.KeysReply
	err := w.WithSession(a.Serial, func(t *OpenToken, s pkcs11.SessionHandle) error {
		if len(a.Keys) > hsm.MaxBatch {
			return &hsm.Error{Code: hsm.BadInput, Detail: "too many keys in one batch"}
		}
		for _, k := range a.Keys {
			if _, err := w.HandleOf(k.Ref); err != nil {
				return err
			}
		}
		large := t.large.Load()
		if large {
			w.compareNamed(t, s, hsm.Names{IDs: append(t.idsOf(a.Keys), newIDs...)})
		}
		t.CacheLock.Lock()
		defer t.CacheLock.Unlock()

		var view, related p11.ObjectMap
		err := w.WithWriteLock(func() (err error) {
			t.maybeChanged.markChangedIn(&t.Cache)
			view, related, err = w.readForChange(s, &t.Cache, a.Keys, large)
			if err != nil {
				return err
			}
			for _, k := range a.Keys {
				h := pkcs11.ObjectHandle(k.Ref.Handle)
				reply.Keys = append(reply.Keys, f(s, view, h, k))
				t.Cache.readSoon(h, k.ID)
				if o, known := t.Cache.Objects[h]; known && !w.Profile.Complete { // a kept attribute changes no object
					t.Cache.outdated.add(h, o)
				}
			}
			return nil
		})
		if err != nil {
			return err
		}

		w.noteOwnChanges(s, &t.Cache, related, view)
		return nil
	})
	return reply, p11.Failure("token "+a.Serial, err)
}

// readSoon has the next listing read a key again, and the objects with its ID.
func (c *Listing) readSoon(key pkcs11.ObjectHandle, id []byte) {
	handles := []pkcs11.ObjectHandle{key}
	if len(id) > 0 {
		handles = append(handles, c.Lookup(byID(id))...)
	}
	for _, h := range handles {
		if o, known := c.Objects[h]; known {
			o.RereadAt = time.Now()
			c.put(h, o)
		}
	}
}

// idsOf returns the IDs of keys, and of the objects with their public keys.
func (t *OpenToken) idsOf(keys []hsm.Key) (ids [][]byte) {
	t.CacheLock.Lock()
	defer t.CacheLock.Unlock()
	for _, k := range keys {
		ids = append(ids, k.ID)
		if len(k.Public) == 0 {
			continue
		}
		for _, h := range t.Cache.Lookup(ByPublic(k.Public)) {
			if id := t.Cache.Objects[h].Values[pkcs11.CKA_ID]; len(id) > 0 {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

// readForChange returns a view of all objects of a token, and once more those that are related to the keys, which it has just read. The
// others are taken from the listing, if the files show that they are unchanged, or if the IDs were searched. The caller holds both locks.
func (w *Worker) readForChange(s pkcs11.SessionHandle, c *Listing, keys []hsm.Key, searched bool) (view, related p11.ObjectMap, err error) {
	handles, err := w.handlesForChange(s, c)
	if err != nil {
		return nil, nil, err
	}

	current := searched || (c.folder.compared && len(c.round.queue) == 0)
	isRelated := c.relatedTo(keys)
	view = make(p11.ObjectMap, len(handles))
	related = p11.ObjectMap{}
	for _, h := range handles {
		was, known := c.Objects[h]
		o := was
		if !current || !known || was.MaybeChanged || was.Incomplete || !was.PartialSince.IsZero() || isRelated[h] {
			if o = w.readAgain(s, h, was); known && o.Equal(was) {
				o.Pairing = was.Pairing
			}
		}

		view[h] = o
		if isRelated[h] {
			o.Values = maps.Clone(o.Values) // a change may update those in the view
			related[h] = o
		}
	}
	return view, related, nil
}

// handlesForChange returns the handles of all objects. It searches, unless the last search has found an object for each file, and no
// file has changed since. The caller holds both locks.
func (w *Worker) handlesForChange(s pkcs11.SessionHandle, c *Listing) ([]pkcs11.ObjectHandle, error) {
	if c.folder.searched && c.matchesFileCount() {
		c.folder.rescan(len(c.Objects))
		if c.folder.searched {
			return c.handles, nil
		}
	}

	files := c.folder.count()
	found, err := w.SearchAll(s)
	if err != nil {
		return nil, err
	}

	present, err := w.AlreadyLocked().crossCheck(s, c, searchResult{found: found, files: files})
	if err != nil {
		return nil, err
	}

	c.folder.rescan(len(c.Objects))
	return present.handles, nil
}

// relatedTo returns the known objects with the ID or public key of one of the keys.
func (c *Listing) relatedTo(keys []hsm.Key) handleSet {
	related := handleSet{}
	for _, k := range keys {
		names := []ObjectName{byID(k.ID), byID(c.Objects[pkcs11.ObjectHandle(k.Ref.Handle)].Values[pkcs11.CKA_ID])}
		if len(k.Public) > 0 {
			names = append(names, ByPublic(k.Public))
		}
		for _, n := range names {
			for _, h := range c.Lookup(n) {
				related[h] = true
			}
		}
	}
	return related
}

// noteOwnChanges tells the listing what a change has done to the objects in before, so that it does not suspect another program.
// Those that view lacks were destroyed. The caller holds OpenToken.CacheLock.
func (w *Worker) noteOwnChanges(s pkcs11.SessionHandle, c *Listing, before, view p11.ObjectMap) {
	var seen fileChanges
	for h, was := range before {
		if _, there := view[h]; !there {
			c.destroyed = append(c.destroyed, h)
			seen.removed++
			continue
		}

		if c.folder.compared && w.wasRewritten(s, h, was) {
			o := c.Objects[h]
			o.MaybeChanged = true
			c.put(h, o)
			seen.rewritten++
		}
	}

	if seen.rewritten > 0 {
		c.folder.rescanAfter(len(c.Objects), seen)
	}
}

// wasRewritten reports whether an object has provably changed. A call that has succeeded is no proof that the module wrote a file.
func (w *Worker) wasRewritten(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, was p11.Object) bool {
	w.Lock.RLock()
	defer w.Lock.RUnlock()

	now := w.readAgain(s, h, was)
	return !was.Incomplete && !now.Incomplete && !now.Equal(was)
}
