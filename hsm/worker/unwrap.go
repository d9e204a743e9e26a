package worker

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// unwrapKey calls C_UnwrapKey for a sensitive key, and ensures that the key is protected as the template says. openCryptoki makes
// every unwrapped key readable and extractable, yet its version 3.27 refuses CKA_EXTRACTABLE=true. The caller holds the lock.
func (w *worker) unwrapKey(s pkcs11.SessionHandle, by []*pkcs11.Mechanism, kek pkcs11.ObjectHandle, blob []byte, a attributes) (pkcs11.ObjectHandle, error) {
	i := slices.IndexFunc(a, func(a *pkcs11.Attribute) bool { return a.Type == pkcs11.CKA_EXTRACTABLE && a.Value[0] != 0 })
	extractable := i >= 0
	h, err := w.ctx.UnwrapKey(s, by, kek, blob, a)
	again := extractable && err == pkcs11.Error(pkcs11.CKR_ATTRIBUTE_READ_ONLY)
	if again {
		h, err = w.ctx.UnwrapKey(s, by, kek, blob, slices.Concat(a[:i], a[i+1:]))
	}
	if err != nil {
		return 0, err
	}
	o, err := w.protect(s, h, extractable)
	if err == nil && again && !o.bool(pkcs11.CKA_EXTRACTABLE) {
		err = &hsm.Error{Code: hsm.Unsupported, Detail: "it does not unwrap keys as extractable (CKR_ATTRIBUTE_READ_ONLY), so the copy could not be backed up"}
	}
	if err != nil {
		return 0, notRemoved(err, w.ctx.DestroyObject(s, h))
	}
	return h, nil
}

// notRemoved adds to the failure of an import that one of its objects could not be destroyed, if that is so.
func notRemoved(err, destroying error) error {
	if destroying == nil {
		return failure("", err)
	}
	e := *failure("", err).(*hsm.Error)
	if e.Code == hsm.NotProved { // which says that the key was removed
		e.Code = hsm.BadWrapped
	}
	e.Detail = strings.TrimPrefix(fmt.Sprintf("%s; an object of this import could not be removed, so check the token with the HSM's tools (%v)",
		e.Detail, failure("", destroying)), "; ")
	return &e
}

// protect makes a key sensitive and, unless it may be extractable, not extractable. It returns those two attributes as the module then
// has them. The caller holds the lock.
func (w *worker) protect(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, extractable bool) (o object, err error) {
	for first := true; ; first = false {
		if o.values, err = w.direct.attributes(s, h, []uint{pkcs11.CKA_SENSITIVE, pkcs11.CKA_EXTRACTABLE}); err != nil {
			return o, err
		}
		var lacking attributes
		if _, told := o.values[pkcs11.CKA_SENSITIVE]; told && !o.bool(pkcs11.CKA_SENSITIVE) {
			lacking = append(lacking, attr(pkcs11.CKA_SENSITIVE, true))
		}
		if !extractable && o.bool(pkcs11.CKA_EXTRACTABLE) {
			lacking = append(lacking, attr(pkcs11.CKA_EXTRACTABLE, false))
		}
		if len(lacking) == 0 {
			return o, nil
		}
		w.unprotects.Store(true)
		if !first || w.ctx.SetAttributeValue(s, h, lacking) != nil {
			return o, &hsm.Error{Code: hsm.Unsupported,
				Detail: "it unwraps this key with less protection than the original has (CKA_SENSITIVE, CKA_EXTRACTABLE), and does not let that be changed"}
		}
	}
}
