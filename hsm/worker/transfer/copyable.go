// This file limits the types of private keys that may be copied. A copy of a stateful key (HSS, LMS, XMSS) allows forgery, and
// each signature uses up a part of such a key. Some modules call these keys extractable, or give them a key type of their own. So
// only the types listed here are wrapped or unwrapped, whatever the daemon asks for, and the worker has no mechanism with which
// another type could sign.

package transfer

import (
	"fmt"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

// checkCopyableType refuses a type of private keys that must not be copied.
func checkCopyableType(keyType uint) error {
	switch keyType {
	case pkcs11.CKK_RSA, pkcs11.CKK_EC, p11.KeyTypeEdwards, p11.KeyTypeMLDSA:
		return nil
	}
	return &hsm.Error{Code: hsm.Unsupported, Detail: hsm.Key{Class: hsm.PrivateKey, Type: fmt.Sprintf("0x%X", keyType)}.Unsupported()}
}

// checkCopyable reads the type of a key from the token, and refuses it unless it is a known secret key or passes
// checkCopyableType. The caller holds Worker.Lock.
func checkCopyable(w *tokens.Worker, s pkcs11.SessionHandle, h pkcs11.ObjectHandle) error {
	values, err := w.Direct.Attributes(s, h, []uint{pkcs11.CKA_CLASS, pkcs11.CKA_KEY_TYPE})
	if err != nil {
		return err
	}

	o := p11.Object{Values: values}
	class, _ := o.Ulong(pkcs11.CKA_CLASS)
	keyType, told := o.Ulong(pkcs11.CKA_KEY_TYPE)
	if _, secret := tokens.SecretTypeOf(keyType); secret && class == pkcs11.CKO_SECRET_KEY {
		return nil
	}
	if !told {
		return &hsm.Error{Code: hsm.NoKey, Detail: "the module does not tell its type"}
	}
	return checkCopyableType(keyType)
}
