// This file supports Google Cloud KMS, through its module libkmsp11. There a key is created from a label and a vendor-defined
// algorithm number, and can afterwards sign only with that algorithm.

package keymgmt

import (
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/hsm/worker/tokens"
	"github.com/miekg/pkcs11"
)

// generateInKMS creates a key pair from the only template that the module takes. The caller holds Worker.Lock.
func generateInKMS(w *tokens.Worker, s pkcs11.SessionHandle, spec hsm.KeySpec) (pkcs11.ObjectHandle, error) {
	algorithm, found := tokens.KMSAlgorithmFor(spec)
	if !found || len(spec.ID) > 0 || spec.Usage != hsm.UseSign {
		return 0, &hsm.Error{Code: hsm.Unsupported, Detail: "Keyferry creates only signing keys in Cloud KMS, which chooses their ID"}
	}
	generator, _, err := tokens.ShapeOf(spec)
	if err != nil {
		return 0, err
	}
	_, key, err := w.Lib.Ctx.GenerateKeyPair(s, p11.Mechanism(generator, nil), nil,
		p11.Attributes{p11.Attr(pkcs11.CKA_LABEL, spec.Label), p11.Attr(p11.AttrKMSAlgorithm, algorithm)})
	if err == pkcs11.Error(pkcs11.CKR_ARGUMENTS_BAD) {
		return 0, &hsm.Error{Code: hsm.BadInput, Detail: "the key ring has or had a key with this label, and Cloud KMS does not use one again: choose another label"}
	}
	return key, err
}
