// This file has the operations that ask about particular IDs and labels ("names"), for example before a key is created with them.
// On a large token they search for just these names, instead of comparing all objects with the listing, the worker's cache of the
// token.

package worker

import (
	"bytes"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// listNamed brings the listing up to date, at least for the objects with the given IDs and labels, and calls f with it.
func (w *worker) listNamed(a hsm.NamesArgs, f func(*listing)) error {
	d := scanNew
	list := func(t *openToken, s pkcs11.SessionHandle) error {
		err := w.refreshListing(t, s, d)
		if err == nil && t.cache.incomplete {
			err = w.searchForNames(t, s, a.Names)
		}
		f(&t.cache)
		return err
	}

	listed := false
	large, err := w.ifLarge(a.Serial, func(t *openToken, s pkcs11.SessionHandle) error {
		listed = true
		return w.listAfterNames(t, s, a.Names, list)
	})
	if err != nil || listed {
		return failure("token "+a.Serial, err)
	}

	if !large {
		d = scanAllNames
	}
	return w.withListing(a.Serial, list)
}

// listAfterNames is compareNamed, followed by useListing with list, which must search for all objects. On a network HSM, that search
// runs together with those for a few names.
func (w *worker) listAfterNames(t *openToken, s pkcs11.SessionHandle, names hsm.Names, list func(*openToken, pkcs11.SessionHandle) error) error {
	wanted := slices.Collect(maps.Keys(nameSet(names)))
	if !w.profile.Networked || len(wanted) >= w.profile.Lanes() || !w.findsNames(t, s) {
		w.compareNamed(t, s, names)
		return w.useListing(t, s, list)
	}

	searched := false
	err := w.useListing(t, s, func(t *openToken, s pkcs11.SessionHandle) error {
		w.removeLeftovers(t, s, leftoverPause) // before the search, or what it removes would stay in the listing
		searched = w.searchTogether(t, s, wanted)
		if !searched {
			return nil
		}
		defer func() { t.cache.justFound = nil }()
		return list(t, s)
	})
	if err != nil || searched {
		return err
	}

	w.compareNamed(t, s, names)
	return w.useListing(t, s, list)
}

// searchTogether searches for some names and for all objects, in parallel sessions. If all searches work, it queues the objects that
// may have changed, and leaves the handles of all in listing.justFound. The caller holds openToken.cacheLock.
func (w *worker) searchTogether(t *openToken, s pkcs11.SessionHandle, names []objectName) bool {
	var all []pkcs11.ObjectHandle
	found := make([]handleSet, len(names))
	worked := make([]bool, len(names)+1)
	w.forEachParallel(t, s, len(worked), func(w *worker, s pkcs11.SessionHandle, i int) bool {
		if i < len(names) {
			found[i], worked[i] = w.searchBy(s, names[i])
			return worked[i]
		}
		err := w.withReadLock(func() (err error) {
			all, err = w.searchAll(s)
			return err
		})
		worked[i] = err == nil
		return worked[i]
	})
	if slices.Contains(worked, false) {
		return false
	}

	for i, n := range names {
		t.queueDisagreements(n, found[i])
	}
	t.cache.justFound = all
	return true
}

// named returns the changes to a listing that is current for some IDs and labels.
func (w *worker) named(a hsm.NamesArgs) (reply hsm.Changes, err error) {
	if a.Seek {
		return w.seekNames(a)
	}
	err = w.listNamed(a, func(c *listing) { reply = c.changesSince(a.Generation) })
	return reply, err
}

// seekNames implements hsm.Token.Seek.
func (w *worker) seekNames(a hsm.NamesArgs) (reply hsm.Changes, err error) {
	err = w.withListing(a.Serial, func(t *openToken, s pkcs11.SessionHandle) error {
		err := w.refreshListing(t, s, scanNew)
		if err == nil {
			err = w.searchForNames(t, s, a.Names)
		}
		reply = t.cache.changesSince(a.Generation)
		return err
	})
	return reply, err
}

// hasID reports whether any object has one of the IDs.
func (w *worker) hasID(a hsm.NamesArgs) (has bool, err error) {
	err = w.listNamed(a, func(c *listing) {
		has = slices.ContainsFunc(a.Names.IDs, func(id []byte) bool { return len(c.lookup(byID(id))) > 0 })
	})
	return has, err
}

// findKeys implements hsm.Token.Find.
func (w *worker) findKeys(a hsm.NamesArgs) (hsm.Objects, error) {
	return w.listSome(a.Serial, a.Names.IDs, w.addSameModulus)
}

// listSome reads and identifies the objects with some IDs, without waiting for the listing, and returns them as that would show
// them. more may be nil, or add further objects.
func (w *worker) listSome(serial string, ids [][]byte, more func(pkcs11.SessionHandle, objectMap) error) (found hsm.Objects, err error) {
	var names attributes
	for _, id := range ids {
		names = append(names, attr(pkcs11.CKA_ID, id))
	}

	err = w.withSession(serial, func(t *openToken, s pkcs11.SessionHandle) error {
		view := objectMap{}
		err := w.withReadLock(func() error {
			named, err := w.lib.withName(s, nil, names...)
			for _, o := range named {
				view[o.handle] = w.read(s, o.handle)
				t.cache.expected.add(o.handle)
			}
			if err != nil || more == nil {
				return err
			}
			return more(s, view)
		})

		c := new(listing)
		c.reset(view)
		w.identifyAll(t, s, c)
		found = w.assemble(c.objects)
		return err
	})

	return found, failure("", err)
}

// addSameModulus adds to view all objects that have the modulus of one of its RSA keys. The caller holds worker.lock.
func (w *worker) addSameModulus(s pkcs11.SessionHandle, view objectMap) error {
	for h, o := range maps.Clone(view) {
		modulus := o.values[pkcs11.CKA_MODULUS]
		if !o.isKey() || len(modulus) == 0 {
			continue
		}

		bare := bytes.TrimLeft(modulus, "\x00")
		var same []pkcs11.ObjectHandle
		for _, form := range [][]byte{bare, append([]byte{0}, bare...)} { // programs store it with or without a leading zero
			found, err := w.lib.search(s, attributes{attr(pkcs11.CKA_TOKEN, true), attr(pkcs11.CKA_MODULUS, form)})
			if err != nil {
				return err
			}
			same = append(same, found...)
		}

		if !slices.Contains(same, h) || len(same) > maxSearches {
			return &hsm.Error{Code: hsm.Unsupported, Call: "C_FindObjects", Detail: "it does not find keys by their modulus"}
		}

		for _, other := range same {
			if _, known := view[other]; !known {
				view[other] = w.read(s, other)
			}
		}
	}

	return nil
}
