// This file opens a key that another system has wrapped (see hsm/wrapped.go). The file's AES key becomes the package key (see ../doc.go) of
// an ordinary import, which proves and stores the key.

package transfer

import (
	"bytes"
	"crypto"
	"crypto/aes"
	"crypto/rsa"
	"fmt"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

// ImportHashes implements hsm.Token.ImportHashes.
func ImportHashes(w *tokens.Worker, a hsm.WrappedArgs) (reply hsm.WrappedReply, err error) {
	err = w.WithSession(a.Serial, func(_ *tokens.OpenToken, s pkcs11.SessionHandle) (err error) {
		reply.Hashes, _, err = testImportHashes(w, s, a.Key, 0)
		return err
	})
	return reply, p11.Failure("token "+a.Serial, err)
}

func testImportHashes(w *tokens.Worker, s pkcs11.SessionHandle, importKey hsm.Key, wanted crypto.Hash) (hashes []crypto.Hash, inOneStep bool, err error) {
	key, err := w.HandleOf(importKey.Ref)
	if err != nil {
		return nil, false, err
	}
	parsed, _ := importKey.PublicKey()
	public, ok := parsed.(*rsa.PublicKey)
	if !ok {
		return nil, false, &hsm.Error{Code: hsm.BadInput, Detail: "the import key is no RSA key"}
	}

	err = w.WithWriteLock(func() (err error) {
		hashes, inOneStep, err = workingHashes(w, s, wanted, func(h p11.OAEPHash) error { return testImportHash(w, s, h, key, public) })
		return err
	})
	return hashes, inOneStep, err
}

// OpenWrapped implements hsm.Token.OpenWrapped.
func OpenWrapped(w *tokens.Worker, a hsm.WrappedArgs) (reply hsm.WrappedReply, err error) {
	h, err := p11.OAEPHashOf(a.Hash)
	if err != nil {
		return reply, err
	}
	size, err := rsaSize(a.Key.Public)
	if err != nil || len(a.File) < size {
		return reply, &hsm.Error{Code: hsm.BadCiphertext}
	}

	reply.Incoming.Blob = a.File[size:]
	reply.Session, err = beginTransfer(w, a.Serial, func(tr *Transfer) error {
		_, inOneStep, err := testImportHashes(w, tr.Session, a.Key, a.Hash)
		if err != nil {
			return err
		}

		tr.domain = a.Domain
		tr.transport = pkcs11.ObjectHandle(a.Key.Ref.Handle)
		tr.InOneStep = inOneStep
		if inOneStep {
			reply.Incoming.Head = a.File[:size]
		}
		if err := w.WithWriteLock(func() error { return openHead(w, tr, h, a.File[:size]) }); err != nil {
			return err
		}

		if a.CheckValue != nil {
			if reply.Incoming.Key, err = identifyAES(w, tr, reply.Incoming.Blob, a.CheckValue); err != nil {
				return err
			}
		}
		return noteExistingObjects(w, tr)
	})
	return reply, err
}

// openHead unwraps the AES key of a file as the package key of tr. The caller holds Worker.Lock for writing.
func openHead(w *tokens.Worker, tr *Transfer, h p11.OAEPHash, head []byte) (err error) {
	if h.Hash == crypto.SHA256 { // this allows CKM_RSA_AES_KEY_WRAP
		tr.wrappedPackageKey = head
	}
	if tr.InOneStep {
		return nil
	}

	tr.allowReopening(func() error { return openHead(w, tr, h, head) })
	unwrap := func(more ...*pkcs11.Attribute) (pkcs11.ObjectHandle, error) {
		a := p11.SessionSecret(pkcs11.CKK_AES, hsm.UseUnwrap, p11.Attr(pkcs11.CKA_EXTRACTABLE, false))
		return w.Lib.UnwrapKey(tr.Session, h.OAEP(), tr.transport, head, append(a, more...))
	}

	tr.packageKey, err = confinedTo(w, tr, pkcs11.CKO_PRIVATE_KEY, unwrap)
	if err == nil {
		tr.packageKeyForSecrets, err = confinedTo(w, tr, pkcs11.CKO_SECRET_KEY, unwrap)
	}
	if err != nil && !p11.IsTransient(err) {
		return &hsm.Error{Code: hsm.BadCiphertext} // the same for each fault of the padding, against Manger's attack
	}
	return err
}

// identifyAES compares a wrapped AES key with the check value that another system has shown, and describes it for an import.
func identifyAES(w *tokens.Worker, tr *Transfer, blob, checkValue []byte) (hsm.Key, error) {
	if n := len(blob); n != 24 && n != 32 && n != 40 {
		return hsm.Key{}, &hsm.Error{Code: hsm.BadWrapped, Detail: fmt.Sprintf("%d bytes is no length of a wrapped AES key", n)}
	}

	byGCM := len(checkValue) == hsm.GCMCheckSize
	usage := hsm.UseSign | hsm.UseEncrypt
	if byGCM {
		usage = hsm.UseSign | hsm.UseDecrypt
	}

	var own []byte
	err := withWrappedAES(w, tr, blob, usage, func(h pkcs11.ObjectHandle) (err error) {
		if own, err = w.MacWith(tr.Session, h, pkcs11.CKM_AES_CMAC); err != nil {
			return err
		}
		if byGCM {
			return verifyGCMCheck(w, tr.Session, h, checkValue)
		}
		return verifyShortCheck(w, tr.Session, h, checkValue, own)
	})
	if tr.InOneStep && hsm.CodeOf(err) == hsm.BadWrapped { // the length is right, so the first part is the likely cause
		return hsm.Key{}, &hsm.Error{Code: hsm.BadCiphertext}
	}
	if err != nil {
		return hsm.Key{}, err
	}
	return hsm.Key{Class: hsm.SecretKey, Type: hsm.AES, Bits: 8 * (len(blob) - 8), Check: own}, nil
}

// withWrappedAES unwraps an AES key as a session object with the usages u, for the time of f.
func withWrappedAES(w *tokens.Worker, tr *Transfer, blob []byte, u hsm.Usage, f func(pkcs11.ObjectHandle) error) error {
	k := hsm.Incoming{Key: hsm.Key{Class: hsm.SecretKey, Type: hsm.AES}, Blob: blob}

	return w.WithWriteLock(func() error {
		var h pkcs11.ObjectHandle
		unwrap := func() (err error) {
			h, err = unwrapToSession(w, tr, k, u)
			return err
		}
		if err := retryUnconfined(w, tr, unwrap(), unwrap); err != nil {
			return err
		}
		defer w.Lib.DestroyObject(tr.Session, h)

		return f(h)
	})
}

func errOtherCheckValue() error {
	return &hsm.Error{Code: hsm.NotProved, Detail: "its check value is not the promised one"}
}

// verifyShortCheck compares a check value with the beginning of each result by which systems identify an AES key: a block of zeros
// encrypted as for CKA_CHECK_VALUE, its CMAC as in ANSI X9.24, and own (see hsm.CheckText).
func verifyShortCheck(w *tokens.Worker, s pkcs11.SessionHandle, h pkcs11.ObjectHandle, checkValue, own []byte) error {
	encrypted := encryptZeros(w, s, h)
	var cmac []byte
	if w.Lib.SignInit(s, p11.Mechanism(pkcs11.CKM_AES_CMAC, nil), h) == nil {
		cmac, _ = w.Lib.Sign(s, make([]byte, aes.BlockSize))
	}

	matches := func(value []byte) bool { return len(checkValue) >= 3 && bytes.HasPrefix(value, checkValue) }
	if !matches(encrypted) && !matches(cmac) && !matches(own) {
		return errOtherCheckValue()
	}
	return nil
}

// encryptZeros encrypts a block of zeros, or returns nil if the module cannot.
func encryptZeros(w *tokens.Worker, s pkcs11.SessionHandle, h pkcs11.ObjectHandle) (encrypted []byte) {
	zeros := make([]byte, aes.BlockSize)
	if w.Lib.EncryptInit(s, p11.Mechanism(pkcs11.CKM_AES_CBC, zeros), h) == nil { // the same as ECB, which some HSMs forbid
		encrypted, _ = w.Lib.Encrypt(s, zeros)
	}
	return encrypted
}

// verifyGCMCheck verifies a check value of hsm.GCMCheckSize. It decrypts, because some HSMs encrypt only with nonces of their own.
func verifyGCMCheck(w *tokens.Worker, s pkcs11.SessionHandle, h pkcs11.ObjectHandle, checkValue []byte) error {
	const nonceSize, tagSize = 12, 16
	op := hsm.SecretOp{Mechanism: hsm.AESGCM, Decrypt: true, IV: checkValue[:nonceSize], Tag: tagSize, Data: checkValue[nonceSize:]}
	plain, begun, err := w.Direct.Secret(s, h, op)
	defer clear(plain)

	switch {
	case p11.IsTransient(err):
		return err
	case !begun:
		return &hsm.Error{Code: hsm.Unsupported, Detail: "this check value needs AES-GCM, which it refuses with " + p11.NoteOf(err)}
	case !bytes.Equal(plain, make([]byte, aes.BlockSize)): // modules use many different errors for a wrong tag
		return errOtherCheckValue()
	}
	return nil
}
