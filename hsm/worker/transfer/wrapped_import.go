// This file opens a key that another system has wrapped (see hsm/wrapped.go). The file's AES key becomes the package key (see doc.go) of
// an ordinary import, which proves and stores the key.

package worker

import (
	"bytes"
	"crypto"
	"crypto/aes"
	"crypto/rsa"
	"fmt"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// importHashes implements hsm.Token.ImportHashes.
func (w *worker) importHashes(a hsm.WrappedArgs) (reply hsm.WrappedReply, err error) {
	err = w.withSession(a.Serial, func(_ *openToken, s pkcs11.SessionHandle) (err error) {
		reply.Hashes, _, err = w.testImportHashes(s, a.Key, 0)
		return err
	})
	return reply, failure("token "+a.Serial, err)
}

func (w *worker) testImportHashes(s pkcs11.SessionHandle, importKey hsm.Key, wanted crypto.Hash) (hashes []crypto.Hash, inOneStep bool, err error) {
	key, err := w.handleOf(importKey.Ref)
	if err != nil {
		return nil, false, err
	}
	parsed, _ := importKey.PublicKey()
	public, ok := parsed.(*rsa.PublicKey)
	if !ok {
		return nil, false, &hsm.Error{Code: hsm.BadInput, Detail: "the import key is no RSA key"}
	}

	err = w.withWriteLock(func() (err error) {
		hashes, inOneStep, err = w.workingHashes(s, wanted, func(h oaepHash) error { return w.testImportHash(s, h, key, public) })
		return err
	})
	return hashes, inOneStep, err
}

// openWrapped implements hsm.Token.OpenWrapped.
func (w *worker) openWrapped(a hsm.WrappedArgs) (reply hsm.WrappedReply, err error) {
	h, err := oaepHashOf(a.Hash)
	if err != nil {
		return reply, err
	}
	size, err := rsaSize(a.Key.Public)
	if err != nil || len(a.File) < size {
		return reply, &hsm.Error{Code: hsm.BadCiphertext}
	}

	reply.Incoming.Blob = a.File[size:]
	reply.Session, err = w.beginTransfer(a.Serial, func(tr *transfer) error {
		_, inOneStep, err := w.testImportHashes(tr.session, a.Key, a.Hash)
		if err != nil {
			return err
		}

		tr.domain = a.Domain
		tr.transport = pkcs11.ObjectHandle(a.Key.Ref.Handle)
		tr.inOneStep = inOneStep
		if inOneStep {
			reply.Incoming.Head = a.File[:size]
		}
		if err := w.withWriteLock(func() error { return w.openHead(tr, h, a.File[:size]) }); err != nil {
			return err
		}

		if a.CheckValue != nil {
			if reply.Incoming.Key, err = w.identifyAES(tr, reply.Incoming.Blob, a.CheckValue); err != nil {
				return err
			}
		}
		return w.noteExistingObjects(tr)
	})
	return reply, err
}

// openHead unwraps the AES key of a file as the package key of tr. The caller holds worker.lock for writing.
func (w *worker) openHead(tr *transfer, h oaepHash, head []byte) (err error) {
	if h.hash == crypto.SHA256 { // this allows CKM_RSA_AES_KEY_WRAP
		tr.wrappedPackageKey = head
	}
	if tr.inOneStep {
		return nil
	}

	tr.allowReopening(func() error { return w.openHead(tr, h, head) })
	unwrap := func(more ...*pkcs11.Attribute) (pkcs11.ObjectHandle, error) {
		a := sessionSecret(pkcs11.CKK_AES, hsm.UseUnwrap, attr(pkcs11.CKA_EXTRACTABLE, false))
		return w.lib.UnwrapKey(tr.session, h.oaep(), tr.transport, head, append(a, more...))
	}

	tr.packageKey, err = w.confinedTo(tr, pkcs11.CKO_PRIVATE_KEY, unwrap)
	if err == nil {
		tr.packageKeyForSecrets, err = w.confinedTo(tr, pkcs11.CKO_SECRET_KEY, unwrap)
	}
	if err != nil && !isTransient(err) {
		return &hsm.Error{Code: hsm.BadCiphertext} // the same for each fault of the padding, against Manger's attack
	}
	return err
}

// identifyAES compares a wrapped AES key with the check value that another system has shown, and describes it for an import.
func (w *worker) identifyAES(tr *transfer, blob, checkValue []byte) (hsm.Key, error) {
	if n := len(blob); n != 24 && n != 32 && n != 40 {
		return hsm.Key{}, &hsm.Error{Code: hsm.BadWrapped, Detail: fmt.Sprintf("%d bytes is no length of a wrapped AES key", n)}
	}

	values, err := w.checkValuesOf(tr, blob)
	if tr.inOneStep && hsm.CodeOf(err) == hsm.BadWrapped { // the length is right, so the first part is the likely cause
		return hsm.Key{}, &hsm.Error{Code: hsm.BadCiphertext}
	}
	if err != nil {
		return hsm.Key{}, err
	}

	matches := func(value []byte) bool { return len(checkValue) >= 3 && bytes.HasPrefix(value, checkValue) }
	if !matches(values.encrypted) && !matches(values.cmac) && !matches(values.own) {
		return hsm.Key{}, &hsm.Error{Code: hsm.NotProved, Detail: "its check value is not the promised one"}
	}
	return hsm.Key{Class: hsm.SecretKey, Type: hsm.AES, Bits: 8 * (len(blob) - 8), Check: values.own}, nil
}

// checkValues are the results by whose first bytes systems identify an AES key. The first two are nil if the module lacks their mechanism.
type checkValues struct {
	encrypted []byte // a block of zeros, as in CKA_CHECK_VALUE
	cmac      []byte // of a block of zeros, as in ANSI X9.24
	own       []byte // see hsm.CheckText
}

// checkValuesOf unwraps an AES key as a session object, and computes its check values.
func (w *worker) checkValuesOf(tr *transfer, blob []byte) (values checkValues, err error) {
	k := hsm.Incoming{Key: hsm.Key{Class: hsm.SecretKey, Type: hsm.AES}, Blob: blob}
	zeros := make([]byte, aes.BlockSize)
	s := tr.session

	err = w.withWriteLock(func() error {
		var h pkcs11.ObjectHandle
		unwrap := func() (err error) {
			h, err = w.unwrapToSession(tr, k, hsm.UseSign|hsm.UseEncrypt)
			return err
		}
		if err := w.retryUnconfined(tr, unwrap(), unwrap); err != nil {
			return err
		}
		defer w.lib.DestroyObject(s, h)

		if w.lib.EncryptInit(s, mechanism(pkcs11.CKM_AES_CBC, zeros), h) == nil { // the same as ECB, which some HSMs forbid
			values.encrypted, _ = w.lib.Encrypt(s, zeros)
		}
		if w.lib.SignInit(s, mechanism(pkcs11.CKM_AES_CMAC, nil), h) == nil {
			values.cmac, _ = w.lib.Sign(s, zeros)
		}

		var err error
		values.own, err = w.macWith(s, h, pkcs11.CKM_AES_CMAC)
		return err
	})
	return values, err
}
