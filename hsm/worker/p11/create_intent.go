// This file compares a new object with what was asked for. An intent is the list of attributes that the object must have. A
// difference is any attribute that it lacks, and a fault is a difference that cannot be accepted (create_attributes.go).

package p11

import (
	"bytes"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// An Intent is what a new object must be. The journal stores Want.
type Intent struct {
	Want    Attributes
	call    string
	anyName bool // nothing will search for the object by ID or label

	// Facts about the object that the conditions in attributeTable need.
	auxiliary          bool      // a session key of the worker's own, such as a package key or an ephemeral key
	ordinaryPackageKey bool      // a package key that unwraps keys outside a key domain
	originalUsage      hsm.Usage // for a temporary copy of a key: the usages of the real key
}

// newIntent returns the intent for a template. It keeps only the class, the key type and the attributes that are read back. So it
// has no key value, which must not reach the journal.
func newIntent(c Creation, a Attributes) Intent {
	want := slices.DeleteFunc(a, func(a *pkcs11.Attribute) bool {
		return !ruleFor(a.Type).readBack && a.Type != pkcs11.CKA_CLASS && a.Type != pkcs11.CKA_KEY_TYPE
	})

	// A key whose identity is known beforehand is a copy of a user's key, and one with CKA_MODIFIABLE is a copy of a domain key.
	standsForAnother := c.Identity != nil || ValueIn(want, pkcs11.CKA_MODIFIABLE) != nil
	auxiliary := c.temporary && !c.kind().Token && !standsForAnother

	return Intent{Want: want, call: c.call, anyName: c.anyName, auxiliary: auxiliary, originalUsage: c.OriginalUsage}
}

func (i Intent) class() uint   { return NumberIn(i.Want, pkcs11.CKA_CLASS) }
func (i Intent) keyType() uint { return NumberIn(i.Want, pkcs11.CKA_KEY_TYPE) }

// intent returns the intent for the object: its template, and the implied and inherited attributes that this does not set.
func (c Creation) intent() Intent {
	return newIntent(c, append(Without(slices.Concat(c.Implied, c.Original), typesOf(c.Template)...), c.Template...))
}

// publicIntent returns the intent for the public key object of a pair.
func (c Creation) publicIntent() Intent {
	return newIntent(c, With(c.Public, append(Only(c.Implied, pkcs11.CKA_KEY_TYPE), Attr(pkcs11.CKA_CLASS, pkcs11.CKO_PUBLIC_KEY))...))
}

// attainable removes from an intent the attributes that the module is known to choose itself.
func (l *Library) attainable(i Intent) Intent {
	class := NumberIn(i.Want, pkcs11.CKA_CLASS)
	if l.unverified {
		i.Want = Only(i.Want, pkcs11.CKA_CLASS, pkcs11.CKA_TOKEN, pkcs11.CKA_ID, pkcs11.CKA_LABEL)
	}
	if l.Profile.NoUsages && class != pkcs11.CKO_SECRET_KEY {
		i.Want = Without(i.Want, typesOf(UsageOf(class, 0))...)
	}
	if l.Profile.KeysStay {
		i.Want = Without(i.Want, pkcs11.CKA_EXTRACTABLE)
	}
	if l.Profile.Family == hsm.FamilySmartCardHSM && class == pkcs11.CKO_PRIVATE_KEY { // OpenSC 0.23 shows no such key as sensitive, but all are
		i.Want = Without(i.Want, pkcs11.CKA_SENSITIVE)
	}
	return i
}

// Differences returns the wanted attributes that an object does not have; got are those that were read from it. An attribute that
// the module does not show counts only if Keyferry needs to see it.
func (i Intent) Differences(got map[uint][]byte) Attributes {
	return slices.DeleteFunc(slices.Clone(i.Want), func(a *pkcs11.Attribute) bool { return i.isMet(a, got) })
}

// isMet reports whether the attributes of an object satisfy one wanted attribute.
func (i Intent) isMet(want *pkcs11.Attribute, got map[uint][]byte) bool {
	value, shown := got[want.Type]
	switch want.Type {
	case pkcs11.CKA_CLASS, pkcs11.CKA_KEY_TYPE: // these are not read back
		return true
	case pkcs11.CKA_TOKEN: // temporary.go deals with a session object that was stored
		return !isTrue(want.Value) || IsStored(got)
	case pkcs11.CKA_ID, pkcs11.CKA_LABEL:
		return bytes.Equal(value, want.Value) || (!IsStored(got) && i.anyName)
	case pkcs11.CKA_SUBJECT, pkcs11.CKA_START_DATE, pkcs11.CKA_END_DATE:
		return !shown || bytes.Equal(value, want.Value)
	case pkcs11.CKA_ALLOWED_MECHANISMS: // the key may allow fewer, but an empty list allows all
		has := ParseMechanisms(value)
		allowed := ParseMechanisms(want.Value)
		return len(has) > 0 && !slices.ContainsFunc(has, func(m uint32) bool { return !slices.Contains(allowed, m) })
	case pkcs11.CKA_WRAP_WITH_TRUSTED: // it counts as false if the module does not show it
		return isTrue(value) == isTrue(want.Value)
	case pkcs11.CKA_PRIVATE:
		if !IsStored(got) { // no other program sees a session object
			return true
		}
	}

	return !shown || isTrue(value) == isTrue(want.Value)
}

// IsStored reports whether attributes are those of a token object. One without CKA_TOKEN counts as that.
func IsStored(got map[uint][]byte) bool { return !bytes.Equal(got[pkcs11.CKA_TOKEN], []byte{0}) }

// foundAs adjusts the intent to the object as it was read back. A session key that the module has put on the token is visible to
// other programs, so it no longer counts as auxiliary.
func (i Intent) foundAs(got map[uint][]byte) Intent {
	i.auxiliary = i.auxiliary && !IsStored(got)
	return i
}

// Faults returns the differences that cannot be accepted.
func (i Intent) Faults(got map[uint][]byte) Attributes {
	i = i.foundAs(got)
	right := func(t uint) bool { return bytes.Equal(got[t], ValueIn(i.Want, t)) }
	return slices.DeleteFunc(i.Differences(got), func(a *pkcs11.Attribute) bool {
		switch {
		case a.Type != pkcs11.CKA_ID && a.Type != pkcs11.CKA_LABEL:
			return i.importance(a) == optional || a.Type == pkcs11.CKA_SUBJECT
		case i.anyName: // either the ID or the label is enough to find it after a crash
			return right(pkcs11.CKA_ID) || right(pkcs11.CKA_LABEL)
		case len(a.Value) == 0: // some modules give each object an ID or label of their own
			return !IsTemporaryID(got[a.Type])
		}
		return a.Type == pkcs11.CKA_LABEL && i.OwnKey() // a node finds its own keys by ID
	})
}

func IsOwnID(id []byte) bool { return bytes.HasPrefix(id, []byte(OwnData+":")) }

// OwnKey reports whether the object is a permanent key that this Keyferry node has for its own use, such as a transport key.
func (i Intent) OwnKey() bool {
	id := ValueIn(i.Want, pkcs11.CKA_ID)
	return IsOwnID(id) && !IsTemporaryID(id) && IsOwnID(ValueIn(i.Want, pkcs11.CKA_LABEL))
}

// check returns an error for the first fault of an object.
func (i Intent) check(got map[uint][]byte) error {
	if faults := i.Faults(got); len(faults) > 0 {
		return i.foundAs(got).mismatch(faults[0])
	}
	return nil
}
