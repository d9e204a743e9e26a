// This file signs in a session, and maps Keyferry's signature methods to PKCS#11 mechanisms.

package tokens

import (
	"crypto"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/miekg/pkcs11"
)

// signIn signs in a given session, with a mechanism that needs no parameters from the caller. The caller holds Worker.Lock or
// Worker.UseLock.
func (w *Worker) signIn(s pkcs11.SessionHandle, key pkcs11.ObjectHandle, m hsm.Mechanism, data []byte) ([]byte, error) {
	return w.SignBy(s, key, hsm.Method{Mechanism: m}, data)
}

func (w *Worker) SignBy(s pkcs11.SessionHandle, key pkcs11.ObjectHandle, m hsm.Method, data []byte) ([]byte, error) {
	if len(data) == 0 {
		return nil, &hsm.Error{Code: hsm.BadInput, Detail: "nothing to sign"}
	}

	ckm, err := signMechanism(m)
	if err != nil {
		return nil, err
	}

	if m.Hashes != 0 {
		if ckm.Mechanism = uint(m.Number()); ckm.Mechanism == 0 {
			return nil, &hsm.Error{Code: hsm.Unsupported, Detail: "hashing and signing with " + string(m.Mechanism)}
		}
	}

	signature, begun, err := w.Direct.Sign(s, ckm, key, data)
	if !begun || p11.Returned(err, p11.LacksParameters...) {
		err = p11.AsUnsupported(err)
	}
	return signature, err
}

var signMechanisms = map[hsm.Mechanism]uint{hsm.ECDSA: pkcs11.CKM_ECDSA, hsm.EdDSA: p11.MechEdDSA, hsm.MLDSA: p11.MechMLDSA,
	hsm.RSAPKCS1: pkcs11.CKM_RSA_PKCS, hsm.CMAC: pkcs11.CKM_AES_CMAC, hsm.HMACSHA256: pkcs11.CKM_SHA256_HMAC}

// namedPSS are the RSA-PSS mechanisms whose name includes the hash. Their salt is as long as the digest.
var namedPSS = map[hsm.Mechanism]crypto.Hash{hsm.RSAPSSSHA256: crypto.SHA256, hsm.RSAPSSSHA384: crypto.SHA384, hsm.RSAPSSSHA512: crypto.SHA512}

var HashMechanisms = map[crypto.Hash]struct{ Mechanism, Mgf uint }{
	crypto.SHA1:   {pkcs11.CKM_SHA_1, pkcs11.CKG_MGF1_SHA1},
	crypto.SHA224: {pkcs11.CKM_SHA224, pkcs11.CKG_MGF1_SHA224},
	crypto.SHA256: {pkcs11.CKM_SHA256, pkcs11.CKG_MGF1_SHA256},
	crypto.SHA384: {pkcs11.CKM_SHA384, pkcs11.CKG_MGF1_SHA384},
	crypto.SHA512: {pkcs11.CKM_SHA512, pkcs11.CKG_MGF1_SHA512},
}

func signMechanism(m hsm.Method) (*pkcs11.Mechanism, error) {
	if number, plain := signMechanisms[m.Mechanism]; plain {
		return pkcs11.NewMechanism(number, nil), nil
	}
	if hash, named := namedPSS[m.Mechanism]; named {
		m = hsm.Method{Mechanism: hsm.RSAPSS, Hash: hash, Salt: hash.Size()}
	}
	hash, known := HashMechanisms[m.Hash]
	if m.Mechanism != hsm.RSAPSS || !known || m.Salt < 0 {
		return nil, &hsm.Error{Code: hsm.Unsupported, Detail: "signing with " + string(m.Mechanism)}
	}
	return pkcs11.NewMechanism(pkcs11.CKM_RSA_PKCS_PSS, pkcs11.NewPSSParams(hash.Mechanism, hash.Mgf, uint(m.Salt))), nil
}
