// This file supports Google Cloud KMS, through its module libkmsp11. There a key is created from a label and a vendor-defined
// algorithm number, and can afterwards sign only with that algorithm.

package worker

import (
	"crypto"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

// attrKMSAlgorithm is CKA_KMS_ALGORITHM of Google's libkmsp11.
const attrKMSAlgorithm = 0x8001E101

// A kmsAlgorithm is a value of that attribute for signing keys.
type kmsAlgorithm struct {
	number uint
	kind   string
	pss    bool
	hash   crypto.Hash
}

// kmsAlgorithms are those of kmsp11.h. A new key gets the first one for its type and size.
var kmsAlgorithms = []kmsAlgorithm{
	{12, "EC P-256", false, crypto.SHA256}, {13, "EC P-384", false, crypto.SHA384},
	{5, "RSA 2048", false, crypto.SHA256}, {6, "RSA 3072", false, crypto.SHA256}, {7, "RSA 4096", false, crypto.SHA256}, {16, "RSA 4096", false, crypto.SHA512},
	{2, "RSA 2048", true, crypto.SHA256}, {3, "RSA 3072", true, crypto.SHA256}, {4, "RSA 4096", true, crypto.SHA256}, {15, "RSA 4096", true, crypto.SHA512},
	{28, "RSA 2048", false, 0}, {29, "RSA 3072", false, 0}, {30, "RSA 4096", false, 0},
}

func kmsAlgorithmFor(spec hsm.KeySpec) (number uint, found bool) {
	at := slices.IndexFunc(kmsAlgorithms, func(a kmsAlgorithm) bool { return a.kind == spec.Kind() })
	if at < 0 {
		return 0, false
	}
	return kmsAlgorithms[at].number, true
}

// generateInKMS creates a key pair from the only template that the module takes. The caller holds worker.lock.
func (w *worker) generateInKMS(s pkcs11.SessionHandle, spec hsm.KeySpec) (pkcs11.ObjectHandle, error) {
	algorithm, found := kmsAlgorithmFor(spec)
	if !found || len(spec.ID) > 0 || spec.Usage != hsm.UseSign {
		return 0, &hsm.Error{Code: hsm.Unsupported, Detail: "Keyferry creates only signing keys in Cloud KMS, which chooses their ID"}
	}
	generator, _, err := shapeOf(spec)
	if err != nil {
		return 0, err
	}
	_, key, err := w.lib.Ctx.GenerateKeyPair(s, mechanism(generator, nil), nil, attributes{attr(pkcs11.CKA_LABEL, spec.Label), attr(attrKMSAlgorithm, algorithm)})
	if err == pkcs11.Error(pkcs11.CKR_ARGUMENTS_BAD) {
		return 0, &hsm.Error{Code: hsm.BadInput, Detail: "the key ring has or had a key with this label, and Cloud KMS does not use one again: choose another label"}
	}
	return key, err
}

// readKMSAlgorithms sets the signature algorithm of each key. The module answers from its cache.
func (w *worker) readKMSAlgorithms(s pkcs11.SessionHandle, keys []hsm.Key) {
	w.lock.RLock()
	defer w.lock.RUnlock()
	for i, k := range keys {
		// After a failure the algorithm stays unknown, and the module itself refuses signatures that do not fit it.
		values, _ := w.direct.attributes(s, pkcs11.ObjectHandle(k.Ref.Handle), []uint{attrKMSAlgorithm})
		number, _ := object{values: values}.ulong(attrKMSAlgorithm)
		if at := slices.IndexFunc(kmsAlgorithms, func(a kmsAlgorithm) bool { return a.number == number }); at >= 0 {
			keys[i].Algorithm = hsm.Algorithm{Fixed: true, PSS: kmsAlgorithms[at].pss, Hash: kmsAlgorithms[at].hash}
		}
	}
}
