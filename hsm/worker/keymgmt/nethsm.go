// This file creates keys in a Nitrokey NetHSM, whose module takes only the label and the type of a new key.

package worker

import (
	"bytes"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// generateInNetHSM creates a key pair from its label, type and size. The module ignores all other attributes: a key is sensitive,
// is not extractable, and has all usages of its type. The caller holds worker.lock.
func (w *worker) generateInNetHSM(s pkcs11.SessionHandle, spec hsm.KeySpec) (pkcs11.ObjectHandle, error) {
	if spec.Secret() || (len(spec.ID) > 0 && !bytes.Equal(spec.ID, []byte(spec.Label))) {
		return 0, &hsm.Error{Code: hsm.Unsupported, Detail: "Keyferry creates only key pairs in a NetHSM, and their label is also their ID"}
	}
	generator, shape, err := shapeOf(spec)
	if err != nil {
		return 0, err
	}
	if spec.Type == pubkey.Ed25519 {
		shape = attributes{attr(pkcs11.CKA_EC_PARAMS, edwardsOID)}
	}

	_, key, err := w.lib.Ctx.GenerateKeyPair(s, mechanism(generator, nil), shape, attributes{attr(pkcs11.CKA_LABEL, spec.Label)})
	if returned(err, pkcs11.CKR_FUNCTION_FAILED) { // the module's error for every cause
		return 0, &hsm.Error{Code: hsm.Device, Detail: nameOf(pkcs11.CKR_FUNCTION_FAILED), RV: pkcs11.CKR_FUNCTION_FAILED, Call: "C_GenerateKeyPair",
			Advice: "A NetHSM creates keys only if the module's configuration has an administrator with a password. If it has, see the module's log"}
	}
	return key, inCall("C_GenerateKeyPair", err)
}
