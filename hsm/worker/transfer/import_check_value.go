// This file keeps the check value of a secret key the same on all tokens. A check value is a MAC that identifies the key
// (tokens/identify_secret.go). A key that may not sign has two possible ones: a module with C_CopyObject computes the MAC of the key's
// type, and another module that of a substitute key. The same holds for an AES key that may sign, on a module without CMAC.
// Fingerprints are made from check values, and must not change. So an imported key keeps the value that it came with, in a file
// (tokens/attribute_files.go).

package transfer

import (
	"bytes"
	"crypto/aes"
	"errors"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

// saveCheckValue saves the check value of a key that is about to be imported, if the token would compute another. It verifies the
// key first.
func saveCheckValue(w *tokens.Worker, tr *Transfer, k hsm.Incoming, challenge []byte) error {
	restricted := len(k.Mechanisms) > 0 || k.Rules&hsm.NotCopyable != 0 // then every module needs the substitute key
	withoutCMAC := k.Type == hsm.AES && len(k.Check) != aes.BlockSize
	sameEverywhere := k.Usage&hsm.UseSign != 0 && !withoutCMAC
	if k.Class != hsm.SecretKey || sameEverywhere || restricted {
		return nil
	}

	computed := incomingCheckValue(w, tr, k)
	token := w.Lib.SerialOf(w.Lib.SlotOf(tr.Session))
	if computed == nil || bytes.Equal(w.AttributeFiles.CheckValueFor(token, computed), k.Check) {
		return nil
	}

	// The same key may be on the token already, under another ID or label. That one keeps its fingerprint.
	for _, o := range tr.objectsBefore.Objects {
		if bytes.Equal(o.CheckValue, w.AttributeFiles.CheckValueFor(token, computed)) {
			return nil
		}
	}

	proved, _, err := UnwrapAndProve(w, tr, k, challenge)
	if err != nil {
		return err
	}
	w.WithWriteLock(func() error { return w.Lib.DestroyObject(tr.Session, proved) })

	return w.AttributeFiles.Change(token, computed, func(p *tokens.SavedAttributes) {
		p.Check = nil
		if !bytes.Equal(computed, k.Check) {
			p.Check = k.Check
		}
	})
}

// incomingCheckValue returns the check value that a listing will compute for an incoming key. It is nil after a failure, which the
// import itself then reports.
func incomingCheckValue(w *tokens.Worker, tr *Transfer, k hsm.Incoming) (computed []byte) {
	w.WithWriteLock(func() error {
		h, err := unwrapToSession(w, tr, unrestricted(k), k.Usage)
		if err != nil {
			return err
		}
		defer w.Lib.DestroyObject(tr.Session, h)

		o, err := w.ReadAs(tr.Session, h, pkcs11.CKO_SECRET_KEY, p11.ReadSecret)
		if err == nil {
			computed = w.AlreadyLocked().ComputeCheckValue(tr.Session, h, o)
		}
		return err
	})

	return computed
}

// proveSecret verifies that an unwrapped secret key, or a substitute for it, has the check value that the sender has promised. It
// returns that value.
func proveSecret(w *tokens.Worker, tr *Transfer, h pkcs11.ObjectHandle, k hsm.Incoming) ([]byte, error) {
	kt, _ := tokens.KeyTypeOf(k.Type)
	t, _ := tokens.SecretTypeOf(kt)
	var check []byte
	unable := w.WithReadLock(func() (err error) {
		check, err = w.MacWith(tr.Session, h, t.Mac)
		return err
	})

	if !bytes.Equal(check, k.Check) && !tr.InOneStep { // the source may have needed a substitute where this token does not
		w.WithWriteLock(func() (err error) {
			if check, err = w.CheckValueOfBlob(tr.Session, w.KWP(tr.Session), tr.packageKeyForSecrets, k.Blob); err != nil {
				check, err = w.CheckValueOfSubstitute(tr.Session, h)
			}
			return err
		})
	}

	switch {
	case bytes.Equal(check, k.Check):
		return check, nil
	case errors.Is(unable, hsm.Unsupported):
		return nil, unable
	}
	return nil, &hsm.Error{Code: hsm.NotProved, Detail: "its check value is not the promised one"}
}
