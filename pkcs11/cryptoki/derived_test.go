package cryptoki

import (
	"bytes"
	"crypto"
	"crypto/aes"
	"crypto/cipher"
	"slices"
	"testing"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

func TestDerivedKeysWorkLikeThoseOfAnHSM(t *testing.T) {
	data := bytes.Repeat([]byte{7}, 32)
	for _, r := range []p11client.Secret{
		{Scheme: p11client.HMAC, Hash: crypto.SHA256, Data: data},
		{Scheme: p11client.AESCBC, IV: data[:16], Data: data},
		{Scheme: p11client.AESCBC, IV: data[:16], Data: data, Decrypt: true},
		{Scheme: p11client.AESGCM, IV: data[:20], AAD: message, Tag: 16, Data: data},
	} {
		want, _ := applySecret(r)
		if got, err := applyDerived(secretValue, r); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%+v gives %x: %v", r, got, err)
		}
	}
}

func TestDerivedKeyChecksShortTags(t *testing.T) {
	block, _ := aes.NewCipher(secretValue)
	gcm, _ := cipher.NewGCMWithTagSize(block, 12)
	r := p11client.Secret{Scheme: p11client.AESGCM, IV: make([]byte, 12), AAD: message, Tag: 12, Decrypt: true}
	sealed := gcm.Seal(nil, r.IV, message, r.AAD)
	r.Data = sealed
	if plain, err := applyDerived(secretValue, r); err != nil || !bytes.Equal(plain, message) {
		t.Fatalf("%q, %v", plain, err)
	}

	for i := range sealed {
		r.Data = slices.Clone(sealed)
		r.Data[i] ^= 1
		if plain, err := applyDerived(secretValue, r); err == nil || plain != nil {
			t.Errorf("byte %d is not checked", i)
		}
	}
}

// usesDerived checks that a derived AES key and a derived secret work without a node, as far as their templates allow.
func (p program) usesDerived(aesKey, secret, forbidden pkcs11.ObjectHandle) {
	before := p.agent.slot.count("secret")
	cbc := []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_AES_CBC_PAD, make([]byte, 16))}
	p.ok(p.EncryptInit(p.session, cbc, aesKey))
	ciphertext, err := p.Encrypt(p.session, message)
	p.ok(err)
	p.ok(p.DecryptInit(p.session, cbc, aesKey))
	if plain, err := p.Decrypt(p.session, ciphertext); !bytes.Equal(plain, message) || p.agent.slot.count("secret") != before {
		p.Errorf("decrypted %q: %v", plain, err)
	}

	p.ok(p.SignInit(p.session, mech(pkcs11.CKM_SHA256_HMAC), secret))
	mac, err := p.Sign(p.session, message)
	p.ok(err)
	p.ok(p.VerifyInit(p.session, mech(pkcs11.CKM_SHA256_HMAC), secret))
	p.ok(p.Verify(p.session, message, mac))
	p.want(pkcs11.CKR_KEY_FUNCTION_NOT_PERMITTED, p.EncryptInit(p.session, cbc, forbidden))
}
