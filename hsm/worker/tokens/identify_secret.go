// This file identifies secret keys by their check value: the MAC of a fixed text (hsm.CheckText) under the key. It is not
// PKCS#11's CKA_CHECK_VALUE. If a key cannot compute the MAC itself, a temporary copy does, or a substitute: a session key of
// another type with the same value, made by wrapping and unwrapping the key.

package worker

import (
	"bytes"
	"crypto/aes"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// A secretType is a type of secret key, with the MAC mechanism that gives its check value.
type secretType struct {
	name    string
	keyType uint
	mac     uint
}

var secretTypes = []secretType{
	{"AES", pkcs11.CKK_AES, pkcs11.CKM_AES_CMAC},
	{"generic", pkcs11.CKK_GENERIC_SECRET, pkcs11.CKM_SHA256_HMAC},
	{"DES3", pkcs11.CKK_DES3, pkcs11.CKM_DES3_CMAC},
	{"HMAC-MD5", pkcs11.CKK_MD5_HMAC, pkcs11.CKM_MD5_HMAC},
	{"HMAC-SHA1", pkcs11.CKK_SHA_1_HMAC, pkcs11.CKM_SHA_1_HMAC},
	{"HMAC-SHA224", pkcs11.CKK_SHA224_HMAC, pkcs11.CKM_SHA224_HMAC},
	{"HMAC-SHA256", pkcs11.CKK_SHA256_HMAC, pkcs11.CKM_SHA256_HMAC},
	{"HMAC-SHA384", pkcs11.CKK_SHA384_HMAC, pkcs11.CKM_SHA384_HMAC},
	{"HMAC-SHA512", pkcs11.CKK_SHA512_HMAC, pkcs11.CKM_SHA512_HMAC},
}

// hmacBlock is the longest key that HMAC pads with zeros (RFC 2104); longer ones are hashed. With
// SHA-384 and SHA-512 it is twice as many.
const hmacBlock = 64

func secretTypeOf(keyType uint) (secretType, bool) {
	for _, t := range secretTypes {
		if t.keyType == keyType {
			return t, true
		}
	}
	return secretType{}, false
}

func keyTypeOf(name string) (uint, bool) {
	switch name {
	case "RSA":
		return pkcs11.CKK_RSA, true
	case "EC":
		return pkcs11.CKK_EC, true
	case "Ed25519":
		return keyTypeEdwards, true
	case pubkey.MLDSA44, pubkey.MLDSA65, pubkey.MLDSA87:
		return keyTypeMLDSA, true
	}

	for _, t := range secretTypes {
		if t.name == name {
			return t.keyType, true
		}
	}
	n, err := strconv.ParseUint(name, 0, 32)
	return uint(n), err == nil
}

// substituteType returns the type of the substitute for a secret key of size bytes. A substitute is needed if the key itself is
// too short for this module, is restricted to other mechanisms, or supports no MACs. When they wrap, some modules pad values with
// zeros to a multiple of 8 bytes; HMAC does so anyway, so the MAC is the same.
func substituteType(size int) (secretType, error) {
	switch {
	case size >= 32:
		return secretTypes[1], nil
	case size > 16:
		t, _ := secretTypeOf(pkcs11.CKK_SHA_1_HMAC)
		t.keyType = pkcs11.CKK_GENERIC_SECRET
		return t, nil
	case size > 8:
		return secretTypes[0], nil
	}
	return secretType{}, &hsm.Error{Code: hsm.Unsupported, Detail: fmt.Sprintf("a secret of %d bytes or less proves nothing", size)}
}

// macWith computes the check value of a key that may sign. The caller holds worker.lock for reading.
func (w *worker) macWith(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, mac uint) ([]byte, error) {
	check, err := w.signCheckText(s, h, mechanism(mac, nil))
	if err != nil || mac != pkcs11.CKM_AES_CMAC || len(check) == aes.BlockSize {
		return check, err
	}

	// Some modules, such as wolfPKCS11, return half of the MAC unless they are asked for its length.
	whole := mechanism(pkcs11.CKM_AES_CMAC_GENERAL, binary.NativeEndian.AppendUint64(nil, aes.BlockSize))
	check, err = w.signCheckText(s, h, whole)
	if isTransient(err) {
		return nil, err
	}
	if err != nil || len(check) != aes.BlockSize {
		return nil, errNoCMAC()
	}
	return check, nil
}

func (w *worker) signCheckText(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, m []*pkcs11.Mechanism) ([]byte, error) {
	if err := w.lib.SignInit(s, m, h); err != nil {
		return nil, err
	}

	check, err := w.lib.Sign(s, []byte(hsm.CheckText))
	if err != nil {
		w.direct.unfinished.Add(1)
	}
	return check, err
}

func errNoCMAC() error {
	return &hsm.Error{Code: hsm.Unsupported, Call: "C_Sign",
		Detail: "C_Sign gives no MAC of 16 bytes with CKM_AES_CMAC or CKM_AES_CMAC_GENERAL, by which an AES key proves itself"}
}

// computeCheckValue computes the check value of a secret key, or returns nil if the module or the key does not allow it. A key
// that may not sign is copied to a session object that may. One that cannot do the MAC of its type gets a substitute. Neither ever
// leaves the token, and both are destroyed at once.
func (w *worker) computeCheckValue(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o object) (check []byte) {
	kt, _ := o.ulong(pkcs11.CKA_KEY_TYPE)
	t, known := secretTypeOf(kt)
	if !known {
		return nil
	}

	if o.bool(pkcs11.CKA_SIGN) {
		w.withReadLock(func() (err error) {
			check, err = w.macWith(s, h, t.mac)
			return err
		})
	}

	if check != nil {
		return check
	}

	w.withWriteLock(func() error {
		// The copy keeps its mechanisms, so the MAC may still be refused.
		c, err := w.lib.CopyObject(s, h, attributes{attr(pkcs11.CKA_TOKEN, false), attr(pkcs11.CKA_SIGN, true)})
		if err == nil {
			defer w.lib.DestroyObject(s, c)
			check, err = w.macWith(s, c, t.mac)
		}
		if err != nil && o.bool(pkcs11.CKA_EXTRACTABLE) && !o.bool(pkcs11.CKA_WRAP_WITH_TRUSTED) {
			check, err = w.checkValueOfSubstitute(s, h)
		}
		return err
	})

	return check
}

// checkValueOfSubstitute wraps a key under a new session key, and returns the check value of the substitute that is unwrapped from
// that. The caller holds worker.lock for writing.
func (w *worker) checkValueOfSubstitute(s pkcs11.SessionHandle, h pkcs11.ObjectHandle) ([]byte, error) {
	kek, err := w.lib.GenerateKey(s, mechanism(pkcs11.CKM_AES_KEY_GEN, nil),
		sessionSecret(pkcs11.CKK_AES, hsm.UseWrap|hsm.UseUnwrap, attr(pkcs11.CKA_VALUE_LEN, 32), attr(pkcs11.CKA_EXTRACTABLE, false)))
	if err != nil {
		return nil, err
	}
	defer w.lib.DestroyObject(s, kek)

	var check []byte
	// SoftHSM 2.7 pads a short secret only with the second mechanism. Its check value must stay what it was in 2.6.
	for _, by := range []uint{w.kwp(s), pkcs11.CKM_AES_KEY_WRAP} {
		var blob []byte
		if blob, err = w.direct.wrapKey(s, by, kek, h, hsm.MaxWrapped); err != nil {
			break
		}
		if check, err = w.checkValueOfBlob(s, by, kek, blob); err == nil {
			break
		}
	}

	return check, err
}

// checkValueOfBlob unwraps a wrapped secret key as a substitute, and returns its check value. The caller holds worker.lock for writing.
func (w *worker) checkValueOfBlob(s pkcs11.SessionHandle, by uint, kek pkcs11.ObjectHandle, blob []byte) ([]byte, error) {
	t, err := substituteType(len(blob) - 8)
	if err != nil {
		return nil, err
	}
	h, err := w.lib.UnwrapKey(s, mechanism(by, nil), kek, blob, sessionSecret(t.keyType, hsm.UseSign, attr(pkcs11.CKA_EXTRACTABLE, false)))
	if err != nil {
		return nil, err
	}
	defer w.lib.DestroyObject(s, h)
	return w.macWith(s, h, t.mac)
}

// proveSecret verifies that an unwrapped secret key, or a substitute for it, has the check value that the sender has promised. It
// returns that value.
func (w *worker) proveSecret(tr *transfer, h pkcs11.ObjectHandle, k hsm.Incoming) ([]byte, error) {
	kt, _ := keyTypeOf(k.Type)
	t, _ := secretTypeOf(kt)
	var check []byte
	unable := w.withReadLock(func() (err error) {
		check, err = w.macWith(tr.session, h, t.mac)
		return err
	})

	if !bytes.Equal(check, k.Check) && !tr.inOneStep { // the source may have needed a substitute where this token does not
		w.withWriteLock(func() (err error) {
			if check, err = w.checkValueOfBlob(tr.session, w.kwp(tr.session), tr.packageKeyForSecrets, k.Blob); err != nil {
				check, err = w.checkValueOfSubstitute(tr.session, h)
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
