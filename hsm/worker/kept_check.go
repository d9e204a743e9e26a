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
	computed := w.computeCheck(s, h, o)
	if computed == nil {
		return nil
	}
	return w.kept.checkFor(w.ctx.serialOf(w.ctx.slotOf(s)), computed)
}

// checkFor returns the check value that is kept in place of a computed one, or that itself.
func (k *keeper) checkFor(token string, computed []byte) []byte {
	k.mu.Lock()
	defer k.mu.Unlock()
	if kept := k.pairs[pairFile(token, computed)].Check; len(kept) > 0 {
		return kept
	}
	return computed
}

// keepCheck keeps the check value of an incoming key, if the token would compute the other one.
func (w *worker) keepCheck(tr *transfer, k hsm.Incoming, challenge []byte) error {
	restricted := len(k.Mechanisms) > 0 || k.Rules&hsm.NotCopyable != 0 // then each module needs the stand-in
	withoutCMAC := k.Type == hsm.AES && len(k.Check) != aes.BlockSize
	sameEverywhere := k.Usage&hsm.UseSign != 0 && !withoutCMAC
	if k.Class != hsm.SecretKey || sameEverywhere || restricted {
		return nil
	}

	computed := w.checkOnArrival(tr, k)
	token := w.ctx.serialOf(w.ctx.slotOf(tr.session))
	if computed == nil || bytes.Equal(w.kept.checkFor(token, computed), k.Check) {
		return nil
	}

	// The same key may be here already, under other names. It keeps its fingerprint.
	for _, o := range tr.listed.objects {
		if bytes.Equal(o.check, w.kept.checkFor(token, computed)) {
			return nil
		}
	}

	proved, _, err := w.openProved(tr, k, challenge)
	if err != nil {
		return err
	}
	w.writing(func() error { return w.ctx.DestroyObject(tr.session, proved) })

	return w.kept.change(token, computed, func(p *keptPair) {
		p.Check = nil
		if !bytes.Equal(computed, k.Check) {
			p.Check = k.Check
		}
	})
}

// checkOnArrival returns the check value that a listing will compute for an incoming key. It is nil after a failure, which the
// import itself then reports.
func (w *worker) checkOnArrival(tr *transfer, k hsm.Incoming) (computed []byte) {
	w.writing(func() error {
		h, err := w.openKey(tr, unrestricted(k), k.Usage)
		if err != nil {
			return err
		}
		defer w.ctx.DestroyObject(tr.session, h)

		o, err := w.readAs(tr.session, h, pkcs11.CKO_SECRET_KEY, readSecret)
		if err == nil {
			computed = w.inside().computeCheck(tr.session, h, o)
		}
		return err
	})
	return computed
}
