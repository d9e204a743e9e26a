// This file implements RSA decryption for applications. All errors that may be about the ciphertext become hsm.BadCiphertext, so
// that the error reveals nothing about the padding. Unlike a signature, a plaintext cannot be verified, so the key's modulus is
// compared before and after the call.

package worker

import (
	"bytes"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

func (w *worker) decrypt(a hsm.DecryptArgs) (hsm.BytesReply, error) {
	key, err := w.handleOf(a.Ref)
	if err != nil {
		return hsm.BytesReply{}, failure("token "+a.Serial, err)
	}

	how, err := w.paddingOf(a.Method)
	if err != nil {
		return hsm.BytesReply{}, failure("token "+a.Serial, err)
	}

	var plain []byte
	var bad bool // a bad ciphertext; as an error, it would close the session and repeat the call
	err = w.withPooledSession(a.Serial, func(s pkcs11.SessionHandle) error {
		if err := w.checkModulus(s, key, a.Modulus); err != nil {
			return err
		}

		var begun bool
		var err error
		plain, begun, err = w.direct.decrypt(s, how, key, a.Data)
		switch {
		case !begun || returned(err, lacksParameters...):
			return unsupported(err)
		case returned(err, notByCiphertext...):
			return err
		}

		bad = err != nil
		// Another program may have replaced the key meanwhile. This also shows that the device still works.
		return w.checkModulus(s, key, a.Modulus)
	})

	switch {
	case err != nil:
		clear(plain)
		return hsm.BytesReply{}, err
	case bad:
		return hsm.BytesReply{}, &hsm.Error{Code: hsm.BadCiphertext}
	}
	return hsm.BytesReply{Bytes: plain}, nil
}

// notByCiphertext are the failures of C_Decrypt that say nothing about its input. Modules disagree on all others: SoftHSM
// reports wrong padding as CKR_GENERAL_ERROR.
var notByCiphertext = []pkcs11.Error{pkcs11.CKR_DEVICE_ERROR, pkcs11.CKR_DEVICE_MEMORY, pkcs11.CKR_DEVICE_REMOVED, pkcs11.CKR_HOST_MEMORY,
	pkcs11.CKR_TOKEN_NOT_PRESENT, pkcs11.CKR_SESSION_CLOSED, pkcs11.CKR_SESSION_HANDLE_INVALID, pkcs11.CKR_USER_NOT_LOGGED_IN, pkcs11.CKR_BUFFER_TOO_SMALL}

// lacksParameters lists the errors by which modules report that they lack a mechanism with these parameters.
var lacksParameters = []pkcs11.Error{pkcs11.CKR_MECHANISM_INVALID, pkcs11.CKR_MECHANISM_PARAM_INVALID, pkcs11.CKR_FUNCTION_NOT_SUPPORTED}

// unsupported turns the failure to begin an operation into hsm.Unsupported, if it means that the module lacks the mechanism. The
// parameters must be known to be valid, because SoftHSM reports a hash that it lacks as CKR_ARGUMENTS_BAD.
func unsupported(err error) error {
	if code, is := err.(pkcs11.Error); is && (code == pkcs11.CKR_ARGUMENTS_BAD || returned(err, lacksParameters...)) {
		return &hsm.Error{Code: hsm.Unsupported, Detail: nameOf(code), RV: uint(code)}
	}
	return err
}

// checkModulus refuses a handle that refers to another key. Unlike a signature, a plain text cannot be verified.
func (w *worker) checkModulus(s pkcs11.SessionHandle, key pkcs11.ObjectHandle, modulus []byte) error {
	values, _, err := w.direct.read(s, key, []uint{pkcs11.CKA_MODULUS}, func(uint) int { return maxModulus })
	switch has := bytes.TrimLeft(values[pkcs11.CKA_MODULUS], "\x00"); {
	case err != nil:
		return err
	case len(has) == 0 && w.read(s, key).hidesModulus():
		return &hsm.Error{Code: hsm.Unsupported, Call: "C_GetAttributeValue",
			Detail: "it does not tell the CKA_MODULUS of the key, so nothing would prove that the right key has decrypted"}
	case !bytes.Equal(has, modulus):
		return &hsm.Error{Code: hsm.NoKey, Detail: "the object does not show the modulus of the key"}
	}
	return nil
}

const maxModulus = 16384/8 + 1 // in bytes; some modules add a leading zero

// A padding is a mechanism for decryption, in the numbers of PKCS#11.
type padding struct {
	mechanism, hash, mgf uint
	label                []byte
}

func (w *worker) paddingOf(m hsm.Method) (padding, error) {
	hash := hashes[m.Hash].mechanism
	mgf := hashes[m.MGFHash].mgf
	switch {
	case m.Mechanism == hsm.RSAPKCS1:
		return padding{mechanism: pkcs11.CKM_RSA_PKCS}, nil
	case m.Mechanism != hsm.RSAOAEP || hash == 0 || mgf == 0:
		return padding{}, &hsm.Error{Code: hsm.BadInput, Detail: "an unknown mechanism or hash for decryption"}
	case len(m.Label) > 0 && w.profile.NoOAEPLabel:
		return padding{}, &hsm.Error{Code: hsm.Unsupported, Detail: "RSA-OAEP with a label"}
	}
	return padding{pkcs11.CKM_RSA_PKCS_OAEP, hash, mgf, m.Label}, nil
}
