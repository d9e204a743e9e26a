// This file reads attributes back after they were written, because modules report success for attributes that they ignore. A new
// object is compared with its intent, the attributes that it must have (create_intent.go), and corrected by C_SetAttributeValue.

package worker

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// A readBackResult says how a new object was before any correction: whether it was on the token, whether it had a wrong ID, label
// or other attribute that matters, and whether it was readable or extractable against its template.
type readBackResult struct {
	stored, differed, unprotected bool

	names map[uint][]byte // its class, ID and label, if the same call has read them and nothing was corrected
}

// correct gives an object the attributes of its intent, or fails with the name of one that stays wrong. The caller holds
// worker.lock for writing.
func (l *library) correct(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, i intent) (readBackResult, error) {
	got, err := l.readBack(s, h, i)
	if err != nil {
		return readBackResult{}, err
	}

	differences := i.differences(got)
	faults := i.faults(got)
	names := only(differences, pkcs11.CKA_ID, pkcs11.CKA_LABEL)
	r := readBackResult{stored: isStored(got), differed: len(faults)+len(names) > 0, unprotected: slices.ContainsFunc(faults, func(a *pkcs11.Attribute) bool {
		return a.Type == pkcs11.CKA_SENSITIVE || (a.Type == pkcs11.CKA_EXTRACTABLE && !isTrue(a.Value))
	})}

	if len(differences) == 0 {
		if l.profile.Networked {
			r.names = maps.Clone(got)
			maps.DeleteFunc(r.names, func(t uint, _ []byte) bool { return !slices.Contains(nameAttributes, t) })
		}
		return r, nil
	}

	// Set them one at a time, because a refused attribute fails the whole call. Only ID and label are first tried together, which
	// saves the device a write.
	if len(names) > 0 && l.SetAttributeValue(s, h, names) == nil {
		differences = without(differences, pkcs11.CKA_ID, pkcs11.CKA_LABEL)
	}

	for _, a := range differences {
		if err := l.SetAttributeValue(s, h, attributes{a}); isTransient(err) {
			return r, err
		}
	}
	got, err = l.readBack(s, h, i)
	return r, cmp.Or(err, i.check(got))
}

// readBack reads from an object the attributes that its intent has, and CKA_TOKEN. On a network HSM it adds the class, ID and label,
// which saves a call for those.
func (l *library) readBack(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, i intent) (got map[uint][]byte, err error) {
	types := append(typesOf(without(i.Want, pkcs11.CKA_CLASS, pkcs11.CKA_KEY_TYPE, pkcs11.CKA_TOKEN)), pkcs11.CKA_TOKEN)
	for _, t := range nameAttributes {
		if l.profile.Networked && !slices.Contains(types, t) {
			types = append(types, t)
		}
	}

	l.retryPartialRead(func() error {
		got, err = l.direct.attributes(s, h, types)
		if !isTrue(valueIn(i.Want, pkcs11.CKA_TOKEN)) {
			return nil // only a token object can be partly readable
		}
		return cmp.Or(err, i.check(got)) // this only decides whether to read again
	})
	return got, inCall("C_GetAttributeValue", err)
}

// retryPartialRead calls read. On SoftHSM it repeats that after a failure, because SoftHSM shows only a part of a token object
// while another process uses its files.
func (l *library) retryPartialRead(read func() error) error {
	for try := 1; ; try++ {
		if err := read(); err == nil || !l.profile.Overlooks || try == partialReadTries {
			return err
		}
		time.Sleep(partialReadPause)
	}
}

// rename sets attributes of an object, and verifies that its ID and label have changed. The caller holds worker.lock for writing.
func (l *library) rename(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, a attributes) error {
	if err := l.SetAttributeValue(s, h, a); l.followsCertificate(s, h, err) {
		return nil
	} else if err != nil || l.profile.Complete {
		return err
	}

	for _, name := range only(a, pkcs11.CKA_ID, pkcs11.CKA_LABEL) {
		got, err := l.namesOf(s, h)
		// Yubico's module ignores a new value with the length of the old one, so set a longer one first.
		if has := got[name.Type]; err == nil && len(has) == len(name.Value) && !bytes.Equal(has, name.Value) {
			l.SetAttributeValue(s, h, attributes{attr(name.Type, append(bytes.Clone(name.Value), ' '))})
			l.SetAttributeValue(s, h, attributes{name})
			got, err = l.namesOf(s, h)
		}
		if err != nil {
			return err
		}
		if !bytes.Equal(got[name.Type], name.Value) {
			return intent{call: "C_SetAttributeValue"}.mismatch(name)
		}
	}

	return nil
}

// isTransient reports whether an error is about the device's current state, such as being full or unplugged, and not about what it
// can do.
func isTransient(err error) bool {
	return hsm.Transient(uint(returnValue(err))) || errors.Is(err, hsm.DiskFull)
}
