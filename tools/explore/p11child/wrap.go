package p11child

import (
	"bytes"
	"cmp"
	"errors"

	"github.com/miekg/pkcs11"
)

const (
	Wrap   Verb = "wrap" // encrypt the challenge with a new data key, and wrap that
	Unwrap Verb = "unwrap"

	Wrapping = "aes-256-wrap" // a way to create a symmetric key
)

type Envelope struct{ Key, Ciphertext []byte }

var (
	keyWrap = []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_AES_KEY_WRAP, nil)}
	cbc     = []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_AES_CBC, make([]byte, 16))}
)

func (e *Envelope) seal(s session, under pkcs11.ObjectHandle) error {
	key, err := s.p.GenerateKey(s.h, []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_AES_KEY_GEN, nil)},
		[]*pkcs11.Attribute{attribute(pkcs11.CKA_VALUE_LEN, 32)})
	if err = cmp.Or(err, s.p.EncryptInit(s.h, cbc, key)); err != nil {
		return err
	}
	if e.Ciphertext, err = s.p.Encrypt(s.h, Challenge[:]); err == nil {
		e.Key, err = s.p.WrapKey(s.h, keyWrap, under, key)
	}
	return err
}

func (e *Envelope) open(s session, under pkcs11.ObjectHandle) error {
	key, err := s.p.UnwrapKey(s.h, keyWrap, under, e.Key, nil)
	if err = cmp.Or(err, s.p.DecryptInit(s.h, cbc, key)); err != nil {
		return err
	}
	if plain, err := s.p.Decrypt(s.h, e.Ciphertext); !bytes.Equal(plain, Challenge[:]) {
		return cmp.Or(err, errors.New("the plaintext is wrong"))
	}
	return nil
}
