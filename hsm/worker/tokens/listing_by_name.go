// This file has the operations that ask about particular IDs and labels ("names"), for example before a key is created with them.
// On a large token they search for just these names, instead of comparing all objects with the listing, the worker's cache of the
// token.

package tokens

import (
	"bytes"
	"maps"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// listNamed brings the listing up to date, at least for the objects with the given IDs and labels, and calls f with it.
func (w *Worker) listNamed(a hsm.NamesArgs, f func(*Listing)) error {
	d := ScanNew
	list := func(t *OpenToken, s pkcs11.SessionHandle) error {
		err := w.RefreshListing(t, s, d)
		if err == nil && t.Cache.incomplete {
			err = w.searchForNames(t, s, a.Names)
		}
		f(&t.Cache)
		return err
	}

	listed := false
	large, err := w.ifLarge(a.Serial, func(t *OpenToken, s pkcs11.SessionHandle) error {
		listed = true
		return w.listAfterNames(t, s, a.Names, list)
	})
	if err != nil || listed {
		return p11.Failure("token "+a.Serial, err)
	}

	if !large {
		d = scanAllNames
	}
	return w.WithListing(a.Serial, list)
}

// listAfterNames is compareNamed, followed by useListing with list, which must search for all objects. On a network HSM, that search
// runs together with those for a few names.
func (w *Worker) listAfterNames(t *OpenToken, s pkcs11.SessionHandle, names hsm.Names, list func(*OpenToken, pkcs11.SessionHandle) error) error {
	wanted := slices.Collect(maps.Keys(nameSet(names)))
	if !w.Profile.Networked || len(wanted) >= w.Profile.Lanes() || !w.findsNames(t, s) {
		w.compareNamed(t, s, names)
		return w.useListing(t, s, list)
	}

	searched := false
	err := w.useListing(t, s, func(t *OpenToken, s pkcs11.SessionHandle) error {
		w.RemoveLeftovers(t, s, leftoverPause) // before the search, or what it removes would stay in the listing
		searched = w.searchTogether(t, s, wanted)
		if !searched {
			return nil
		}
		defer func() { t.Cache.justFound = nil }()
		return list(t, s)
	})
	if err != nil || searched {
		return err
	}

	w.compareNamed(t, s, names)
	return w.useListing(t, s, list)
}

// searchTogether searches for some names and for all objects, in parallel sessions. If all searches work, it queues the objects that
// may have changed, and leaves the handles of all in Listing.justFound. The caller holds OpenToken.CacheLock.
func (w *Worker) searchTogether(t *OpenToken, s pkcs11.SessionHandle, names []ObjectName) bool {
	var all []pkcs11.ObjectHandle
	found := make([]handleSet, len(names))
	worked := make([]bool, len(names)+1)
	w.ForEachParallel(t, s, len(worked), func(w *Worker, s pkcs11.SessionHandle, i int) bool {
		if i < len(names) {
			found[i], worked[i] = w.searchBy(s, names[i])
			return worked[i]
		}
		err := w.WithReadLock(func() (err error) {
			all, err = w.SearchAll(s)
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
	t.Cache.justFound = all
	return true
}

// Named returns the changes to a listing that is current for some IDs and labels.
func (w *Worker) Named(a hsm.NamesArgs) (reply hsm.Changes, err error) {
	if a.Seek {
		return w.seekNames(a)
	}
	err = w.listNamed(a, func(c *Listing) { reply = c.changesSince(a.Generation) })
	return reply, err
}

// seekNames implements hsm.Token.Seek.
func (w *Worker) seekNames(a hsm.NamesArgs) (reply hsm.Changes, err error) {
	err = w.WithListing(a.Serial, func(t *OpenToken, s pkcs11.SessionHandle) error {
		err := w.RefreshListing(t, s, ScanNew)
		if err == nil {
			err = w.searchForNames(t, s, a.Names)
		}
		reply = t.Cache.changesSince(a.Generation)
		return err
	})
	return reply, err
}

// HasID reports whether any object has one of the IDs.
func (w *Worker) HasID(a hsm.NamesArgs) (has bool, err error) {
	err = w.listNamed(a, func(c *Listing) {
		has = slices.ContainsFunc(a.Names.IDs, func(id []byte) bool { return len(c.Lookup(byID(id))) > 0 })
	})
	return has, err
}

// FindKeys implements hsm.Token.Find.
func (w *Worker) FindKeys(a hsm.NamesArgs) (hsm.Objects, error) {
	return w.ListSome(a.Serial, a.Names.IDs, w.addSameModulus)
}

// ListSome reads and identifies the objects with some IDs, without waiting for the listing, and returns them as that would show
// them. more may be nil, or add further objects.
func (w *Worker) ListSome(serial string, ids [][]byte, more func(pkcs11.SessionHandle, p11.ObjectMap) error) (found hsm.Objects, err error) {
	var names p11.Attributes
	for _, id := range ids {
		names = append(names, p11.Attr(pkcs11.CKA_ID, id))
	}

	err = w.WithSession(serial, func(t *OpenToken, s pkcs11.SessionHandle) error {
		view := p11.ObjectMap{}
		err := w.WithReadLock(func() error {
			named, err := w.Lib.WithName(s, nil, names...)
			for _, o := range named {
				view[o.Handle] = w.Read(s, o.Handle)
				t.Cache.Expected.add(o.Handle)
			}
			if err != nil || more == nil {
				return err
			}
			return more(s, view)
		})

		c := new(Listing)
		c.reset(view)
		w.identifyAll(t, s, c)
		found = w.assemble(c.Objects)
		return err
	})

	return found, p11.Failure("", err)
}

// addSameModulus adds to view all objects that have the modulus of one of its RSA keys. The caller holds Worker.Lock.
func (w *Worker) addSameModulus(s pkcs11.SessionHandle, view p11.ObjectMap) error {
	for h, o := range maps.Clone(view) {
		modulus := o.Values[pkcs11.CKA_MODULUS]
		if !o.IsKey() || len(modulus) == 0 {
			continue
		}

		bare := bytes.TrimLeft(modulus, "\x00")
		var same []pkcs11.ObjectHandle
		for _, form := range [][]byte{bare, append([]byte{0}, bare...)} { // programs store it with or without a leading zero
			found, err := w.Lib.Search(s, p11.Attributes{p11.Attr(pkcs11.CKA_TOKEN, true), p11.Attr(pkcs11.CKA_MODULUS, form)})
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
				view[other] = w.Read(s, other)
			}
		}
	}

	return nil
}
