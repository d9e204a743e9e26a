// This file restricts what the package key of an import (see ../doc.go) may unwrap. The key is "confined" if it has a
// CKA_UNWRAP_TEMPLATE that allows only sensitive keys of one class, so that a private key cannot be unwrapped as readable data. A
// key domain (domain.go) requires that. Elsewhere the worker does without it if the module refuses the attribute, or unwraps
// nothing under such a key.

package transfer

import (
	"errors"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

// confinementIsOptional asks p11.attributeTable whether this import may do without CKA_UNWRAP_TEMPLATE.
func (tr *Transfer) confinementIsOptional() bool {
	return p11.MayOmitConfinement(tr.domain)
}

// confinedTo calls unwrap to get a package key that unwraps only sensitive keys of one class. If the module refuses that, and the
// confinement is optional, the result is a package key without this restriction.
func confinedTo(w *tokens.Worker, tr *Transfer, class uint, unwrap func(...*pkcs11.Attribute) (pkcs11.ObjectHandle, error)) (pkcs11.ObjectHandle, error) {
	confinement, free := p11.TemplateAttr(pkcs11.CKA_UNWRAP_TEMPLATE, p11.Attributes{p11.Attr(pkcs11.CKA_CLASS, class), p11.Attr(pkcs11.CKA_SENSITIVE, true)})
	defer free()

	if !tr.confinementIsOptional() {
		return unwrap(confinement)
	}
	if tr.unconfined || w.Lib.RefusesConfinement(tr.Session) {
		return unwrap()
	}

	h, refusal := unwrap(confinement)
	if refusal == nil || p11.IsTransient(refusal) {
		return h, refusal
	}

	// Modules that do not know the attribute return all kinds of errors, so try without it. A wrong package key fails both times.
	h, err := unwrap()
	if err != nil {
		return 0, err
	}

	// The first failure may have been by chance. Give up the confinement only if it fails again.
	again, refusal := unwrap(confinement)
	if refusal == nil || p11.IsTransient(refusal) {
		w.Lib.DestroyObject(tr.Session, h)
		return again, refusal
	}

	w.Lib.NoteOmitted(tr.Session, p11.CallUnwrap, pkcs11.CKA_UNWRAP_TEMPLATE)
	return h, nil
}

// allowReopening records how to unwrap the package key again, if the import may have to do without the confinement.
func (tr *Transfer) allowReopening(reopen func() error) {
	if tr.confinementIsOptional() {
		tr.reopen = reopen
	}
}

// retryUnconfined calls unwrap again under a package key that is not confined, if refusal says that the module has refused a key's
// template. If that does not help, it restores the confinement and returns refusal. The caller holds Worker.Lock for writing.
func retryUnconfined(w *tokens.Worker, tr *Transfer, refusal error, unwrap func() error) error {
	confined := tr.reopen != nil && !tr.InOneStep && !w.Lib.RefusesConfinement(tr.Session)
	if !confined || !p11.RefusesTemplate(refusal) || mayRunParallel(w, tr) { // parallel sessions share the package key, so it cannot be replaced
		return refusal
	}

	reopen := func(unconfined bool) error {
		dropPackageKey(w, tr)
		tr.unconfined = unconfined
		return tr.reopen()
	}

	// Reopening can switch the import to CKM_RSA_AES_KEY_WRAP, which has no separate package key.
	err := reopen(true)
	if err == nil && !tr.InOneStep {
		if err = unwrap(); err == nil {
			w.Lib.NoteOmitted(tr.Session, p11.CallUnwrap, pkcs11.CKA_UNWRAP_TEMPLATE)
			return nil
		}
		refusal = withAttributeOf(err, refusal)
	}

	if err := reopen(false); err != nil {
		return err
	}
	return refusal
}

// withAttributeOf adds to a refusal the attribute that the attempt without confinement has found wrong. A confined package key
// refuses a key that would lack CKA_SENSITIVE, but does not say why.
func withAttributeOf(unconfined, refusal error) error {
	cause, is := errors.AsType[*hsm.Error](unconfined)
	e := *p11.Failure("", refusal).(*hsm.Error)
	if !is || cause.Attribute == "" || e.Attribute != "" {
		return refusal
	}

	e.Attribute = cause.Attribute
	return &e
}

// dropPackageKey destroys the package key of an import. The caller holds Worker.Lock for writing.
func dropPackageKey(w *tokens.Worker, tr *Transfer) {
	for _, h := range []pkcs11.ObjectHandle{tr.packageKey, tr.packageKeyForSecrets} {
		if h != 0 {
			w.Lib.DestroyObject(tr.Session, h) // if this fails, the key ends with the session
		}
	}
	tr.packageKey = 0
	tr.packageKeyForSecrets = 0
}
