// This file makes a private key on the token prove which key it is. The key signs a random challenge, or does ECDH with a key that
// the worker holds in software. identify_private.go then finds the public key that matches this proof.

package tokens

import (
	"crypto"
	"errors"
	"slices"
	"sync"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/hsm/worker/p11"
	"github.com/keyferry/keyferry/pki/pubkey"
	"github.com/miekg/pkcs11"
)

var signMethods = map[uint][]p11.SignMethod{
	pkcs11.CKK_EC: {{Mechanism: pkcs11.CKM_ECDSA, Hash: crypto.SHA256, Hashes: false}, {Mechanism: pkcs11.CKM_ECDSA_SHA256, Hash: crypto.SHA256, Hashes: true},
		{Mechanism: pkcs11.CKM_ECDSA_SHA384, Hash: crypto.SHA384, Hashes: true}, {Mechanism: pkcs11.CKM_ECDSA_SHA512, Hash: crypto.SHA512, Hashes: true}},
	pkcs11.CKK_RSA:     {{Mechanism: pkcs11.CKM_SHA256_RSA_PKCS, Hash: crypto.SHA256, Hashes: true}},
	p11.KeyTypeEdwards: {{Mechanism: p11.MechEdDSA, Hash: 0, Hashes: false}},
	p11.KeyTypeMLDSA:   {{Mechanism: p11.MechMLDSA, Hash: 0, Hashes: false}},
}

// ecdhPartners are the software keys with which private keys do ECDH, by curve. There is only one for each curve, so that the
// secrets for thousands of public keys can be computed once and then looked up.
var (
	ecdhPartners     = map[string]*pubkey.Partner{}
	ecdhPartnersLock sync.Mutex
)

func ECDHPartner(kind string) *pubkey.Partner {
	ecdhPartnersLock.Lock()
	defer ecdhPartnersLock.Unlock()
	if ecdhPartners[kind] == nil {
		ecdhPartners[kind] = pubkey.NewPartner(kind)
	}
	return ecdhPartners[kind]
}

// proofMethods lists the methods of verifying a private key, in the order in which they are tried: a signature, a key agreement,
// and a signature by a copy, which never leaves the token and is destroyed immediately.
var proofMethods = []proofMethod{(*Worker).proveBySignature, (*Worker).proveByAgreement, (*Worker).ProveByCopy}

type proofMethod func(w *Worker, s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o p11.Object, message []byte) (p11.Proof, error)

func (w *Worker) proveBySignature(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o p11.Object, message []byte) (p p11.Proof, err error) {
	if !o.Bool(pkcs11.CKA_SIGN) {
		return p, errNotAllowed
	}
	err = w.WithReadLock(func() (err error) {
		p, err = w.signChallenge(s, h, o, message)
		return err
	})
	return p, err
}

func (w *Worker) proveByAgreement(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o p11.Object, _ []byte) (p p11.Proof, err error) {
	with := ECDHPartner(o.Kind)
	if with == nil || w.DeriveIsFatal || !o.Bool(pkcs11.CKA_DERIVE) || !allows(o, pkcs11.CKM_ECDH1_DERIVE) {
		return p, errNotAllowed
	}
	err = w.WithWriteLock(func() error {
		secret, err := w.AgreeIn(s, h, with.Point())
		p.Secret = pubkey.Trim(secret)
		return err
	})
	return p, err
}

func (w *Worker) ProveByCopy(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o p11.Object, message []byte) (p p11.Proof, err error) {
	if o.Bool(pkcs11.CKA_SIGN) {
		return p, errNotAllowed
	}
	err = w.WithWriteLock(func() error {
		c, err := w.Lib.CopyObject(s, h, p11.Attributes{p11.Attr(pkcs11.CKA_TOKEN, false), p11.Attr(pkcs11.CKA_SIGN, true)})
		if err != nil {
			return err
		}
		defer w.Lib.DestroyObject(s, c)
		p, err = w.signChallenge(s, c, o, message)
		return err
	})
	return p, err
}

var errNotAllowed = errors.New("the key may not do that")

// unverifiedReason turns the failure of a proof into the reason why a key is listed as unverified.
func unverifiedReason(err error) hsm.UnverifiedReason {
	if err == errNotAllowed {
		return hsm.UnverifiedReason{Code: hsm.UnverifiedUnable}
	}
	detail := p11.Failure("", err).(*hsm.Error).Detail
	if p11.IsPermanent(err) {
		return hsm.UnverifiedReason{Code: hsm.UnverifiedUnable, Detail: detail}
	}
	return hsm.UnverifiedReason{Code: hsm.UnverifiedFailed, Detail: detail}
}

// signChallenge signs a message with the first mechanism that the key and the module allow. The caller holds Worker.Lock for reading.
func (w *Worker) signChallenge(s pkcs11.SessionHandle, h pkcs11.ObjectHandle, o p11.Object, message []byte) (p11.Proof, error) {
	kt, _ := o.Ulong(pkcs11.CKA_KEY_TYPE)
	err := errNotAllowed
	for _, way := range signMethods[kt] {
		if !allows(o, way.Mechanism) {
			continue
		}

		signature, begun, failed := w.Direct.Sign(s, pkcs11.NewMechanism(way.Mechanism, nil), h, way.Input(message))
		err = failed
		if !begun {
			if !p11.IsPermanent(err) {
				break
			}
			continue
		}

		if err != nil {
			w.Lib.SignFinal(s) // ends the operation, because other keys will use the session
			return p11.Proof{}, err
		}
		return p11.Proof{Signing: way, Message: message, Signature: signature}, nil
	}

	return p11.Proof{}, err
}

// allows reports whether a key's CKA_ALLOWED_MECHANISMS is empty or has a mechanism.
func allows(o p11.Object, mechanism uint) bool {
	only := p11.ParseMechanisms(o.Values[pkcs11.CKA_ALLOWED_MECHANISMS])
	return len(only) == 0 || slices.Contains(only, uint32(mechanism))
}

// AgreeIn gives the raw ECDH secret of a key and a point. The caller holds the lock for writing.
func (w *Worker) AgreeIn(s pkcs11.SessionHandle, key pkcs11.ObjectHandle, point []byte) ([]byte, error) {
	out := p11.Attributes{
		p11.Attr(pkcs11.CKA_CLASS, pkcs11.CKO_SECRET_KEY), p11.Attr(pkcs11.CKA_KEY_TYPE, pkcs11.CKK_GENERIC_SECRET),
		p11.Attr(pkcs11.CKA_TOKEN, false), p11.Attr(pkcs11.CKA_SENSITIVE, false), p11.Attr(pkcs11.CKA_EXTRACTABLE, true),
	}
	o, err := w.Lib.DeriveKey(s, p11.Mechanism(pkcs11.CKM_ECDH1_DERIVE, pkcs11.NewECDH1DeriveParams(pkcs11.CKD_NULL, nil, point)), key, out,
		p11.Attr(pkcs11.CKA_VALUE_LEN, max(32, len(point)/2)))
	if err != nil {
		return nil, err
	}
	defer w.Lib.DestroyObject(s, o)
	v, err := w.Direct.Attributes(s, o, []uint{pkcs11.CKA_VALUE})
	return v[pkcs11.CKA_VALUE], err
}
