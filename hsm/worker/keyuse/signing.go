// This file has the operations that sign and that return random bytes, and maps Keyferry's signature methods to PKCS#11
// mechanisms. They run in pooled sessions (session_use.go).

package worker

import (
	"crypto"

	"github.com/keyferry/keyferry/hsm"
	"github.com/miekg/pkcs11"
)

func (w *worker) sign(a hsm.SignArgs) (hsm.BytesReply, error) {
	key, err := w.handleOf(a.Ref)
	if err != nil {
		return hsm.BytesReply{}, failure("token "+a.Serial, err)
	}
	var signature []byte
	err = w.withPooledSession(a.Serial, func(s pkcs11.SessionHandle) (err error) {
		signature, err = w.signBy(s, key, hsm.Method{Mechanism: a.Mechanism, Hash: a.Hash, Salt: a.Salt, Hashes: a.Hashes}, a.Data)
		return err
	})
	return hsm.BytesReply{Bytes: signature}, err
}

// signIn signs in a given session, with a mechanism that needs no parameters from the caller. The caller holds worker.lock or
// worker.useLock.
func (w *worker) signIn(s pkcs11.SessionHandle, key pkcs11.ObjectHandle, m hsm.Mechanism, data []byte) ([]byte, error) {
	return w.signBy(s, key, hsm.Method{Mechanism: m}, data)
}

func (w *worker) signBy(s pkcs11.SessionHandle, key pkcs11.ObjectHandle, m hsm.Method, data []byte) ([]byte, error) {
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

	signature, begun, err := w.direct.sign(s, ckm, key, data)
	if !begun || returned(err, lacksParameters...) {
		err = unsupported(err)
	}
	return signature, err
}

var signMechanisms = map[hsm.Mechanism]uint{hsm.ECDSA: pkcs11.CKM_ECDSA, hsm.EdDSA: mechEdDSA, hsm.MLDSA: mechMLDSA,
	hsm.RSAPKCS1: pkcs11.CKM_RSA_PKCS, hsm.CMAC: pkcs11.CKM_AES_CMAC, hsm.HMACSHA256: pkcs11.CKM_SHA256_HMAC}

// namedPSS are the RSA-PSS mechanisms whose name includes the hash. Their salt is as long as the digest.
var namedPSS = map[hsm.Mechanism]crypto.Hash{hsm.RSAPSSSHA256: crypto.SHA256, hsm.RSAPSSSHA384: crypto.SHA384, hsm.RSAPSSSHA512: crypto.SHA512}

var hashes = map[crypto.Hash]struct{ mechanism, mgf uint }{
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
	hash, known := hashes[m.Hash]
	if m.Mechanism != hsm.RSAPSS || !known || m.Salt < 0 {
		return nil, &hsm.Error{Code: hsm.Unsupported, Detail: "signing with " + string(m.Mechanism)}
	}
	return pkcs11.NewMechanism(pkcs11.CKM_RSA_PKCS_PSS, pkcs11.NewPSSParams(hash.mechanism, hash.mgf, uint(m.Salt))), nil
}

// randomPart is the number of bytes requested in one call: small devices limit the size of their responses.
const randomPart = 1024

func (w *worker) random(a hsm.RandomArgs) (hsm.BytesReply, error) {
	random := make([]byte, 0, a.Length)
	for len(random) < a.Length {
		if err := w.withPooledSession(a.Serial, func(s pkcs11.SessionHandle) error {
			part, err := w.lib.GenerateRandom(s, min(a.Length-len(random), randomPart))
			if err == pkcs11.Error(pkcs11.CKR_RANDOM_NO_RNG) {
				return &hsm.Error{Code: hsm.Unsupported, Detail: "the token has no generator of random numbers"}
			}
			random = append(random, part...)
			clear(part)
			return err
		}); err != nil {
			return hsm.BytesReply{}, err
		}
	}

	return hsm.BytesReply{Bytes: random}, nil
}
