// This file restricts what the package key of an import (see doc.go) may unwrap. The key is "confined" if it has a
// CKA_UNWRAP_TEMPLATE that allows only sensitive keys of one class, so that a private key cannot be unwrapped as readable data. A
// key domain (domain.go) requires that. Elsewhere the worker does without it if the module refuses the attribute, or unwraps
// nothing under such a key.

package worker

import (
	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// confinementIsOptional asks attributeTable whether this import may do without CKA_UNWRAP_TEMPLATE.
func (tr *transfer) confinementIsOptional() bool {
	packageKey := intent{ordinaryPackageKey: tr.domain == ""}
	return packageKey.importance(attr(pkcs11.CKA_UNWRAP_TEMPLATE, nil)) == optional
}

// confinedTo calls unwrap to get a package key that unwraps only sensitive keys of one class. If the module refuses that, and the
// confinement is optional, the result is a package key without this restriction.
func (w *worker) confinedTo(tr *transfer, class uint, unwrap func(...*pkcs11.Attribute) (pkcs11.ObjectHandle, error)) (pkcs11.ObjectHandle, error) {
	confinement, free := template(pkcs11.CKA_UNWRAP_TEMPLATE, attributes{attr(pkcs11.CKA_CLASS, class), attr(pkcs11.CKA_SENSITIVE, true)})
	defer free()

	if !tr.confinementIsOptional() {
		return unwrap(confinement)
	}
	if tr.unconfined || w.lib.refusesConfinement(tr.session) {
		return unwrap()
	}

	h, refusal := unwrap(confinement)
	if refusal == nil || isTransient(refusal) {
		return h, refusal
	}

	// Modules that do not know the attribute return all kinds of errors, so try without it. A wrong package key fails both times.
	h, err := unwrap()
	if err != nil {
		return 0, err
	}

	// The first failure may have been by chance. Give up the confinement only if it fails again.
	again, refusal := unwrap(confinement)
	if refusal == nil || isTransient(refusal) {
		w.lib.DestroyObject(tr.session, h)
		return again, refusal
	}

	w.lib.noteOmitted(tr.session, callUnwrap, pkcs11.CKA_UNWRAP_TEMPLATE)
	return h, nil
}

// allowReopening records how to unwrap the package key again, if the import may have to do without the confinement.
func (tr *transfer) allowReopening(reopen func() error) {
	if tr.confinementIsOptional() {
		tr.reopen = reopen
	}
}

// retryUnconfined calls unwrap again under a package key that is not confined, if refusal says that the module has refused a key's
// template. If that does not help, it restores the confinement and returns refusal. The caller holds worker.lock for writing.
func (w *worker) retryUnconfined(tr *transfer, refusal error, unwrap func() error) error {
	confined := tr.reopen != nil && !tr.inOneStep && !w.lib.refusesConfinement(tr.session)
	if !confined || !refusesTemplate(refusal) || w.mayRunParallel(tr) { // parallel sessions share the package key, so it cannot be replaced
		return refusal
	}

	reopen := func(unconfined bool) error {
		w.dropPackageKey(tr)
		tr.unconfined = unconfined
		return tr.reopen()
	}

	// Reopening can switch the import to CKM_RSA_AES_KEY_WRAP, which has no separate package key.
	err := reopen(true)
	if err == nil && !tr.inOneStep && unwrap() == nil {
		w.lib.noteOmitted(tr.session, callUnwrap, pkcs11.CKA_UNWRAP_TEMPLATE)
		return nil
	}
	if err := reopen(false); err != nil {
		return err
	}
	return refusal
}

// dropPackageKey destroys the package key of an import. The caller holds worker.lock for writing.
func (w *worker) dropPackageKey(tr *transfer) {
	for _, h := range []pkcs11.ObjectHandle{tr.packageKey, tr.packageKeyForSecrets} {
		if h != 0 {
			w.lib.DestroyObject(tr.session, h) // if this fails, the key ends with the session
		}
	}
	tr.packageKey = 0
	tr.packageKeyForSecrets = 0
}

// refusesConfinement reports whether a token has unwrapped a package key only without CKA_UNWRAP_TEMPLATE.
func (l *library) refusesConfinement(s pkcs11.SessionHandle) bool {
	_, refused := l.omitted.Load(omittedAttribute{l.slotOf(s), callUnwrap, pkcs11.CKA_UNWRAP_TEMPLATE})
	return refused
}

// checkConfinement refuses a key domain on a token that does not take CKA_UNWRAP_TEMPLATE in C_UnwrapKey, because the domain key
// is stored by that call.
func (l *library) checkConfinement(s pkcs11.SessionHandle) error {
	if !l.refusesConfinement(s) {
		return nil
	}
	return &hsm.Error{Code: hsm.Unsupported, Call: callUnwrap,
		Detail: "it refuses CKA_UNWRAP_TEMPLATE in " + callUnwrap + ". Only key domains need that attribute: " +
			intent{}.need(attr(pkcs11.CKA_UNWRAP_TEMPLATE, nil)).why}
}
