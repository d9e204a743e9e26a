// This file identifies secret keys by their check value: the MAC of a fixed text (hsm.CheckText) under the key. It is not
// PKCS#11's CKA_CHECK_VALUE. If a key cannot compute the MAC itself, a temporary copy does, or a substitute: a session key of
// another type with the same value, made by wrapping and unwrapping the key.

package tokens

import (
	"crypto/aes"
	"encoding/binary"
	"fmt"
	"strconv"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// A SecretType is a type of secret key, with the MAC mechanism that gives its check value.
type SecretType struct {
	name    string
	keyType uint
	Mac     uint
}

var secretTypes = []SecretType{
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

func SecretTypeOf(keyType uint) (SecretType, bool) {
	for _, t := range secretTypes {
		if t.keyType == keyType {
			return t, true
		}
	}
	return SecretType{}, false
}

func KeyTypeOf(name string) (uint, bool) {
	switch name {
	case "RSA":
		return pkcs11.CKK_RSA, true
	case "EC":
		return pkcs11.CKK_EC, true
	case "Ed25519":
		return p11.KeyTypeEdwards, true
	case pubkey.MLDSA44, pubkey.MLDSA65, pubkey.MLDSA87:
		return p11.KeyTypeMLDSA, true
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
func substituteType(size int) (SecretType, error) {
	switch {
	case size >= 32:
		return secretTypes[1], nil
	case size > 16:
		t, _ := SecretTypeOf(pkcs11.CKK_SHA_1_HMAC)
		t.keyType = pkcs11.CKK_GENERIC_SECRET
		return t, nil
	case size > 8:
		return secretTypes[0], nil
	}
	return SecretType{}, &hsm.Error{Code: hsm.Unsupported, Detail: fmt.Sprintf("a secret of %d bytes or less proves nothing", size)}
}

// MacWith computes the check value of a key that may sign. The caller holds Worker.Lock for reading.
func (w *Worker) MacWith(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, mac uint) ([]byte, error) {
	check, err := w.signCheckText(s, h, p11.Mechanism(mac, nil))
	if err != nil || mac != pkcs11.CKM_AES_CMAC || len(check) == aes.BlockSize {
		return check, err
	}

	// Some modules, such as wolfPKCS11, return half of the MAC unless they are asked for its length.
	whole := p11.Mechanism(pkcs11.CKM_AES_CMAC_GENERAL, binary.NativeEndian.AppendUint64(nil, aes.BlockSize))
	check, err = w.signCheckText(s, h, whole)
	if p11.IsTransient(err) {
		return nil, err
	}
	if err != nil || len(check) != aes.BlockSize {
		return nil, ErrNoCMAC()
	}
	return check, nil
}

func (w *Worker) signCheckText(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, m []*pkcs11.Mechanism) ([]byte, error) {
	if err := w.Lib.SignInit(s, m, h); err != nil {
		return nil, err
	}

	check, err := w.Lib.Sign(s, []byte(hsm.CheckText))
	if err != nil {
		w.Direct.Unfinished.Add(1)
	}
	return check, err
}

func ErrNoCMAC() error {
	return &hsm.Error{Code: hsm.Unsupported, Call: "C_Sign",
		Detail: "C_Sign gives no MAC of 16 bytes with CKM_AES_CMAC or CKM_AES_CMAC_GENERAL, by which an AES key proves itself"}
}

// ComputeCheckValue computes the check value of a secret key, or returns nil if the module or the key does not allow it. A key
// that may not sign is copied to a session object that may. One that cannot do the MAC of its type gets a substitute. Neither ever
// leaves the token, and both are destroyed at once.
func (w *Worker) ComputeCheckValue(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o p11.Object) (check []byte) {
	kt, _ := o.Ulong(pkcs11.CKA_KEY_TYPE)
	t, known := SecretTypeOf(kt)
	if !known {
		return nil
	}

	if o.Bool(pkcs11.CKA_SIGN) {
		w.WithReadLock(func() (err error) {
			check, err = w.MacWith(s, h, t.Mac)
			return err
		})
	}

	if check != nil {
		return check
	}

	w.WithWriteLock(func() error {
		// The copy keeps its mechanisms, so the MAC may still be refused.
		c, err := w.Lib.CopyObject(s, h, p11.Attributes{p11.Attr(pkcs11.CKA_TOKEN, false), p11.Attr(pkcs11.CKA_SIGN, true)})
		if err == nil {
			defer w.Lib.DestroyObject(s, c)
			check, err = w.MacWith(s, c, t.Mac)
		}
		if err != nil && o.Bool(pkcs11.CKA_EXTRACTABLE) && !o.Bool(pkcs11.CKA_WRAP_WITH_TRUSTED) {
			check, err = w.CheckValueOfSubstitute(s, h)
		}
		return err
	})

	return check
}

// CheckValueOfSubstitute wraps a key under a new session key, and returns the check value of the substitute that is unwrapped from
// that. The caller holds Worker.Lock for writing.
func (w *Worker) CheckValueOfSubstitute(s pkcs11.SessionHandle, h pkcs11.ObjectHandle) ([]byte, error) {
	kek, err := w.Lib.GenerateKey(s, p11.Mechanism(pkcs11.CKM_AES_KEY_GEN, nil),
		p11.SessionSecret(pkcs11.CKK_AES, hsm.UseWrap|hsm.UseUnwrap, p11.Attr(pkcs11.CKA_VALUE_LEN, 32), p11.Attr(pkcs11.CKA_EXTRACTABLE, false)))
	if err != nil {
		return nil, err
	}
	defer w.Lib.DestroyObject(s, kek)

	var check []byte
	// SoftHSM 2.7 pads a short secret only with the second mechanism. Its check value must stay what it was in 2.6.
	for _, by := range []uint{w.KWP(s), pkcs11.CKM_AES_KEY_WRAP} {
		var blob []byte
		if blob, err = w.Direct.WrapKey(s, by, kek, h, hsm.MaxWrapped); err != nil {
			break
		}
		if check, err = w.CheckValueOfBlob(s, by, kek, blob); err == nil {
			break
		}
	}

	return check, err
}

// CheckValueOfBlob unwraps a wrapped secret key as a substitute, and returns its check value. The caller holds Worker.Lock for writing.
func (w *Worker) CheckValueOfBlob(s pkcs11.SessionHandle, by uint, kek pkcs11.ObjectHandle, blob []byte) ([]byte, error) {
	t, err := substituteType(len(blob) - 8)
	if err != nil {
		return nil, err
	}
	h, err := w.Lib.UnwrapKey(s, p11.Mechanism(by, nil), kek, blob, p11.SessionSecret(t.keyType, hsm.UseSign, p11.Attr(pkcs11.CKA_EXTRACTABLE, false)))
	if err != nil {
		return nil, err
	}
	defer w.Lib.DestroyObject(s, h)
	return w.MacWith(s, h, t.Mac)
}
