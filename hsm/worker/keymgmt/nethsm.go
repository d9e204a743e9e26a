// This file creates keys in a Nitrokey NetHSM, whose module takes only the label and the type of a new key.

package keymgmt

import (
	"bytes"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// generateInNetHSM creates a key pair from its label, type and size. The module ignores all other attributes: a key is sensitive,
// is not extractable, and has all usages of its type. The caller holds Worker.Lock.
func generateInNetHSM(w *tokens.Worker, s pkcs11.SessionHandle, spec hsm.KeySpec) (pkcs11.ObjectHandle, error) {
	if spec.Secret() || (len(spec.ID) > 0 && !bytes.Equal(spec.ID, []byte(spec.Label))) {
		return 0, &hsm.Error{Code: hsm.Unsupported, Detail: "Keyferry creates only key pairs in a NetHSM, and their label is also their ID"}
	}
	generator, shape, err := tokens.ShapeOf(spec)
	if err != nil {
		return 0, err
	}
	if spec.Type == pubkey.Ed25519 {
		shape = p11.Attributes{p11.Attr(pkcs11.CKA_EC_PARAMS, tokens.EdwardsOID)}
	}

	_, key, err := w.Lib.Ctx.GenerateKeyPair(s, p11.Mechanism(generator, nil), shape, p11.Attributes{p11.Attr(pkcs11.CKA_LABEL, spec.Label)})
	if p11.Returned(err, pkcs11.CKR_FUNCTION_FAILED) { // the module's error for every cause
		return 0, &hsm.Error{Code: hsm.Device, Detail: p11.NameOf(pkcs11.CKR_FUNCTION_FAILED), RV: pkcs11.CKR_FUNCTION_FAILED, Call: "C_GenerateKeyPair",
			Advice: "A NetHSM creates keys only if the module's configuration has an administrator with a password. If it has, see the module's log"}
	}
	return key, p11.InCall("C_GenerateKeyPair", err)
}
