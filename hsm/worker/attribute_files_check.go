package worker

import (
	"bytes"
	"crypto/aes"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// A secret key that may not sign has two possible check values. A module with C_CopyObject computes the MAC of its type, and another
// one that of a stand-in. So does an AES key that may sign, on a module without CMAC.
// Fingerprints are made from check values, and must not change. So a copy keeps the one that it came with.

// checkValue returns the check value by which a token's secret key is known; nil where the module or the key allows none.
func (w *worker) checkValue(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o object) []byte {
	computed := w.computeCheckValue(s, h, o)
	if computed == nil {
		return nil
	}
	return w.attributeFiles.checkValueFor(w.lib.serialOf(w.lib.slotOf(s)), computed)
}

// checkValueFor returns the check value that is kept in place of a computed one, or that itself.
func (k *attributeFiles) checkValueFor(token string, computed []byte) []byte {
	k.mu.Lock()
	defer k.mu.Unlock()
	if saved := k.byFile[attributeFileName(token, computed)].Check; len(saved) > 0 {
		return saved
	}
	return computed
}

// saveCheckValue keeps the check value of an incoming key, if the token would compute the other one.
func (w *worker) saveCheckValue(tr *transfer, k hsm.Incoming, challenge []byte) error {
	restricted := len(k.Mechanisms) > 0 || k.Rules&hsm.NotCopyable != 0 // then each module needs the stand-in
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

	// The same key may be here already, under other names. It keeps its fingerprint.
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
