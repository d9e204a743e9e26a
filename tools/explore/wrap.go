package explore

import (
	"bytes"
	"cmp"
	"errors"

	"github.com/miekg/pkcs11"
)

const (
	wrap   verb = "wrap" // encrypt the challenge with a new data key, and wrap that
	unwrap verb = "unwrap"

	wrapping = "aes-256-wrap" // a way to create a symmetric key
)

type envelope struct{ Key, Ciphertext []byte }

// clientWrap gives a wrapping key one envelope, which must open after any copy, restore or recovery.
func (w *world) clientWrap(t target) error {
	if t.k.envelope == nil {
		a, err := w.asClient(t, "key.create", call{Do: wrap, ID: unhex(t.k.id)})
		if err != nil {
			return err
		}
		t.k.envelope = a.Keys[0].Envelope
	}
	return w.clientMust(t, call{Do: unwrap, ID: unhex(t.k.id), Envelope: t.k.envelope})
}

var (
	keyWrap = []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_AES_KEY_WRAP, nil)}
	cbc     = []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_AES_CBC, make([]byte, 16))}
)

func (e *envelope) seal(s session, under pkcs11.ObjectHandle) error {
	key, err := s.p.GenerateKey(s.h, []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_AES_KEY_GEN, nil)}, []*pkcs11.Attribute{attribute(pkcs11.CKA_VALUE_LEN, 32)})
	if err = cmp.Or(err, s.p.EncryptInit(s.h, cbc, key)); err != nil {
		return err
	}
	if e.Ciphertext, err = s.p.Encrypt(s.h, challenge[:]); err == nil {
		e.Key, err = s.p.WrapKey(s.h, keyWrap, under, key)
	}
	return err
}

func (e *envelope) open(s session, under pkcs11.ObjectHandle) error {
	key, err := s.p.UnwrapKey(s.h, keyWrap, under, e.Key, nil)
	if err = cmp.Or(err, s.p.DecryptInit(s.h, cbc, key)); err != nil {
		return err
	}
	if plain, err := s.p.Decrypt(s.h, e.Ciphertext); !bytes.Equal(plain, challenge[:]) {
		return cmp.Or(err, errors.New("the plaintext is wrong"))
	}
	return nil
}
