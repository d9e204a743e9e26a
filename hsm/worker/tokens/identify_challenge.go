// This file makes a private key on the token prove which key it is. The key signs a random challenge, or does ECDH with a key that
// the worker holds in software. identify_private.go then finds the public key that matches this proof.

package worker

import (
	"crypto"
	"crypto/rand"
	"errors"
	"slices"
	"sync"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

// A proof is a private key's response to a challenge. Only its public key matches it.
type proof struct {
	signing   signMethod
	message   []byte
	signature []byte
	secret    []byte // instead of a signature, for a key that may not sign: the ECDH secret with ecdhPartner
}

func (p proof) made() bool { return len(p.signature)+len(p.secret) > 0 }

// A signMethod is a signature mechanism with its hash.
type signMethod struct {
	mechanism uint
	hash      crypto.Hash // 0: the message itself is signed
	hashes    bool        // the module computes the hash
}

var signMethods = map[uint][]signMethod{
	pkcs11.CKK_EC: {{pkcs11.CKM_ECDSA, crypto.SHA256, false}, {pkcs11.CKM_ECDSA_SHA256, crypto.SHA256, true},
		{pkcs11.CKM_ECDSA_SHA384, crypto.SHA384, true}, {pkcs11.CKM_ECDSA_SHA512, crypto.SHA512, true}},
	pkcs11.CKK_RSA: {{pkcs11.CKM_SHA256_RSA_PKCS, crypto.SHA256, true}},
	keyTypeEdwards: {{mechEdDSA, 0, false}},
	keyTypeMLDSA:   {{mechMLDSA, 0, false}},
}

func (s signMethod) digest(message []byte) []byte {
	if s.hash == 0 {
		return message
	}
	h := s.hash.New()
	h.Write(message)
	return h.Sum(nil)
}

// input returns the data to pass to the module.
func (s signMethod) input(message []byte) []byte {
	if s.hashes {
		return message
	}
	return s.digest(message)
}

// challenge is random in each process, so that no response can be prepared in advance.
var challenge = sync.OnceValue(func() []byte {
	b := make([]byte, 32)
	rand.Read(b)
	return append([]byte("keyferry: which public key belongs to this key? "), b...)
})

// ecdhPartners are the software keys with which private keys do ECDH, by curve. There is only one for each curve, so that the
// secrets for thousands of public keys can be computed once and then looked up.
var (
	ecdhPartners     = map[string]*pubkey.Partner{}
	ecdhPartnersLock sync.Mutex
)

func ecdhPartner(kind string) *pubkey.Partner {
	ecdhPartnersLock.Lock()
	defer ecdhPartnersLock.Unlock()
	if ecdhPartners[kind] == nil {
		ecdhPartners[kind] = pubkey.NewPartner(kind)
	}
	return ecdhPartners[kind]
}

// proofMethods lists the methods of verifying a private key, in the order in which they are tried: a signature, a key agreement,
// and a signature by a copy, which never leaves the token and is destroyed immediately.
var proofMethods = []proofMethod{(*worker).proveBySignature, (*worker).proveByAgreement, (*worker).proveByCopy}

type proofMethod func(w *worker, s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o object, message []byte) (proof, error)

func (w *worker) proveBySignature(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o object, message []byte) (p proof, err error) {
	if !o.bool(pkcs11.CKA_SIGN) {
		return p, errNotAllowed
	}
	err = w.withReadLock(func() (err error) {
		p, err = w.signChallenge(s, h, o, message)
		return err
	})
	return p, err
}

func (w *worker) proveByAgreement(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o object, _ []byte) (p proof, err error) {
	with := ecdhPartner(o.kind)
	if with == nil || !o.bool(pkcs11.CKA_DERIVE) || !allows(o, pkcs11.CKM_ECDH1_DERIVE) {
		return p, errNotAllowed
	}
	err = w.withWriteLock(func() error {
		secret, err := w.agreeIn(s, h, with.Point())
		p.secret = pubkey.Trim(secret)
		return err
	})
	return p, err
}

func (w *worker) proveByCopy(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o object, message []byte) (p proof, err error) {
	if o.bool(pkcs11.CKA_SIGN) {
		return p, errNotAllowed
	}
	err = w.withWriteLock(func() error {
		c, err := w.lib.CopyObject(s, h, attributes{attr(pkcs11.CKA_TOKEN, false), attr(pkcs11.CKA_SIGN, true)})
		if err != nil {
			return err
		}
		defer w.lib.DestroyObject(s, c)
		p, err = w.signChallenge(s, c, o, message)
		return err
	})
	return p, err
}

var errNotAllowed = errors.New("the key may not do that")

// doubtOf turns the failure of a proof into the reason why a key is listed as unverified.
func doubtOf(err error) hsm.Doubt {
	if err == errNotAllowed {
		return hsm.Doubt{Code: hsm.DoubtUnable}
	}
	detail := failure("", err).(*hsm.Error).Detail
	if isPermanent(err) {
		return hsm.Doubt{Code: hsm.DoubtUnable, Detail: detail}
	}
	return hsm.Doubt{Code: hsm.DoubtFailed, Detail: detail}
}

// permanentErrors lists the return values that another attempt would give again.
var permanentErrors = []pkcs11.Error{pkcs11.CKR_MECHANISM_INVALID, pkcs11.CKR_KEY_FUNCTION_NOT_PERMITTED, pkcs11.CKR_FUNCTION_NOT_SUPPORTED,
	pkcs11.CKR_ACTION_PROHIBITED, pkcs11.CKR_ATTRIBUTE_READ_ONLY, pkcs11.CKR_ATTRIBUTE_VALUE_INVALID, pkcs11.CKR_TEMPLATE_INCONSISTENT,
	pkcs11.CKR_KEY_TYPE_INCONSISTENT, pkcs11.CKR_KEY_SIZE_RANGE, pkcs11.CKR_MECHANISM_PARAM_INVALID}

func isPermanent(err error) bool {
	code, ok := errors.AsType[pkcs11.Error](err)
	return ok && slices.Contains(permanentErrors, code)
}

// signChallenge signs a message with the first mechanism that the key and the module allow. The caller holds worker.lock for reading.
func (w *worker) signChallenge(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o object, message []byte) (proof, error) {
	kt, _ := o.ulong(pkcs11.CKA_KEY_TYPE)
	err := errNotAllowed
	for _, way := range signMethods[kt] {
		if !allows(o, way.mechanism) {
			continue
		}

		signature, begun, failed := w.direct.sign(s, pkcs11.NewMechanism(way.mechanism, nil), h, way.input(message))
		err = failed
		if !begun {
			if !isPermanent(err) {
				break
			}
			continue
		}

		if err != nil {
			w.lib.SignFinal(s) // ends the operation, because other keys will use the session
			return proof{}, err
		}
		return proof{signing: way, message: message, signature: signature}, nil
	}

	return proof{}, err
}

// allows reports whether a key's CKA_ALLOWED_MECHANISMS is empty or has a mechanism.
func allows(o object, mechanism uint) bool {
	only := mechanisms(o.values[pkcs11.CKA_ALLOWED_MECHANISMS])
	return len(only) == 0 || slices.Contains(only, uint32(mechanism))
}

// matches reports whether a public key belongs to the private key that made the proof.
func (p proof) matches(public *pubkey.Key) bool {
	if public.Type == pubkey.EC {
		return public.VerifyDigest(p.signing.digest(p.message), p.signature)
	}
	return public.Verify(p.message, p.signature)
}
