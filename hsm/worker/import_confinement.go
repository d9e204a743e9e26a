package worker

import (
	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// A receiver's package key is confined by CKA_UNWRAP_TEMPLATE. Outside a key domain, the worker does without that on a module that
// refuses the attribute, or that unwraps nothing under such a key.

func (tr *transfer) confinementIsOptional() bool {
	packageKey := intent{ordinaryPackageKey: tr.domain == ""}
	return packageKey.importance(attr(pkcs11.CKA_UNWRAP_TEMPLATE, nil)) == optional
}

// confinedTo unwraps a package key so that it opens only sensitive keys of one class. Where that is optional and the module refuses
// it, the package key opens any.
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

	// Modules that do not know the attribute return all kinds of errors. A wrong package key fails in both ways.
	h, err := unwrap()
	if err != nil {
		return 0, err
	}

	// The first error may have been a passing one, so it must come again.
	again, refusal := unwrap(confinement)
	if refusal == nil || isTransient(refusal) {
		w.lib.DestroyObject(tr.session, h)
		return again, refusal
	}

	w.lib.noteOmitted(tr.session, callUnwrap, pkcs11.CKA_UNWRAP_TEMPLATE)
	return h, nil
}

// allowReopening notes how a transfer gets its package key again, if it may have to do without the confinement.
func (tr *transfer) allowReopening(reopen func() error) {
	if tr.confinementIsOptional() {
		tr.reopen = reopen
	}
}

// retryUnconfined repeats an unwrapping whose template was refused, under a package key that is not confined. If that does not help,
// the confinement returns. The caller holds the lock for writing.
func (w *worker) retryUnconfined(tr *transfer, refusal error, unwrap func() error) error {
	confined := tr.reopen != nil && !tr.inOneStep && !w.lib.refusesConfinement(tr.session)
	if !confined || !refusesTemplate(refusal) || w.mayRunParallel(tr) { // lanes share the package key
		return refusal
	}

	reopen := func(unconfined bool) error {
		w.dropPackageKey(tr)
		tr.unconfined = unconfined
		return tr.reopen()
	}

	if reopen(true) == nil && !tr.inOneStep && unwrap() == nil {
		w.lib.noteOmitted(tr.session, callUnwrap, pkcs11.CKA_UNWRAP_TEMPLATE)
		return nil
	}
	if err := reopen(false); err != nil {
		return err
	}
	return refusal
}

// dropPackageKey destroys the package key of an import. The caller holds the lock for writing.
func (w *worker) dropPackageKey(tr *transfer) {
	for _, h := range []pkcs11.ObjectHandle{tr.packageKey, tr.packageKeyForSecrets} {
		if h != 0 {
			w.lib.DestroyObject(tr.session, h) // otherwise it ends with the session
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

// checkConfinement refuses a key domain to such a token, because the domain key comes by the same call.
func (l *library) checkConfinement(s pkcs11.SessionHandle) error {
	if !l.refusesConfinement(s) {
		return nil
	}
	return &hsm.Error{Code: hsm.Unsupported, Call: callUnwrap,
		Detail: "it refuses CKA_UNWRAP_TEMPLATE in " + callUnwrap + ". Only key domains need that attribute: " + intent{}.need(attr(pkcs11.CKA_UNWRAP_TEMPLATE, nil)).why}
}
