// This file reads attributes back after they were written, because modules report success for attributes that they ignore. A new
// object is compared with its intent, the attributes that it must have (create_intent.go), and corrected by C_SetAttributeValue.

package p11

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/miekg/pkcs11"
)

// A readBackResult says how a new object was before any correction: whether it was on the token, whether it had a wrong ID, label
// or other attribute that matters, and whether it was readable or extractable against its template.
type readBackResult struct {
	stored, differed, unprotected bool

	names map[uint][]byte // its class, ID and label, if the same call has read them and nothing was corrected
}

// correct gives an object the attributes of its intent, or fails with the name of one that stays wrong. The caller holds
// Worker.Lock for writing.
func (l *Library) correct(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, i Intent) (readBackResult, error) {
	got, err := l.ReadBack(s, h, i)
	if err != nil {
		return readBackResult{}, err
	}

	differences := i.Differences(got)
	faults := i.Faults(got)
	names := Only(differences, pkcs11.CKA_ID, pkcs11.CKA_LABEL)
	r := readBackResult{stored: IsStored(got), differed: len(faults)+len(names) > 0, unprotected: slices.ContainsFunc(faults, func(a *pkcs11.Attribute) bool {
		return a.Type == pkcs11.CKA_SENSITIVE || (a.Type == pkcs11.CKA_EXTRACTABLE && !isTrue(a.Value))
	})}

	if len(differences) == 0 {
		if l.Profile.Networked {
			r.names = maps.Clone(got)
			maps.DeleteFunc(r.names, func(t uint, _ []byte) bool { return !slices.Contains(nameAttributes, t) })
		}
		return r, nil
	}

	// Set them one at a time, because a refused attribute fails the whole call. Only ID and label are first tried together, which
	// saves the device a write.
	if len(names) > 0 && l.SetAttributeValue(s, h, names) == nil {
		differences = Without(differences, pkcs11.CKA_ID, pkcs11.CKA_LABEL)
	}

	for _, a := range differences {
		if err := l.SetAttributeValue(s, h, Attributes{a}); IsTransient(err) {
			return r, err
		}
	}
	got, err = l.ReadBack(s, h, i)
	return r, cmp.Or(err, i.check(got))
}

// ReadBack reads from an object the attributes that its intent has, and CKA_TOKEN. On a network HSM it adds the class, ID and label,
// which saves a call for those.
func (l *Library) ReadBack(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, i Intent) (got map[uint][]byte, err error) {
	types := append(typesOf(Without(i.Want, pkcs11.CKA_CLASS, pkcs11.CKA_KEY_TYPE, pkcs11.CKA_TOKEN)), pkcs11.CKA_TOKEN)
	for _, t := range nameAttributes {
		if l.Profile.Networked && !slices.Contains(types, t) {
			types = append(types, t)
		}
	}

	l.RetryPartialRead(func() error {
		got, err = l.Direct.Attributes(s, h, types)
		if !isTrue(ValueIn(i.Want, pkcs11.CKA_TOKEN)) {
			return nil // only a token object can be partly readable
		}
		return cmp.Or(err, i.check(got)) // this only decides whether to read again
	})
	return got, InCall("C_GetAttributeValue", err)
}

// RetryPartialRead calls read. On SoftHSM it repeats that after a failure, because SoftHSM shows only a part of a token object
// while another process uses its files.
func (l *Library) RetryPartialRead(read func() error) error {
	for try := 1; ; try++ {
		if err := read(); err == nil || !l.Profile.Overlooks || try == PartialReadTries {
			return err
		}
		time.Sleep(PartialReadPause)
	}
}

// Rename sets attributes of an object, and verifies that its ID and label have changed. The caller holds Worker.Lock for writing.
func (l *Library) Rename(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, a Attributes) error {
	if err := l.SetAttributeValue(s, h, a); l.followsCertificate(s, h, err) {
		return nil
	} else if err != nil || l.Profile.Complete {
		return err
	}

	for _, name := range Only(a, pkcs11.CKA_ID, pkcs11.CKA_LABEL) {
		got, err := l.NamesOf(s, h)
		// Yubico's module ignores a new value with the length of the old one, so set a longer one first.
		if has := got[name.Type]; err == nil && len(has) == len(name.Value) && !bytes.Equal(has, name.Value) {
			l.SetAttributeValue(s, h, Attributes{Attr(name.Type, append(bytes.Clone(name.Value), ' '))})
			l.SetAttributeValue(s, h, Attributes{name})
			got, err = l.NamesOf(s, h)
		}
		if err != nil {
			return err
		}
		if !bytes.Equal(got[name.Type], name.Value) {
			return Intent{call: "C_SetAttributeValue"}.mismatch(name)
		}
	}

	return nil
}

// A key that another program's reading has torn is read again: SoftHSM's processes disturb one another for
// some milliseconds.
const (
	PartialReadTries = 20
	PartialReadPause = 25 * time.Millisecond
)
