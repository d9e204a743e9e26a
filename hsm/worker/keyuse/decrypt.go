// This file implements RSA decryption for applications. All errors that may be about the ciphertext become hsm.BadCiphertext, so
// that the error reveals nothing about the padding. Unlike a signature, a plaintext cannot be verified, so the key's modulus is
// compared before and after the call.

package keyuse

import (
	"bytes"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

func Decrypt(w *tokens.Worker, a hsm.DecryptArgs) (hsm.BytesReply, error) {
	key, err := w.HandleOf(a.Ref)
	if err != nil {
		return hsm.BytesReply{}, p11.Failure("token "+a.Serial, err)
	}

	how, err := paddingOf(w, a.Method)
	if err != nil {
		return hsm.BytesReply{}, p11.Failure("token "+a.Serial, err)
	}

	var plain []byte
	var bad bool // a bad ciphertext; as an error, it would close the session and repeat the call
	err = w.WithPooledSession(a.Serial, func(s pkcs11.SessionHandle) error {
		if err := checkModulus(w, s, key, a.Modulus); err != nil {
			return err
		}

		var begun bool
		var err error
		plain, begun, err = w.Direct.Decrypt(s, how, key, a.Data)
		switch {
		case !begun || p11.Returned(err, p11.LacksParameters...):
			return p11.AsUnsupported(err)
		case p11.Returned(err, notByCiphertext...):
			return err
		}

		bad = err != nil
		// Another program may have replaced the key meanwhile. This also shows that the device still works.
		return checkModulus(w, s, key, a.Modulus)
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

// checkModulus refuses a handle that refers to another key. Unlike a signature, a plain text cannot be verified.
func checkModulus(w *tokens.Worker, s pkcs11.SessionHandle, key pkcs11.ObjectHandle, modulus []byte) error {
	values, _, err := w.Direct.Read(s, key, []uint{pkcs11.CKA_MODULUS}, func(uint) int { return maxModulus })
	switch has := bytes.TrimLeft(values[pkcs11.CKA_MODULUS], "\x00"); {
	case err != nil:
		return err
	case len(has) == 0 && w.Read(s, key).HidesModulus():
		return &hsm.Error{Code: hsm.Unsupported, Call: "C_GetAttributeValue",
			Detail: "it does not tell the CKA_MODULUS of the key, so nothing would prove that the right key has decrypted"}
	case !bytes.Equal(has, modulus):
		return &hsm.Error{Code: hsm.NoKey, Detail: "the object does not show the modulus of the key"}
	}
	return nil
}

const maxModulus = 16384/8 + 1 // in bytes; some modules add a leading zero

func paddingOf(w *tokens.Worker, m hsm.Method) (p11.Padding, error) {
	hash := tokens.HashMechanisms[m.Hash].Mechanism
	mgf := tokens.HashMechanisms[m.MGFHash].Mgf
	switch {
	case m.Mechanism == hsm.RSAPKCS1:
		return p11.Padding{Mechanism: pkcs11.CKM_RSA_PKCS}, nil
	case m.Mechanism != hsm.RSAOAEP || hash == 0 || mgf == 0:
		return p11.Padding{}, &hsm.Error{Code: hsm.BadInput, Detail: "an unknown mechanism or hash for decryption"}
	case len(m.Label) > 0 && w.Profile.NoOAEPLabel:
		return p11.Padding{}, &hsm.Error{Code: hsm.Unsupported, Detail: "RSA-OAEP with a label"}
	}
	return p11.Padding{Mechanism: pkcs11.CKM_RSA_PKCS_OAEP, Hash: hash, Mgf: mgf, Label: m.Label}, nil
}
