package worker

import (
	"bytes"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// An intent is what a new object must be.
type intent struct {
	Want    attributes
	call    string
	anyName bool // see creation
}

// attributeNames lists the attributes that are read back.
var attributeNames = map[uint]string{
	pkcs11.CKA_TOKEN: "CKA_TOKEN", pkcs11.CKA_ID: "CKA_ID", pkcs11.CKA_LABEL: "CKA_LABEL", pkcs11.CKA_SUBJECT: "CKA_SUBJECT",
	pkcs11.CKA_START_DATE: "CKA_START_DATE", pkcs11.CKA_END_DATE: "CKA_END_DATE",
	pkcs11.CKA_PRIVATE: "CKA_PRIVATE", pkcs11.CKA_SENSITIVE: "CKA_SENSITIVE", pkcs11.CKA_EXTRACTABLE: "CKA_EXTRACTABLE",
	pkcs11.CKA_WRAP_WITH_TRUSTED: "CKA_WRAP_WITH_TRUSTED", pkcs11.CKA_ALLOWED_MECHANISMS: "CKA_ALLOWED_MECHANISMS",
	pkcs11.CKA_COPYABLE: "CKA_COPYABLE", pkcs11.CKA_DESTROYABLE: "CKA_DESTROYABLE", pkcs11.CKA_MODIFIABLE: "CKA_MODIFIABLE",
	pkcs11.CKA_SIGN: "CKA_SIGN", pkcs11.CKA_SIGN_RECOVER: "CKA_SIGN_RECOVER", pkcs11.CKA_VERIFY: "CKA_VERIFY", pkcs11.CKA_VERIFY_RECOVER: "CKA_VERIFY_RECOVER",
	pkcs11.CKA_ENCRYPT: "CKA_ENCRYPT", pkcs11.CKA_DECRYPT: "CKA_DECRYPT", pkcs11.CKA_WRAP: "CKA_WRAP", pkcs11.CKA_UNWRAP: "CKA_UNWRAP", pkcs11.CKA_DERIVE: "CKA_DERIVE",
}

// newIntent keeps no value of a key, because the journal stores intents.
func newIntent(c creation, a attributes) intent {
	return intent{call: c.call, anyName: c.anyName, Want: slices.DeleteFunc(a, func(a *pkcs11.Attribute) bool {
		return attributeNames[a.Type] == "" && a.Type != pkcs11.CKA_CLASS && a.Type != pkcs11.CKA_KEY_TYPE
	})}
}

func (c creation) intent() intent {
	return newIntent(c, append(without(slices.Concat(c.implied, c.original), typesOf(c.template)...), c.template...))
}

func (c creation) halfIntent() intent {
	return newIntent(c, with(c.public, append(only(c.implied, pkcs11.CKA_KEY_TYPE), attr(pkcs11.CKA_CLASS, pkcs11.CKO_PUBLIC_KEY))...))
}

// attainable leaves out what the module is known to decide itself.
func (l *library) attainable(i intent) intent {
	class := numberIn(i.Want, pkcs11.CKA_CLASS)
	if l.unverified {
		i.Want = only(i.Want, pkcs11.CKA_CLASS, pkcs11.CKA_TOKEN, pkcs11.CKA_ID, pkcs11.CKA_LABEL)
	}
	if l.profile.NoUsages && class != pkcs11.CKO_SECRET_KEY {
		i.Want = without(i.Want, typesOf(usageOf(class, 0))...)
	}
	if l.profile.KeysStay {
		i.Want = without(i.Want, pkcs11.CKA_EXTRACTABLE)
	}
	if l.profile.Family == hsm.FamilySmartCardHSM && class == pkcs11.CKO_PRIVATE_KEY { // OpenSC 0.23 shows none as sensitive, but all are
		i.Want = without(i.Want, pkcs11.CKA_SENSITIVE)
	}
	return i
}

// An importance says how much an attribute matters.
type importance int

const (
	optional    importance = iota // the object is as useful and as safe without it
	correctable                   // it must be right, and may be set afterwards
	essential                     // it must be in the template
)

func (i intent) importance(a *pkcs11.Attribute) importance {
	class, on := numberIn(i.Want, pkcs11.CKA_CLASS), isTrue(a.Value)
	switch a.Type {
	case pkcs11.CKA_ID, pkcs11.CKA_LABEL:
		return correctable
	case pkcs11.CKA_SUBJECT:
		if class == pkcs11.CKO_CERTIFICATE {
			return essential
		}
		return optional
	case pkcs11.CKA_START_DATE, pkcs11.CKA_END_DATE, pkcs11.CKA_ISSUER, pkcs11.CKA_SERIAL_NUMBER, pkcs11.CKA_SIGN_RECOVER, pkcs11.CKA_VERIFY_RECOVER:
		return optional
	case pkcs11.CKA_PRIVATE, pkcs11.CKA_SENSITIVE:
		if !on {
			return optional
		}
	case pkcs11.CKA_EXTRACTABLE:
		if on {
			return correctable
		}
	case pkcs11.CKA_COPYABLE, pkcs11.CKA_DESTROYABLE, pkcs11.CKA_MODIFIABLE:
		if class == pkcs11.CKO_PUBLIC_KEY {
			return optional
		}
	case pkcs11.CKA_SIGN, pkcs11.CKA_VERIFY, pkcs11.CKA_ENCRYPT, pkcs11.CKA_DECRYPT, pkcs11.CKA_WRAP, pkcs11.CKA_UNWRAP, pkcs11.CKA_DERIVE:
		if !i.usageCounts(a) {
			return optional
		}
		if !on {
			return correctable
		}
	}
	return essential
}

// usageCounts reports whether a usage changes what can be done with a key. Many programs allow all usages, also those that the type lacks.
func (i intent) usageCounts(a *pkcs11.Attribute) bool {
	may := func(t uint) bool { return isTrue(valueIn(i.Want, t)) }
	switch class, keyType := numberIn(i.Want, pkcs11.CKA_CLASS), numberIn(i.Want, pkcs11.CKA_KEY_TYPE); {
	case class == pkcs11.CKO_PUBLIC_KEY: // anybody can create one with other usages
		return false
	case class != pkcs11.CKO_PRIVATE_KEY, a.Type == pkcs11.CKA_SIGN:
		return true
	case keyType != pkcs11.CKK_RSA:
		return a.Type == pkcs11.CKA_DERIVE && keyType == pkcs11.CKK_EC
	case a.Type == pkcs11.CKA_UNWRAP: // decryption includes it, and a YubiHSM has it only for keys that do nothing else
		return !may(pkcs11.CKA_DECRYPT) && !(may(pkcs11.CKA_UNWRAP) && may(pkcs11.CKA_SIGN))
	}
	return a.Type != pkcs11.CKA_DERIVE
}

// differences returns the attributes that an object lacks. One that the module does not show counts only if Keyferry needs to see it.
func (i intent) differences(got map[uint][]byte) attributes {
	return slices.DeleteFunc(slices.Clone(i.Want), func(a *pkcs11.Attribute) bool {
		value, shown := got[a.Type]
		switch a.Type {
		case pkcs11.CKA_CLASS, pkcs11.CKA_KEY_TYPE:
			return true
		case pkcs11.CKA_TOKEN:
			return !isTrue(a.Value) || isStored(got)
		case pkcs11.CKA_ID, pkcs11.CKA_LABEL:
			return bytes.Equal(value, a.Value) || !isStored(got) && i.anyName
		case pkcs11.CKA_SUBJECT, pkcs11.CKA_START_DATE, pkcs11.CKA_END_DATE:
			return !shown || bytes.Equal(value, a.Value)
		case pkcs11.CKA_ALLOWED_MECHANISMS:
			has, allowed := mechanisms(value), mechanisms(a.Value)
			return len(has) > 0 && !slices.ContainsFunc(has, func(m uint32) bool { return !slices.Contains(allowed, m) })
		case pkcs11.CKA_WRAP_WITH_TRUSTED:
			return isTrue(value) == isTrue(a.Value)
		case pkcs11.CKA_PRIVATE:
			shown = shown && isStored(got) // no other program sees a session object
		}
		return !shown || isTrue(value) == isTrue(a.Value)
	})
}

func isStored(got map[uint][]byte) bool { return !bytes.Equal(got[pkcs11.CKA_TOKEN], []byte{0}) }

// faults returns the differences that cannot be accepted.
func (i intent) faults(got map[uint][]byte) attributes {
	right := func(t uint) bool { return bytes.Equal(got[t], valueIn(i.Want, t)) }
	return slices.DeleteFunc(i.differences(got), func(a *pkcs11.Attribute) bool {
		switch {
		case a.Type != pkcs11.CKA_ID && a.Type != pkcs11.CKA_LABEL:
			return i.importance(a) == optional || a.Type == pkcs11.CKA_SUBJECT
		case i.anyName: // one name is enough to find it after a crash
			return right(pkcs11.CKA_ID) || right(pkcs11.CKA_LABEL)
		case len(a.Value) == 0: // some modules give each object a name
			return !isTemporaryID(got[a.Type])
		}
		return a.Type == pkcs11.CKA_LABEL && i.ownKey() // a node finds those by ID
	})
}

func isOwnID(id []byte) bool { return bytes.HasPrefix(id, []byte(ownData+":")) }

// ownKey reports whether the object is a lasting key of the node itself, such as a transport key.
func (i intent) ownKey() bool {
	id := valueIn(i.Want, pkcs11.CKA_ID)
	return isOwnID(id) && !isTemporaryID(id) && isOwnID(valueIn(i.Want, pkcs11.CKA_LABEL))
}

func (i intent) check(got map[uint][]byte) error {
	if faults := i.faults(got); len(faults) > 0 {
		return mismatch(i.call, faults[0])
	}
	return nil
}

// mismatch is the error for an attribute that is not as it should be.
func mismatch(call string, a *pkcs11.Attribute) error {
	detail := "it does not give the object the intended " + attributeNames[a.Type]
	switch {
	case a.Type == pkcs11.CKA_EXTRACTABLE && isTrue(a.Value):
		detail = "it does not make the key extractable (CKA_EXTRACTABLE), which a copy or backup needs"
	case a.Type == pkcs11.CKA_EXTRACTABLE, a.Type == pkcs11.CKA_SENSITIVE:
		detail = "it gives the key less protection than intended (" + attributeNames[a.Type] + ")"
	}
	e := &hsm.Error{Code: hsm.Unsupported, Call: call, Detail: "in " + call + ", " + detail + ", and does not let that be changed"}
	if a.Type == pkcs11.CKA_ALLOWED_MECHANISMS {
		e.Advice = "The copy would allow more mechanisms than the original. Use an HSM that keeps this restriction, or the HSM's own tools"
	}
	return e
}
