// This file has the algorithms of Google Cloud KMS. Each key there can sign only with the one that it was created for.

package tokens

import (
	"crypto"
	"slices"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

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

func KMSAlgorithmFor(spec hsm.KeySpec) (number uint, found bool) {
	at := slices.IndexFunc(kmsAlgorithms, func(a kmsAlgorithm) bool { return a.kind == spec.Kind() })
	if at < 0 {
		return 0, false
	}
	return kmsAlgorithms[at].number, true
}

// readKMSAlgorithms sets the signature algorithm of each key. The module answers from its cache.
func (w *Worker) readKMSAlgorithms(s pkcs11.SessionHandle, keys []hsm.Key) {
	w.Lock.RLock()
	defer w.Lock.RUnlock()
	for i, k := range keys {
		// After a failure the algorithm stays unknown, and the module itself refuses signatures that do not fit it.
		values, _ := w.Direct.Attributes(s, pkcs11.ObjectHandle(k.Ref.Handle), []uint{p11.AttrKMSAlgorithm})
		number, _ := p11.Object{Values: values}.Ulong(p11.AttrKMSAlgorithm)
		if at := slices.IndexFunc(kmsAlgorithms, func(a kmsAlgorithm) bool { return a.number == number }); at >= 0 {
			keys[i].Algorithm = hsm.Algorithm{Fixed: true, PSS: kmsAlgorithms[at].pss, Hash: kmsAlgorithms[at].hash}
		}
	}
}
