package p11child

import (
	"bytes"
	"crypto/elliptic"
	"errors"

	"github.com/miekg/pkcs11"
)

const Derive Verb = "derive"

// derive agrees with the generator of the curve, which gives the x-coordinate of the key's own point.
func (s session) derive(key pkcs11.ObjectHandle) error {
	curve := elliptic.P256().Params()
	with := pkcs11.NewECDH1DeriveParams(pkcs11.CKD_NULL, nil, append(append([]byte{4}, curve.Gx.Bytes()...), curve.Gy.Bytes()...))
	derived, err := s.p.DeriveKey(s.h, []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_ECDH1_DERIVE, with)}, key, nil)
	if err != nil {
		return err
	}
	secret, err := s.value(derived, pkcs11.CKA_VALUE)
	point, other := s.value(key, pkcs11.CKA_EC_POINT)
	if len(secret) != 32 || !bytes.Contains(point, secret) {
		return errors.Join(err, other, errors.New("the secret is wrong"))
	}
	return nil
}
