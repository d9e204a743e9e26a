// This file keeps the check value of a secret key the same on all tokens. A check value is a MAC that identifies the key
// (identify_secret.go). A key that may not sign has two possible ones: a module with C_CopyObject computes the MAC of the key's
// type, and another module that of a substitute key. The same holds for an AES key that may sign, on a module without CMAC.
// Fingerprints are made from check values, and must not change. So an imported key keeps the value that it came with, in a file
// (attribute_files.go).

package worker

import (
	"bytes"
	"crypto/aes"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// checkValue returns the check value by which a token's secret key is known; nil where the module or the key allows none.
func (w *worker) checkValue(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o object) []byte {
	computed := w.computeCheckValue(s, h, o)
	if computed == nil {
		return nil
	}
	return w.attributeFiles.checkValueFor(w.lib.serialOf(w.lib.slotOf(s)), computed)
}

// checkValueFor returns the check value that was saved in place of a computed one, or the computed one if there is none.
func (k *attributeFiles) checkValueFor(token string, computed []byte) []byte {
	k.mu.Lock()
	defer k.mu.Unlock()
	if saved := k.byFile[attributeFileName(token, computed)].Check; len(saved) > 0 {
		return saved
	}
	return computed
}

// saveCheckValue saves the check value of a key that is about to be imported, if the token would compute another. It verifies the
// key first.
func (w *worker) saveCheckValue(tr *transfer, k hsm.Incoming, challenge []byte) error {
	restricted := len(k.Mechanisms) > 0 || k.Rules&hsm.NotCopyable != 0 // then every module needs the substitute key
	withoutCMAC := k.Type == hsm.AES && len(k.Check) != aes.BlockSize
	sameEverywhere := k.Usage&hsm.UseSign != 0 && !withoutCMAC
	if k.Class != hsm.SecretKey || sameEverywhere || restricted {
		return nil
	}

	computed := w.incomingCheckValue(tr, k)
	token := w.lib.serialOf(w.lib.slotOf(tr.session))
	if computed == nil || bytes.Equal(w.attributeFiles.checkValueFor(token, computed), k.Check) {
		return nil
	}

	// The same key may be on the token already, under another ID or label. That one keeps its fingerprint.
	for _, o := range tr.objectsBefore.objects {
		if bytes.Equal(o.checkValue, w.attributeFiles.checkValueFor(token, computed)) {
			return nil
		}
	}

	proved, _, err := w.unwrapAndProve(tr, k, challenge)
	if err != nil {
		return err
	}
	w.withWriteLock(func() error { return w.lib.DestroyObject(tr.session, proved) })

	return w.attributeFiles.change(token, computed, func(p *savedAttributes) {
		p.Check = nil
		if !bytes.Equal(computed, k.Check) {
			p.Check = k.Check
		}
	})
}

// incomingCheckValue returns the check value that a listing will compute for an incoming key. It is nil after a failure, which the
// import itself then reports.
func (w *worker) incomingCheckValue(tr *transfer, k hsm.Incoming) (computed []byte) {
	w.withWriteLock(func() error {
		h, err := w.unwrapToSession(tr, unrestricted(k), k.Usage)
		if err != nil {
			return err
		}
		defer w.lib.DestroyObject(tr.session, h)

		o, err := w.readAs(tr.session, h, pkcs11.CKO_SECRET_KEY, readSecret)
		if err == nil {
			computed = w.alreadyLocked().computeCheckValue(tr.session, h, o)
		}
		return err
	})

	return computed
}
