package worker

import (
	"bytes"
	"cmp"
	"maps"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// An objectMap is all objects of a token, as they are under the lock that is still held. It shares their values with the listing.
type objectMap map[pkcs11.ObjectHandle]object

// changeKeys views the whole token, and lets f change keys on the ground of that, under one lock for writing: what
// may be removed beside a key depends on which other keys there are. newIDs are those that f may give them.
func (w *worker) changeKeys(a hsm.KeysArgs, f func(pkcs11.SessionHandle, objectMap, pkcs11.ObjectHandle, hsm.Key) hsm.Changed,
	newIDs ...[]byte) (hsm.KeysReply, error) {
	var reply hsm.KeysReply
	err := w.withSession(a.Serial, func(t *openToken, s pkcs11.SessionHandle) error {
		if len(a.Keys) > hsm.MaxBatch {
			return &hsm.Error{Code: hsm.BadInput, Detail: "too many keys in one batch"}
		}
		for _, k := range a.Keys {
			if _, err := w.handleOf(k.Ref); err != nil {
				return err
			}
		}
		large := t.large.Load()
		if large {
			w.compareNamed(t, s, hsm.Names{IDs: append(t.idsOf(a.Keys), newIDs...)})
		}
		t.cacheLock.Lock()
		defer t.cacheLock.Unlock()
		return w.withWriteLock(func() error {
			t.maybeChanged.markChangedIn(&t.cache)
			view, err := w.readForChange(s, &t.cache, a.Keys, large)
			if err != nil {
				return err
			}
			for _, k := range a.Keys {
				h := pkcs11.ObjectHandle(k.Ref.Handle)
				reply.Keys = append(reply.Keys, f(s, view, h, k))
				t.cache.readSoon(h, k.ID)
				if o, known := t.cache.objects[h]; known && !w.profile.Complete { // a kept attribute changes no object
					t.cache.outdated.add(h, o)
				}
			}
			return nil
		})
	})
	return reply, failure("token "+a.Serial, err)
}

// readSoon has the next listing read a key again, and the objects with its ID.
func (c *listing) readSoon(key pkcs11.ObjectHandle, id []byte) {
	handles := []pkcs11.ObjectHandle{key}
	if len(id) > 0 {
		handles = append(handles, c.lookup(byID(id))...)
	}
	for _, h := range handles {
		if o, known := c.objects[h]; known {
			o.rereadAt = time.Now()
			c.put(h, o)
		}
	}
}

// idsOf returns the IDs of keys, and of the objects with their public keys.
func (t *openToken) idsOf(keys []hsm.Key) (ids [][]byte) {
	t.cacheLock.Lock()
	defer t.cacheLock.Unlock()
	for _, k := range keys {
		if ids = append(ids, k.ID); len(k.Public) == 0 {
			continue
		}
		for _, h := range t.cache.lookup(byPublic(k.Public)) {
			if id := t.cache.objects[h].values[pkcs11.CKA_ID]; len(id) > 0 {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

// readForChange searches a token and reads its objects. Those that have nothing in common with the keys are taken from the listing, if the files
// show that they are unchanged, or if the IDs were searched. The caller holds both locks.
func (w *worker) readForChange(s pkcs11.SessionHandle, c *listing, keys []hsm.Key, searched bool) (objectMap, error) {
	files := c.folder.count()
	found, err := w.searchAll(s)
	if err != nil {
		return nil, err
	}
	present, err := w.alreadyLocked().crossCheck(s, c, searchResult{found: found, files: files})
	if err != nil {
		return nil, err
	}
	handles := present.handles
	c.folder.rescan(len(c.objects))
	current := searched || c.folder.compared && len(c.round.queue) == 0
	related := map[pkcs11.ObjectHandle]bool{}
	for _, k := range keys {
		names := []objectName{byID(k.ID), byID(c.objects[pkcs11.ObjectHandle(k.Ref.Handle)].values[pkcs11.CKA_ID])}
		if len(k.Public) > 0 {
			names = append(names, byPublic(k.Public))
		}
		for _, n := range names {
			for _, h := range c.lookup(n) {
				related[h] = true
			}
		}
	}
	view := make(objectMap, len(handles))
	for _, h := range handles {
		was, known := c.objects[h]
		o := was
		if !current || !known || was.maybeChanged || was.incomplete || !was.partialSince.IsZero() || related[h] {
			if o = w.readAgain(s, h, was); known && o.equal(was) {
				o.pairing = was.pairing
			}
		}
		view[h] = o
	}
	return view, nil
}

// alreadyLocked is the worker for a caller that holds the lock: it takes none.
func (w *worker) alreadyLocked() *worker {
	return &worker{shared: new(shared), origin: w.origin, epoch: w.epoch, lib: w.lib, direct: w.direct, profile: w.profile,
		kwpBySlot: w.kwpBySlot, attributeFiles: w.attributeFiles}
}

// confirmKey reports whether a key is on the token, and refuses one that does not prove now that it is the one that was listed.
func (w *worker) confirmKey(s pkcs11.SessionHandle, view objectMap, h pkcs11.ObjectHandle, k hsm.Key) (there bool, err error) {
	o, there := view[h]
	switch {
	case !there:
		return false, nil
	case o.incomplete:
		return true, &hsm.Error{Code: hsm.NoKey, Detail: "another program is just writing it; try again"}
	case o.class != classOf(k.Class):
		return true, &hsm.Error{Code: hsm.NoKey, Detail: "another object stands in its place; list the token again"}
	case o.typeName() != k.Type || !bytes.Equal(o.values[pkcs11.CKA_ID], k.ID):
		return true, errKeyChanged()
	case k.Class == hsm.SecretKey && len(k.Check) > 0:
		if !bytes.Equal(w.alreadyLocked().checkValue(s, h, o), k.Check) {
			return true, errKeyChanged()
		}
		return true, nil
	case k.Class == hsm.SecretKey || o.kind == "":
		return true, view.checkUniqueNames(h, o)
	}
	o.pairing = w.alreadyLocked().identify(s, h, o, publicKeys(view))
	view[h] = o
	switch {
	case o.doubt.Code != 0:
		return true, &hsm.Error{Code: hsm.InDoubt, Detail: o.doubt.String()}
	case !bytes.Equal(o.public, k.Public):
		return true, errKeyChanged()
	}
	return true, nil
}

func errKeyChanged() error {
	return &hsm.Error{Code: hsm.NoKey, Detail: "it has changed in the meantime; list the token again"}
}

// checkUniqueNames refuses a key that goes by its names where another key has the same ones.
func (v objectMap) checkUniqueNames(h pkcs11.ObjectHandle, o object) error {
	for other, b := range v {
		same := other != h && b.class == o.class
		for _, a := range []uint{pkcs11.CKA_KEY_TYPE, pkcs11.CKA_ID, pkcs11.CKA_LABEL} {
			same = same && bytes.Equal(b.values[a], o.values[a])
		}
		if same {
			return &hsm.Error{Code: hsm.InDoubt, Detail: hsm.Doubt{Code: hsm.DoubtTwins}.String()}
		}
	}
	return nil
}

func (w *worker) remove(a hsm.KeysArgs) (hsm.KeysReply, error) { return w.changeKeys(a, w.removeOne) }

// removeOne removes the key first, because that is what counts if the rest fails.
func (w *worker) removeOne(s pkcs11.SessionHandle, view objectMap, h pkcs11.ObjectHandle, k hsm.Key) hsm.Changed {
	var done hsm.Changed
	there, err := w.confirmKey(s, view, h, k)
	if err == nil && there {
		err = w.mayDestroy()
	}
	if err == nil && there {
		err = w.removeObject(s, view, h)
	}
	if err != nil {
		done.Err, _ = failure("key "+k.Name(), err).(*hsm.Error)
		return done
	}
	if done.Gone = !there; there {
		done.Removed++
	} else if k.Doubt.Code != 0 {
		return done // nobody knows what was its own
	}
	for _, b := range w.orphanedCompanions(s, view, k) {
		if err := w.removeObject(s, view, b); err != nil {
			done.Left, _ = failure("what stands beside key "+k.Name(), err).(*hsm.Error)
			continue
		}
		done.Removed++
	}
	return done
}

// removeObject counts an object that another program removed first as removed.
func (w *worker) removeObject(s pkcs11.SessionHandle, view objectMap, h pkcs11.ObjectHandle) error {
	err := w.lib.DestroyObject(s, h)
	if err != nil && !returned(err, pkcs11.CKR_OBJECT_HANDLE_INVALID) {
		return err
	}
	delete(view, h)
	return nil
}

// companions are the objects that stand beside a private key: the public key objects and the certificates that have its ID
// and certainly are its own, since they have its public key.
func (v objectMap) companions(k hsm.Key) []pkcs11.ObjectHandle {
	if k.Class != hsm.PrivateKey || len(k.Public) == 0 {
		return nil
	}
	var found []pkcs11.ObjectHandle
	for h, o := range v {
		if (o.class == pkcs11.CKO_PUBLIC_KEY || o.class == pkcs11.CKO_CERTIFICATE) && bytes.Equal(o.public, k.Public) && bytes.Equal(o.values[pkcs11.CKA_ID], k.ID) {
			found = append(found, h)
		}
	}
	return found
}

// orphanedCompanions are the companions of a key that is gone, unless the token has it once more under the same ID.
func (w *worker) orphanedCompanions(s pkcs11.SessionHandle, view objectMap, k hsm.Key) []pkcs11.ObjectHandle {
	public, err := pubkey.Parse(k.Public)
	if err != nil {
		return nil
	}
	for h, o := range view {
		if o.class != pkcs11.CKO_PRIVATE_KEY || !bytes.Equal(o.values[pkcs11.CKA_ID], k.ID) || o.kind != cmp.Or(public.Curve, public.Type) {
			continue
		}
		if o.public == nil {
			o.pairing = w.alreadyLocked().identify(s, h, o, publicKeys(view))
			view[h] = o
		}
		if o.doubt.Code != 0 || bytes.Equal(o.public, k.Public) {
			return nil
		}
	}
	return view.companions(k)
}

func (w *worker) seal(a hsm.KeysArgs) (hsm.KeysReply, error) { return w.changeKeys(a, w.sealOne) }

// sealOne believes what it has tried: the attribute is read back, and a wrapping of the key must fail.
func (w *worker) sealOne(s pkcs11.SessionHandle, view objectMap, h pkcs11.ObjectHandle, k hsm.Key) hsm.Changed {
	there, err := w.confirmKey(s, view, h, k)
	switch {
	case err != nil:
	case !there:
		err = &hsm.Error{Code: hsm.NoKey}
	case w.profile.NoSeal, w.profile.Family == hsm.FamilySmartCardHSM && k.Extractable:
		err = &hsm.Error{Code: hsm.Unsupported, Detail: "this module lets keys leave the token although CKA_EXTRACTABLE is false; nothing was changed"}
	case view[h].bool(pkcs11.CKA_EXTRACTABLE) && !w.recognizable(s, h, view[h], k):
		err = &hsm.Error{Code: hsm.Unsupported, Detail: "once it is not extractable, this key could no longer prove which one it is; nothing was changed"}
	case view[h].bool(pkcs11.CKA_EXTRACTABLE):
		if err = w.lib.SetAttributeValue(s, h, attributes{attr(pkcs11.CKA_EXTRACTABLE, false)}); err == nil {
			err = w.sealed(s, h)
		}
	}
	var done hsm.Changed
	done.Err, _ = failure("key "+k.Name(), err).(*hsm.Error)
	return done
}

// recognizable reports whether a secret key has its check value also when it is sealed: some make it by a second key to which
// they are wrapped. The caller holds the lock.
func (w *worker) recognizable(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o object, k hsm.Key) bool {
	o.values = maps.Clone(o.values)
	o.values[pkcs11.CKA_EXTRACTABLE] = []byte{0}
	return len(k.Check) == 0 || bytes.Equal(w.alreadyLocked().checkValue(s, h, o), k.Check)
}

// sealed tries whether a key is what it says. The caller holds the lock.
func (w *worker) sealed(s pkcs11.SessionHandle, h pkcs11.ObjectHandle) error {
	if now := w.read(s, h); now.incomplete || now.bool(pkcs11.CKA_EXTRACTABLE) {
		return &hsm.Error{Code: hsm.Unsupported, Detail: "it was told to set CKA_EXTRACTABLE to false, but the attribute does not read so"}
	}
	kek, err := w.lib.GenerateKey(s, mechanism(pkcs11.CKM_AES_KEY_GEN, nil),
		sessionSecret(pkcs11.CKK_AES, hsm.UseWrap, attr(pkcs11.CKA_VALUE_LEN, 32), attr(pkcs11.CKA_EXTRACTABLE, false)))
	if err != nil {
		return err
	}
	defer w.lib.DestroyObject(s, kek)
	if _, err := w.direct.wrapKey(s, w.kwp(s), kek, h, hsm.MaxWrapped); err == nil {
		return &hsm.Error{Code: hsm.Unsupported, Detail: "CKA_EXTRACTABLE is false now, but this module wraps the key all the same"}
	}
	return nil
}
