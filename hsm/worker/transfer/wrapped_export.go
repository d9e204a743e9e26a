// This file wraps a key for another system (see hsm/wrapped.go). It is an export of one key, whose package key (see doc.go) is the fresh
// AES key of the format. All happens in one call and one session, so no key outlives it.

package worker

import (
	"cmp"
	"crypto"
	"errors"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// exportHashes implements hsm.Token.ExportHashes.
func (w *worker) exportHashes(a hsm.WrappedArgs) (reply hsm.WrappedReply, err error) {
	err = w.withSession(a.Serial, func(_ *openToken, s pkcs11.SessionHandle) (err error) {
		reply.Hashes, _, err = w.testExportHashes(s, 0)
		return err
	})
	return reply, failure("token "+a.Serial, err)
}

func (w *worker) testExportHashes(s pkcs11.SessionHandle, wanted crypto.Hash) (hashes []crypto.Hash, inOneStep bool, err error) {
	if w.profile.Creation != hsm.ByTemplate || w.profile.KeysStay { // such a device may keep a test key for good
		return nil, false, &hsm.Error{Code: hsm.Unsupported, Detail: "the device lets no key leave through PKCS#11"}
	}
	err = w.withWriteLock(func() (err error) {
		hashes, inOneStep, err = w.workingHashes(s, wanted, func(h oaepHash) error { return w.testExportHash(s, h) })
		return err
	})
	return hashes, inOneStep, err
}

// wrapFor implements hsm.Token.WrapFor.
func (w *worker) wrapFor(a hsm.WrappedArgs) (reply hsm.WrappedReply, err error) {
	if err := checkMayLeave(a.Key); err != nil {
		return reply, failure("key "+a.Key.Name(), err)
	}
	if size, err := rsaSize(a.Recipient); err != nil || size < 256 || size > 1024 {
		return reply, &hsm.Error{Code: hsm.BadInput, Detail: "the recipient needs an RSA key with 2048 to 8192 bits"}
	}
	h, err := oaepHashOf(a.Hash)
	if err != nil {
		return reply, err
	}

	err = w.withSession(a.Serial, func(t *openToken, s pkcs11.SessionHandle) error {
		_, inOneStep, err := w.testExportHashes(s, a.Hash)
		if err != nil {
			return err
		}

		// The transfer has no domain, so a domain key never wraps for it.
		tr := &transfer{serial: a.Serial, token: t, session: s}
		head, err := w.beginWrapFor(tr, a.Recipient, h, inOneStep)
		if err != nil {
			return err
		}

		wrapped := w.wrapKeys(tr, []hsm.Ref{a.Key.Ref})[0]
		if wrapped.Err != nil {
			return wrapped.Err
		}
		if reply.CheckValue, err = w.proveWrapped(tr, hsm.Incoming{Key: a.Key, Blob: wrapped.Blob}); err != nil {
			return err
		}

		reply.File = slices.Concat(head, wrapped.Head, wrapped.Blob) // only one of the heads is set
		return nil
	})
	return reply, failure("key "+a.Key.Name(), err)
}

// checkMayLeave refuses keys that must stay, or that cannot prove their identity. Not every module enforces the attributes.
func checkMayLeave(k hsm.Key) error {
	unsupported := func(why string) error { return &hsm.Error{Code: hsm.Unsupported, Detail: why} }
	switch {
	case isOwnID(k.ID):
		return unsupported("Keyferry's own keys never leave their token")
	case !k.Extractable:
		return &hsm.Error{Code: hsm.NotExtractable}
	case k.WrapTrusted:
		return unsupported("only a trusted key, such as that of a key domain, may wrap this key")
	case k.NoWrap, k.Class == hsm.SecretKey && k.Type != hsm.AES:
		return unsupported("wrapping keys of the type " + k.Kind() + " for another system")
	case k.Doubt != hsm.Key{}.Doubt, len(k.Public)+len(k.Check) == 0:
		return &hsm.Error{Code: hsm.InDoubt}
	}
	return nil
}

// beginWrapFor creates the package key of tr, and returns it wrapped for the recipient. In one step, the module does that with each key.
func (w *worker) beginWrapFor(tr *transfer, recipient []byte, h oaepHash, inOneStep bool) (head []byte, err error) {
	err = w.withWriteLock(func() (err error) {
		if tr.receiver, err = w.receiverKey(tr.session, recipient); err != nil {
			return err
		}
		if inOneStep {
			tr.scheme = hsm.SchemeWhole
			tr.receiverSPKI = recipient
			return nil
		}

		if err := w.checkKWP(tr.session); err != nil {
			return err
		}
		if _, err := w.createPackageKey(tr, hsm.SchemeRSA); err != nil {
			return err
		}
		head, err = w.direct.wrapOAEP(tr.session, h, tr.receiver, tr.packageKey)
		return err
	})
	return head, err
}

// checkKWP refuses a token whose wrapping differs from RFC 5649. It would open its own file, but no other system could.
// The caller holds worker.lock for writing.
func (w *worker) checkKWP(s pkcs11.SessionHandle) error {
	if err := w.testKWP(s, w.kwp(s)); hsm.CodeOf(err) == hsm.Unsupported || isTransient(err) {
		return err
	}
	return nil // also if the token takes no known key for the test
}

// proveWrapped shows that a blob has the key that was asked for, because the handle may refer to another one by now. It unwraps the
// blob again. If the token cannot, the original proves itself. It returns the CKA_CHECK_VALUE of an AES key, if it can be computed.
func (w *worker) proveWrapped(tr *transfer, k hsm.Incoming) (checkValue []byte, err error) {
	var trial error = &hsm.Error{Code: hsm.Unsupported, Detail: "it cannot unwrap the key for a check"}
	reverse := &transfer{serial: tr.serial, token: tr.token, session: tr.session}
	if tr.scheme != hsm.SchemeWhole {
		trial = w.withWriteLock(func() error { return w.reopenPackageKey(tr, reverse) })
	}
	if trial == nil {
		_, trial = w.tryOne(reverse, k, challenge())
	}

	switch {
	case trial == nil && k.Class == hsm.SecretKey:
		values, _ := w.checkValuesOf(reverse, k.Blob) // the key is proved, and has its Check in any case
		return values.encrypted[:min(3, len(values.encrypted))], nil
	case trial == nil:
		return nil, nil
	case !errors.Is(trial, hsm.NotProved):
		_, err = w.proveKey(tr, pkcs11.ObjectHandle(k.Ref.Handle), k, challenge())
		if err == nil {
			return nil, nil
		}
	}
	return nil, &hsm.Error{Code: hsm.InDoubt, Detail: "the wrapped key has not proved its identity: " + noteOf(cmp.Or(err, trial))}
}
