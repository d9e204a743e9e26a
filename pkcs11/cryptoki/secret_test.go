package cryptoki

import (
	"bytes"
	"context"
	"crypto"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// secretValue is the value of all secret keys of a memorySlot.
var secretValue = bytes.Repeat([]byte{7}, 32)

func (s *memorySlot) Secret(ctx context.Context, p p11client.Proof, r p11client.Secret) ([]byte, error) {
	if err := s.ask(ctx, "secret", p); err != nil {
		return nil, err
	}
	if err := r.Check(); err != nil {
		return nil, err
	}
	return applySecret(r)
}

func applySecret(r p11client.Secret) ([]byte, error) {
	block, _ := aes.NewCipher(secretValue)
	out := make([]byte, len(r.Data))
	gcm, _ := cipher.NewGCMWithNonceSize(block, len(r.IV))
	switch {
	case r.Scheme == p11client.HMAC:
		mac := hmac.New(r.Hash.New, secretValue)
		mac.Write(r.Data)
		return mac.Sum(nil), nil
	case r.Scheme == p11client.AESCBC && r.Decrypt:
		cipher.NewCBCDecrypter(block, r.IV).CryptBlocks(out, r.Data)
	case r.Scheme == p11client.AESCBC:
		cipher.NewCBCEncrypter(block, r.IV).CryptBlocks(out, r.Data)
	case !r.Decrypt:
		return gcm.Seal(nil, r.IV, r.Data, r.AAD), nil
	default:
		plain, err := gcm.Open(nil, r.IV, r.Data, r.AAD)
		if err != nil {
			return nil, p11client.Errorf(p11client.BadCiphertext, "it cannot be decrypted")
		}
		return plain, nil
	}

	return out, nil
}

func (p program) secretKey(generator uint64, t ...*pkcs11.Attribute) pkcs11.ObjectHandle {
	p.Helper()
	key, err := p.GenerateKey(p.session, mech(generator), append(t, attr(pkcs11.CKA_VALUE_LEN, 32)))
	p.ok(err)
	return key
}

// inParts encrypts or decrypts data in random parts.
func (p program) inParts(random *rand.Rand, data []byte, update func(pkcs11.SessionHandle, []byte) ([]byte, error),
	final func(pkcs11.SessionHandle) ([]byte, error)) (all []byte) {
	p.Helper()
	for len(data) > 0 {
		n := min(len(data), 1+random.IntN(max(40, len(data))))
		out, err := update(p.session, data[:n])
		p.ok(err)
		all = append(all, out...)
		data = data[n:]
	}
	out, err := final(p.session)
	p.ok(err)
	return append(all, out...)
}

func testCiphers(p program) {
	key := p.secretKey(pkcs11.CKM_AES_KEY_GEN, onToken)
	random := rand.New(rand.NewPCG(4, 5))
	iv := []byte("sixteen bytes iv")
	gcm := pkcs11.NewGCMParams(iv[:12], []byte("context"), 128)
	defer gcm.Free()

	for _, size := range []int{1, 15, 16, 17, 48, 1000, p11client.MaxSecret, 3*p11client.MaxSecret + 16} {
		plain := make([]byte, size)
		for i := range plain {
			plain[i] = byte(random.Uint32())
		}

		padding := aes.BlockSize - size%aes.BlockSize
		for _, c := range []struct {
			m    *pkcs11.Mechanism
			r    p11client.Secret
			fits bool
		}{
			{pkcs11.NewMechanism(pkcs11.CKM_AES_GCM, gcm), p11client.Secret{Scheme: p11client.AESGCM, IV: iv[:12], AAD: []byte("context"), Data: plain},
				size <= p11client.MaxSecret},
			{pkcs11.NewMechanism(pkcs11.CKM_AES_CBC, iv), p11client.Secret{Scheme: p11client.AESCBC, IV: iv, Data: plain}, padding == aes.BlockSize},
			{pkcs11.NewMechanism(pkcs11.CKM_AES_CBC_PAD, iv),
				p11client.Secret{Scheme: p11client.AESCBC, IV: iv, Data: slices.Concat(plain, bytes.Repeat([]byte{byte(padding)}, padding))}, true},
		} {
			m := []*pkcs11.Mechanism{c.m}
			p.ok(p.EncryptInit(p.session, m, key))
			whole, err := p.Encrypt(p.session, plain)
			if !c.fits {
				p.want(pkcs11.CKR_DATA_LEN_RANGE, err)
				continue
			}

			p.ok(err)
			p.ok(p.EncryptInit(p.session, m, key))
			parts := p.inParts(random, plain, p.EncryptUpdate, p.EncryptFinal)
			if want, _ := applySecret(c.r); !bytes.Equal(whole, want) || !bytes.Equal(parts, want) {
				p.Fatalf("mechanism %#x encrypts %d bytes to %d, and in parts to %d, not to the expected %d", c.m.Mechanism, size, len(whole), len(parts), len(want))
			}

			p.ok(p.DecryptInit(p.session, m, key))
			back, err := p.Decrypt(p.session, whole)
			p.ok(err)
			p.ok(p.DecryptInit(p.session, m, key))
			if parts = p.inParts(random, whole, p.DecryptUpdate, p.DecryptFinal); !bytes.Equal(back, plain) || !bytes.Equal(parts, plain) {
				p.Fatalf("mechanism %#x decrypts %d bytes to %d, and in parts to %d", c.m.Mechanism, size, len(back), len(parts))
			}
		}
	}

	// An IV is used for one request, also after a failure.
	withGCM := []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_AES_GCM, gcm)}
	before := p.agent.slot.count("secret")
	p.ok(p.EncryptInit(p.session, withGCM, key))
	p.want(pkcs11.CKR_STATE_UNSAVEABLE, second(p.GetOperationState(p.session)))
	p.agent.slot.setFault(func(context.Context, string) error { return p11client.Errorf(p11client.Unavailable, "no node answers") })
	p.want(pkcs11.CKR_DEVICE_ERROR, second(p.Encrypt(p.session, message)))
	p.agent.slot.setFault(nil)
	p.want(pkcs11.CKR_OPERATION_NOT_INITIALIZED, second(p.Encrypt(p.session, message[1:])))
	if n := p.agent.slot.count("secret") - before; n != 1 {
		p.Errorf("%d requests", n)
	}

	for _, m := range [][]*pkcs11.Mechanism{withGCM, {pkcs11.NewMechanism(pkcs11.CKM_AES_CBC_PAD, iv)}} {
		p.ok(p.DecryptInit(p.session, m, key))
		p.want(pkcs11.CKR_ENCRYPTED_DATA_INVALID, second(p.Decrypt(p.session, make([]byte, 32))))
		p.ok(p.DecryptInit(p.session, m, key))
		p.want(pkcs11.CKR_ENCRYPTED_DATA_LEN_RANGE, second(p.Decrypt(p.session, make([]byte, 15))))
	}
	for _, parameter := range []*pkcs11.GCMParams{pkcs11.NewGCMParams(nil, nil, 128), pkcs11.NewGCMParams(iv, nil, 32)} {
		p.want(pkcs11.CKR_MECHANISM_PARAM_INVALID, p.EncryptInit(p.session, []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_AES_GCM, parameter)}, key))
		parameter.Free()
	}
	p.want(pkcs11.CKR_MECHANISM_PARAM_INVALID, p.EncryptInit(p.session, mech(pkcs11.CKM_AES_CBC), key))
	p.want(pkcs11.CKR_KEY_TYPE_INCONSISTENT, p.SignInit(p.session, mech(pkcs11.CKM_SHA256_HMAC), key))
	p.want(pkcs11.CKR_KEY_TYPE_INCONSISTENT, p.EncryptInit(p.session, mech(pkcs11.CKM_RSA_PKCS), key))
}

func testSecretKeys(p program) {
	key := p.secretKey(pkcs11.CKM_GENERIC_SECRET_KEY_GEN, onToken, attr(pkcs11.CKA_LABEL, "mac"))
	want, _ := applySecret(p11client.Secret{Scheme: p11client.HMAC, Hash: crypto.SHA256, Data: message})
	p.ok(p.SignInit(p.session, mech(pkcs11.CKM_SHA256_HMAC), key))
	p.ok(p.SignUpdate(p.session, message[:5]))
	p.ok(p.SignUpdate(p.session, message[5:]))
	if mac, err := p.SignFinal(p.session); err != nil || !bytes.Equal(mac, want) {
		p.Errorf("%x, %v", mac, err)
	}

	for rv, text := range map[uint][]byte{
		pkcs11.CKR_OK:                message,
		pkcs11.CKR_SIGNATURE_INVALID: message[1:],
		pkcs11.CKR_DATA_LEN_RANGE:    make([]byte, p11client.MaxSecret+1),
	} {
		p.ok(p.VerifyInit(p.session, mech(pkcs11.CKM_SHA256_HMAC), key))
		p.want(rv, p.Verify(p.session, text, want))
	}

	if found := p.find(attr(pkcs11.CKA_CLASS, pkcs11.CKO_SECRET_KEY), attr(pkcs11.CKA_KEY_TYPE, pkcs11.CKK_GENERIC_SECRET), attr(pkcs11.CKA_VALUE_LEN, 32),
		attr(pkcs11.CKA_VERIFY, true), attr(pkcs11.CKA_ENCRYPT, false), attr(pkcs11.CKA_WRAP, false)); len(found) != 1 || found[0] != key {
		p.Errorf("found %v", found)
	}
	p.want(pkcs11.CKR_ATTRIBUTE_SENSITIVE, second(p.GetAttributeValue(p.session, key, attributes{attr(pkcs11.CKA_VALUE, nil)})))

	p.agent.slot.put(p11client.Object{Class: p11client.SecretKey, Ref: "kek", Label: "kek", Value: []byte{}, Details: p11client.Details{Type: p11client.AES},
		Usage: p11client.UseEncrypt | p11client.UseUnwrap})
	cbc := []*pkcs11.Mechanism{pkcs11.NewMechanism(pkcs11.CKM_AES_CBC, make([]byte, 16))}
	p.want(pkcs11.CKR_KEY_FUNCTION_NOT_PERMITTED, p.EncryptInit(p.session, cbc, p.find(attr(pkcs11.CKA_LABEL, "kek"))[0]))
	p.want(pkcs11.CKR_KEY_FUNCTION_NOT_PERMITTED, p.DecryptInit(p.session, cbc, p.secretKey(pkcs11.CKM_AES_KEY_GEN, attr(pkcs11.CKA_DECRYPT, false))))

	p.ok(p.Logout(p.session))
	if found := p.find(attr(pkcs11.CKA_LABEL, "mac")); len(found) > 0 || !strings.Contains(p.agent.slot.refusals.String(), "has not logged in") {
		p.Errorf("without the PIN, the program finds %v, and the status has %q", found, p.agent.slot.refusals.String())
	}
}

func testTemplates(p program) {
	pair := func(public, private attributes) error {
		_, _, err := p.GenerateKeyPair(p.session, mech(pkcs11.CKM_EC_KEY_PAIR_GEN), append(public, p256), private)
		return err
	}

	for _, c := range []struct {
		a  *pkcs11.Attribute
		rv uint
	}{
		{attr(pkcs11.CKA_DESTROYABLE, false), pkcs11.CKR_ATTRIBUTE_VALUE_INVALID}, {attr(pkcs11.CKA_MODIFIABLE, false), pkcs11.CKR_ATTRIBUTE_VALUE_INVALID},
		{attr(pkcs11.CKA_ALWAYS_AUTHENTICATE, true), pkcs11.CKR_ATTRIBUTE_VALUE_INVALID},
		{attr(pkcs11.CKA_WRAP_WITH_TRUSTED, true), pkcs11.CKR_ATTRIBUTE_VALUE_INVALID},
		{attr(pkcs11.CKA_ALLOWED_MECHANISMS, pkcs11.CKM_ECDSA), pkcs11.CKR_ATTRIBUTE_VALUE_INVALID},
		{attr(pkcs11.CKA_END_DATE, "20300101"), pkcs11.CKR_ATTRIBUTE_VALUE_INVALID},
		{attr(pkcs11.CKA_SIGN, false), pkcs11.CKR_TEMPLATE_INCONSISTENT}, {attr(pkcs11.CKA_KEY_TYPE, pkcs11.CKK_RSA), pkcs11.CKR_TEMPLATE_INCONSISTENT},
		{attr(pkcs11.CKA_CLASS, pkcs11.CKO_DATA), pkcs11.CKR_TEMPLATE_INCONSISTENT}, {attr(pkcs11.CKA_VENDOR_DEFINED, true), pkcs11.CKR_ATTRIBUTE_TYPE_INVALID},
		{attr(pkcs11.CKA_DESTROYABLE, true), pkcs11.CKR_OK}, {attr(pkcs11.CKA_UNWRAP, true), pkcs11.CKR_OK}, {attr(pkcs11.CKA_SENSITIVE, false), pkcs11.CKR_OK},
		{attr(pkcs11.CKA_EXTRACTABLE, false), pkcs11.CKR_OK}, {attr(pkcs11.CKA_END_DATE, ""), pkcs11.CKR_OK},
	} {
		before := p.agent.slot.count("generate")
		p.want(c.rv, pair(nil, attributes{c.a}))
		p.want(c.rv, second(p.GenerateKey(p.session, mech(pkcs11.CKM_GENERIC_SECRET_KEY_GEN), attributes{c.a, attr(pkcs11.CKA_VALUE_LEN, 32)})))
		if created := p.agent.slot.count("generate") > before; created != (c.rv == pkcs11.CKR_OK) {
			p.Errorf("attribute %#x: created is %v", c.a.Type, created)
		}
	}

	p.want(pkcs11.CKR_TEMPLATE_INCONSISTENT, pair(attributes{attr(pkcs11.CKA_VERIFY, false)}, attributes{attr(pkcs11.CKA_SIGN, true)}))
	_, _, err := p.GenerateKeyPair(p.session, mech(pkcs11.CKM_RSA_PKCS_KEY_PAIR_GEN), attributes{rsa2048, attr(pkcs11.CKA_PUBLIC_EXPONENT, []byte{3})}, nil)
	p.want(pkcs11.CKR_ATTRIBUTE_VALUE_INVALID, err)
	p.want(pkcs11.CKR_ATTRIBUTE_VALUE_INVALID, second(p.CopyObject(p.session, p.ec().private, attributes{onToken, attr(pkcs11.CKA_MODIFIABLE, false)})))
	p.agent.slot.abilities.Store(&p11client.Abilities{Domain: true})
	p.ok(pair(nil, attributes{attr(pkcs11.CKA_WRAP_WITH_TRUSTED, true)}))
}

func testOffered(p program) {
	p.agent.slot.abilities.Store(&p11client.Abilities{Mechanisms: map[uint64]p11client.Sizes{pkcs11.CKM_RSA_PKCS_OAEP: {512, 3072},
		pkcs11.CKM_RSA_PKCS_KEY_PAIR_GEN: {512, 3072}, pkcs11.CKM_AES_CBC: {}, pkcs11.CKM_SHA256_HMAC: {}, pkcs11.CKM_DES3_CBC: {}}})
	list, err := p.GetMechanismList(0)
	p.ok(err)

	var got []uint
	for _, m := range list {
		if algorithms[uint64(m.Mechanism)].flags != pkcs11.CKF_DIGEST {
			got = append(got, m.Mechanism)
		}
	}

	// The client lacks the right for HMAC.
	if want := []uint{pkcs11.CKM_RSA_PKCS_KEY_PAIR_GEN, pkcs11.CKM_RSA_PKCS_OAEP, pkcs11.CKM_AES_CBC, pkcs11.CKM_AES_CBC_PAD}; !slices.Equal(got, want) {
		p.Errorf("the mechanisms are %#x, want %#x", got, want)
	}
	if info, err := p.GetMechanismInfo(0, mech(pkcs11.CKM_RSA_PKCS_KEY_PAIR_GEN)); err != nil || info.MinKeySize != 2048 || info.MaxKeySize != 3072 {
		p.Errorf("%+v, %v", info, err)
	}

	key := p.generate(pkcs11.CKM_RSA_PKCS_KEY_PAIR_GEN, rsa2048, onToken)
	oaep := func(hash, mgf uint) error {
		m := pkcs11.NewMechanism(pkcs11.CKM_RSA_PKCS_OAEP, pkcs11.NewOAEPParams(hash, mgf, pkcs11.CKZ_DATA_SPECIFIED, nil))
		return p.EncryptInit(p.session, []*pkcs11.Mechanism{m}, key.public)
	}
	p.want(pkcs11.CKR_MECHANISM_PARAM_INVALID, oaep(pkcs11.CKM_SHA256, pkcs11.CKG_MGF1_SHA256))
	p.ok(oaep(pkcs11.CKM_SHA_1, pkcs11.CKG_MGF1_SHA1))
}
