package explore

import (
	"bytes"
	"crypto/elliptic"
	"errors"

	"github.com/miekg/pkcs11"
)

// The key pairs of clients may derive, and must still do so after any copy, restore or recovery.

const derive verb = "derive"

// derives reports whether clients have ECDH. That came with the proposed settings of slots.
func (p program) derives() bool { return p.presets }

func (w *world) clientDerive(t target) error {
	return w.clientMust(t, call{Do: derive, ID: unhex(t.k.id)})
}

// clientMust makes a call that changes nothing, and must succeed.
func (w *world) clientMust(t target, c call) error {
	if err := w.enroll(t); err != nil {
		return err
	}
	w.note("%s$ pkcs11-tool --module keyferry-pkcs11.so --login --%s --id %s", t.caller(), c.Do, t.k.id)
	return w.eventually(func() error {
		if _, err := w.callAgent(w.clients[t.caller()].credential.agent, commandLimit, c); err != nil {
			return w.broken(clientWrong, "%s should %s: %v", t.k, c.Do, err)
		}
		return nil
	})
}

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
