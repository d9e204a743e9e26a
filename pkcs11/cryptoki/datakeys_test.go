package cryptoki

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/sha256"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pki/pubkey"
)

func (s *memorySlot) Derive(ctx context.Context, p p11client.Proof, r p11client.Derive) ([]byte, error) {
	key, err := s.key(ctx, "derive", p, r.Key)
	if err != nil {
		return nil, err
	}
	private, _ := key.(*ecdsa.PrivateKey).ECDH()
	peer, err := private.Curve().NewPublicKey(r.Point)
	if err != nil {
		return nil, p11client.Errorf(p11client.Invalid, "%v", err)
	}
	return private.ECDH(peer)
}

// wrappedValue stands for secretValue under any key.
var wrappedValue = bytes.Repeat([]byte{9}, 40)

func (s *memorySlot) Wrap(ctx context.Context, p p11client.Proof, _ p11client.Wrap) ([]byte, error) {
	return wrappedValue, s.ask(ctx, "wrap", p)
}

func (s *memorySlot) Unwrap(ctx context.Context, p p11client.Proof, r p11client.Unwrap) ([]byte, error) {
	if !bytes.Equal(r.Key.Bytes, wrappedValue) {
		return nil, p11client.Errorf(p11client.BadCiphertext, "it does not unwrap")
	}
	if err := s.ask(ctx, "unwrap", p); err != nil || r.Use == nil {
		return nil, err
	}
	return applySecret(*r.Use)
}

func testDeriving(p program) {
	p.agent.slot.dataKeys.Store(true)
	k := p.ec(onToken, attr(pkcs11.CKA_DERIVE, true))
	partner := pubkey.NewPartner("P-256")
	derive := func(kdf uint, point []byte, t ...*pkcs11.Attribute) (pkcs11.ObjectHandle, error) {
		m := pkcs11.NewMechanism(pkcs11.CKM_ECDH1_DERIVE, pkcs11.NewECDH1DeriveParams(kdf, nil, point))
		return p.DeriveKey(p.session, []*pkcs11.Mechanism{m}, k.private, t)
	}

	whole, err := derive(pkcs11.CKD_NULL, partner.Point())
	p.ok(err)
	short, err := derive(pkcs11.CKD_NULL, partner.Point(), attr(pkcs11.CKA_KEY_TYPE, pkcs11.CKK_AES), attr(pkcs11.CKA_VALUE_LEN, 16))
	p.ok(err)
	public, _ := pubkey.Parse(p.value(k.public, pkcs11.CKA_PUBLIC_KEY_INFO))
	if got := p.value(whole, pkcs11.CKA_VALUE); !bytes.Equal(pubkey.Trim(got), partner.Secret(public)) ||
		!bytes.Equal(p.value(short, pkcs11.CKA_VALUE), got[16:]) {
		p.Errorf("the secret is %x", got)
	}

	forbidden, err := derive(pkcs11.CKD_NULL, partner.Point(), attr(pkcs11.CKA_KEY_TYPE, pkcs11.CKK_AES), attr(pkcs11.CKA_ENCRYPT, false))
	p.ok(err)
	p.usesDerived(short, whole, forbidden)

	for _, a := range []*pkcs11.Attribute{onToken, attr(pkcs11.CKA_SENSITIVE, true), attr(pkcs11.CKA_EXTRACTABLE, false), attr(pkcs11.CKA_VALUE_LEN, 33)} {
		p.want(pkcs11.CKR_TEMPLATE_INCONSISTENT, second(derive(pkcs11.CKD_NULL, partner.Point(), a)))
	}

	const sha256KDF, sha1ASN1 = 6, 3
	m := pkcs11.NewMechanism(pkcs11.CKM_ECDH1_DERIVE, pkcs11.NewECDH1DeriveParams(sha256KDF, message, partner.Point()))
	long, err := p.DeriveKey(p.session, []*pkcs11.Mechanism{m}, k.private, []*pkcs11.Attribute{attr(pkcs11.CKA_VALUE_LEN, 40)})
	p.ok(err)
	block := sha256.Sum256(slices.Concat(p.value(whole, pkcs11.CKA_VALUE), []byte{0, 0, 0, 2}, message))
	if got := p.value(long, pkcs11.CKA_VALUE); !bytes.Equal(got[32:], block[:8]) {
		p.Errorf("the KDF gives %x", got)
	}

	p.want(pkcs11.CKR_TEMPLATE_INCONSISTENT, second(derive(sha256KDF, partner.Point(), attr(pkcs11.CKA_VALUE_LEN, maxDerived+1))))
	p.want(pkcs11.CKR_MECHANISM_PARAM_INVALID, second(derive(sha1ASN1, partner.Point())))
	p.want(pkcs11.CKR_MECHANISM_PARAM_INVALID, second(derive(pkcs11.CKD_NULL, message)))
	p.want(pkcs11.CKR_ACTION_PROHIBITED, second(p.CopyObject(p.session, short, []*pkcs11.Attribute{onToken})))
}

func testWrapping(p program) {
	p.agent.slot.dataKeys.Store(true)
	aes := func(t ...*pkcs11.Attribute) pkcs11.ObjectHandle { return p.secretKey(pkcs11.CKM_AES_KEY_GEN, t...) }
	master := aes(onToken, attr(pkcs11.CKA_WRAP, true), attr(pkcs11.CKA_UNWRAP, true))
	key := aes()
	m := mech(pkcs11.CKM_AES_KEY_WRAP_PAD)
	cbc := []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_AES_CBC_PAD, make([]byte, 16))}
	blob, err := p.WrapKey(p.session, m, master, key)
	p.ok(err)
	again, err := p.UnwrapKey(p.session, m, master, blob, nil)
	p.ok(err)
	withIV := func(m uint) []*pkcs11.Mechanism {
		return []*pkcs11.Mechanism{pkcs11.NewMechanism(m, bytes.Repeat([]byte{0xa6}, 8))}
	}
	p.ok(second(p.WrapKey(p.session, withIV(pkcs11.CKM_AES_KEY_WRAP), master, aes())))
	p.want(pkcs11.CKR_MECHANISM_PARAM_INVALID, second(p.WrapKey(p.session, withIV(pkcs11.CKM_AES_KEY_WRAP_PAD), master, aes()))) // Java means PKCS #5

	before := p.agent.slot.count("secret") // neither key needs the node that has created it
	p.ok(p.EncryptInit(p.session, cbc, key))
	ciphertext, err := p.Encrypt(p.session, message)
	p.ok(err)
	p.ok(p.DecryptInit(p.session, cbc, again))
	if plain, err := p.Decrypt(p.session, ciphertext); !bytes.Equal(plain, message) || p.agent.slot.count("secret") != before {
		p.Errorf("decrypted %q: %v", plain, err)
	}

	p.want(pkcs11.CKR_ATTRIBUTE_SENSITIVE, second(p.GetAttributeValue(p.session, again, []*pkcs11.Attribute{attr(pkcs11.CKA_VALUE, nil)})))
	p.want(pkcs11.CKR_KEY_FUNCTION_NOT_PERMITTED, p.DecryptInit(p.session, cbc, master))
	p.want(pkcs11.CKR_KEY_NOT_WRAPPABLE, second(p.WrapKey(p.session, m, master, aes(onToken))))
	p.want(pkcs11.CKR_KEY_NOT_WRAPPABLE, second(p.WrapKey(p.session, mech(pkcs11.CKM_AES_KEY_WRAP), master, again)))
	p.want(pkcs11.CKR_KEY_UNEXTRACTABLE, second(p.WrapKey(p.session, m, master, aes(attr(pkcs11.CKA_EXTRACTABLE, false)))))
	p.want(pkcs11.CKR_KEY_FUNCTION_NOT_PERMITTED, second(p.WrapKey(p.session, m, p.ec(onToken).public, aes())))
	p.want(pkcs11.CKR_MECHANISM_INVALID, second(p.WrapKey(p.session, cbc, master, aes())))
	p.want(pkcs11.CKR_WRAPPED_KEY_INVALID, second(p.UnwrapKey(p.session, m, master, blob[8:], nil)))
	p.want(pkcs11.CKR_WRAPPED_KEY_LEN_RANGE, second(p.UnwrapKey(p.session, m, master, blob[1:], nil)))
	p.want(pkcs11.CKR_ACTION_PROHIBITED, second(p.CopyObject(p.session, again, []*pkcs11.Attribute{onToken})))
	for _, a := range []*pkcs11.Attribute{onToken, attr(pkcs11.CKA_SENSITIVE, false), attr(pkcs11.CKA_CLASS, pkcs11.CKO_PRIVATE_KEY)} {
		p.want(pkcs11.CKR_TEMPLATE_INCONSISTENT, second(p.UnwrapKey(p.session, m, master, blob, []*pkcs11.Attribute{a})))
	}

	if info, err := p.GetMechanismInfo(0, mech(pkcs11.CKM_SHA256_HMAC)); err != nil || info.MinKeySize != 32 {
		p.Errorf("HMAC has %+v: %v", info, err)
	}
}

func TestDiskGetsOnlyKeysThatUnlock(t *testing.T) {
	for _, g := range []p11client.Generate{{Curve: "P-256"}, {Type: pubkey.RSA, Bits: 1024}} {
		token, pair := tokenWithKey(t, g)
		slot := token.slot.(*memorySlot)
		slot.dataKeys.Store(true)
		gets := func(program string) bool {
			var b []byte
			for _, f := range []field{{protocol, []byte("C_GetAttributeValue")}, {data: []byte(program)}, {recordLogin, rightProof}, {},
				{number: handleOf(pair[1])}, {number: 1}, {number: pkcs11.CKA_PUBLIC_KEY_INFO}} {
				b = f.appendTo(b)
			}
			return len(token.answer(t.Context(), b).results) > 0
		}
		if !gets(diskLocker) {
			t.Errorf("a key that unlocks is withheld: %s", slot.refusals.String())
		}

		slot.setFault(func(_ context.Context, request string) error {
			if slices.Contains([]string{"derive", "decrypt"}, request) {
				return p11client.Errorf(p11client.RightDenied, "no right")
			}
			return nil
		})

		if gets(diskLocker) || !gets("ssh") || !strings.Contains(slot.refusals.String(), "could not unlock the disk: no right") {
			t.Errorf("without the right, the status has %q", slot.refusals.String())
		}
	}
}
