// This file wraps a key for another system (see hsm/wrapped.go). It is an export of one key, whose package key (see ../doc.go) is the fresh
// AES key of the format. All happens in one call and one session, so no key outlives it.

package transfer

import (
	"cmp"
	"crypto"
	"errors"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

// ExportHashes implements hsm.Token.ExportHashes.
func ExportHashes(w *tokens.Worker, a hsm.WrappedArgs) (reply hsm.WrappedReply, err error) {
	err = w.WithSession(a.Serial, func(_ *tokens.OpenToken, s pkcs11.SessionHandle) (err error) {
		reply.Hashes, _, err = testExportHashes(w, s, 0)
		return err
	})
	return reply, p11.Failure("token "+a.Serial, err)
}

func testExportHashes(w *tokens.Worker, s pkcs11.SessionHandle, wanted crypto.Hash) (hashes []crypto.Hash, inOneStep bool, err error) {
	if w.Profile.Creation != hsm.ByTemplate || w.Profile.KeysStay { // such a device may keep a test key for good
		return nil, false, &hsm.Error{Code: hsm.Unsupported, Detail: "the device lets no key leave through PKCS#11"}
	}
	err = w.WithWriteLock(func() (err error) {
		hashes, inOneStep, err = workingHashes(w, s, wanted, func(h p11.OAEPHash) error { return testExportHash(w, s, h) })
		return err
	})
	return hashes, inOneStep, err
}

// WrapFor implements hsm.Token.WrapFor.
func WrapFor(w *tokens.Worker, a hsm.WrappedArgs) (reply hsm.WrappedReply, err error) {
	if err := checkMayLeave(a.Key); err != nil {
		return reply, p11.Failure("key "+a.Key.Name(), err)
	}
	if size, err := rsaSize(a.Recipient); err != nil || size < 256 || size > 1024 {
		return reply, &hsm.Error{Code: hsm.BadInput, Detail: "the recipient needs an RSA key with 2048 to 8192 bits"}
	}
	h, err := p11.OAEPHashOf(a.Hash)
	if err != nil {
		return reply, err
	}

	err = w.WithSession(a.Serial, func(t *tokens.OpenToken, s pkcs11.SessionHandle) error {
		_, inOneStep, err := testExportHashes(w, s, a.Hash)
		if err != nil {
			return err
		}

		// The transfer has no domain, so a domain key never wraps for it.
		tr := &Transfer{Serial: a.Serial, Token: t, Session: s}
		head, err := beginWrapFor(w, tr, a.Recipient, h, inOneStep)
		if err != nil {
			return err
		}

		wrapped := WrapKeys(w, tr, []hsm.Ref{a.Key.Ref})[0]
		if wrapped.Err != nil {
			return wrapped.Err
		}
		if reply.CheckValue, err = proveWrapped(w, tr, hsm.Incoming{Key: a.Key, Blob: wrapped.Blob}); err != nil {
			return err
		}

		reply.File = slices.Concat(head, wrapped.Head, wrapped.Blob) // only one of the heads is set
		return nil
	})
	return reply, p11.Failure("key "+a.Key.Name(), err)
}

// checkMayLeave refuses keys that must stay, or that cannot prove their identity. Not every module enforces the attributes.
func checkMayLeave(k hsm.Key) error {
	unsupported := func(why string) error { return &hsm.Error{Code: hsm.Unsupported, Detail: why} }
	switch {
	case p11.IsOwnID(k.ID):
		return unsupported("Keyferry's own keys never leave their token")
	case !k.Extractable:
		return &hsm.Error{Code: hsm.NotExtractable}
	case k.WrapTrusted:
		return unsupported("only a trusted key, such as that of a key domain, may wrap this key")
	case k.NoWrap, k.Class == hsm.SecretKey && k.Type != hsm.AES:
		return unsupported("wrapping keys of the type " + k.Kind() + " for another system")
	case k.Unverified != hsm.Key{}.Unverified, len(k.Public)+len(k.Check) == 0:
		return &hsm.Error{Code: hsm.InDoubt}
	}
	return nil
}

// beginWrapFor creates the package key of tr, and returns it wrapped for the recipient. In one step, the module does that with each key.
func beginWrapFor(w *tokens.Worker, tr *Transfer, recipient []byte, h p11.OAEPHash, inOneStep bool) (head []byte, err error) {
	err = w.WithWriteLock(func() (err error) {
		if tr.receiver, err = receiverKey(w, tr.Session, recipient); err != nil {
			return err
		}
		if inOneStep {
			tr.scheme = hsm.SchemeWhole
			tr.receiverSPKI = recipient
			return nil
		}

		if err := checkKWP(w, tr.Session); err != nil {
			return err
		}
		if _, err := createPackageKey(w, tr, hsm.SchemeRSA); err != nil {
			return err
		}
		head, err = w.Direct.WrapOAEP(tr.Session, h, tr.receiver, tr.packageKey)
		return err
	})
	return head, err
}

// checkKWP refuses a token whose wrapping differs from RFC 5649. It would open its own file, but no other system could.
// The caller holds Worker.Lock for writing.
func checkKWP(w *tokens.Worker, s pkcs11.SessionHandle) error {
	if err := w.TestKWP(s, w.KWP(s)); hsm.CodeOf(err) == hsm.Unsupported || p11.IsTransient(err) {
		return err
	}
	return nil // also if the token takes no known key for the test
}

// proveWrapped shows that a blob has the key that was asked for, because the handle may refer to another one by now. It unwraps the
// blob again. If the token cannot, the original proves itself. It returns the CKA_CHECK_VALUE of an AES key, if it can be computed.
func proveWrapped(w *tokens.Worker, tr *Transfer, k hsm.Incoming) (checkValue []byte, err error) {
	var trial error = &hsm.Error{Code: hsm.Unsupported, Detail: "it cannot unwrap the key for a check"}
	reverse := &Transfer{Serial: tr.Serial, Token: tr.Token, Session: tr.Session}
	if tr.scheme != hsm.SchemeWhole {
		trial = w.WithWriteLock(func() error { return reopenPackageKey(w, tr, reverse) })
	}
	if trial == nil {
		_, trial = tryOne(w, reverse, k, p11.Challenge())
	}

	switch {
	case trial == nil && k.Class == hsm.SecretKey:
		_ = withWrappedAES(w, reverse, k.Blob, hsm.UseSign|hsm.UseEncrypt, func(h pkcs11.ObjectHandle) error {
			checkValue = encryptZeros(w, tr.Session, h)
			return nil
		}) // the key is proved, and has its Check in any case
		return checkValue[:min(3, len(checkValue))], nil
	case trial == nil:
		return nil, nil
	case !errors.Is(trial, hsm.NotProved):
		_, err = proveKey(w, tr, pkcs11.ObjectHandle(k.Ref.Handle), k, p11.Challenge())
		if err == nil {
			return nil, nil
		}
	}
	return nil, &hsm.Error{Code: hsm.InDoubt, Detail: "the wrapped key has not proved its identity: " + p11.NoteOf(cmp.Or(err, trial))}
}
