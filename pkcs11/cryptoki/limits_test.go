package cryptoki

import (
	"bytes"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"math/big"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/pki/pubkey"
)

// says requires a reason in the status.
func (p program) says(reason string) {
	p.Helper()
	if got := p.agent.slot.refusals.String(); !strings.Contains(got, reason) {
		p.Errorf("the status lacks %q:\n%s", reason, got)
	}
}

func testSavedState(p program) {
	p.want(pkcs11.CKR_OPERATION_NOT_INITIALIZED, second(p.GetOperationState(p.session)))

	// As Java clones a digest.
	clone := p.open(0)
	p.ok(p.DigestInit(p.session, mech(pkcs11.CKM_SHA384)))
	p.ok(p.DigestUpdate(p.session, message[:5]))
	state, err := p.GetOperationState(p.session)
	p.ok(err)
	p.ok(p.DigestInit(clone, mech(pkcs11.CKM_SHA256)))
	p.want(pkcs11.CKR_KEY_NOT_NEEDED, p.SetOperationState(clone, state, 0, 7))
	p.ok(p.SetOperationState(clone, state, 0, 0))
	p.want(pkcs11.CKR_SAVED_STATE_INVALID, p.SetOperationState(clone, state[:len(state)-1], 0, 0))
	p.ok(p.DigestUpdate(p.session, message[5:]))

	for s, data := range map[pkcs11.SessionHandle][]byte{p.session: message, clone: message[:5]} {
		if sum, err := p.DigestFinal(s); err != nil || !bytes.Equal(sum, digest(crypto.SHA384, data)) {
			p.Errorf("the digest of %d bytes is %x, %v", len(data), sum, err)
		}
	}

	k := p.generate(pkcs11.CKM_RSA_PKCS_KEY_PAIR_GEN, rsa2048, onToken)
	p.ok(p.SignInit(clone, mech(pkcs11.CKM_SHA256_RSA_PKCS), k.private))
	p.ok(p.SignUpdate(clone, message))
	state, err = p.GetOperationState(clone)
	p.ok(err)
	p.want(pkcs11.CKR_KEY_NOT_NEEDED, p.SetOperationState(p.session, state, k.private, k.private)) // as pkcs11-provider does
	if got := p.agent.slot.refusals.String(); strings.Contains(got, "CKR_KEY_NOT_NEEDED") {
		p.Errorf("the status has a failure:\n%s", got)
	}
	p.ok(p.SetOperationState(p.session, state, 0, 0))
	signature, err := p.SignFinal(p.session)
	p.ok(err)
	p.ok(rsa.VerifyPKCS1v15(k.key.(*rsa.PublicKey), crypto.SHA256, digest(crypto.SHA256, message), signature))

	p.ok(p.EncryptInit(p.session, mech(pkcs11.CKM_RSA_PKCS), k.public))
	p.want(pkcs11.CKR_STATE_UNSAVEABLE, second(p.GetOperationState(p.session)))
	p.ok(second(p.Encrypt(p.session, message)))
	p.ok(p.Logout(p.session))
	p.ok(p.SetOperationState(p.session, state, 0, 0))
	p.want(pkcs11.CKR_USER_NOT_LOGGED_IN, second(p.SignFinal(p.session)))
}

func testLargeCalls(p program) {
	image := make([]byte, maxMessage+1<<20+1)
	rand.Read(image)
	sum := digest(crypto.SHA256, image)
	k := p.generate(pkcs11.CKM_RSA_PKCS_KEY_PAIR_GEN, rsa2048, onToken)
	m := mech(pkcs11.CKM_SHA256_RSA_PKCS)
	p.ok(p.SignInit(p.session, m, k.private))
	signature, err := p.Sign(p.session, image)
	p.ok(err)
	p.ok(rsa.VerifyPKCS1v15(k.key.(*rsa.PublicKey), crypto.SHA256, sum, signature))
	p.ok(p.VerifyInit(p.session, m, k.public))
	p.ok(p.Verify(p.session, image, signature))
	p.ok(p.DigestInit(p.session, mech(pkcs11.CKM_SHA256)))
	p.ok(p.DigestUpdate(p.session, image))
	if got, err := p.DigestFinal(p.session); err != nil || !bytes.Equal(got, sum) {
		p.Errorf("the digest is %x, %v", got, err)
	}

	ed := p.generate(ckmEdwardsGen, attr(pkcs11.CKA_EC_PARAMS, edwardsParams[pubkey.Ed25519]), onToken)
	p.ok(p.SignInit(p.session, mech(ckmEdDSA), ed.private))
	p.want(pkcs11.CKR_DATA_LEN_RANGE, second(p.Sign(p.session, image)))
	p.says("this mechanism takes at most")
	p.ok(p.EncryptInit(p.session, mech(pkcs11.CKM_RSA_PKCS), k.public))
	p.want(pkcs11.CKR_DATA_LEN_RANGE, second(p.Encrypt(p.session, image)))
	p.says("C_Encrypt: the call has more than 64 MiB")

	var many attributes
	for range 2 * maxAttributes {
		many = append(many, attr(pkcs11.CKA_TOKEN, nil))
	}
	values, err := p.GetAttributeValue(p.session, k.public, append(many, attr(pkcs11.CKA_PRIVATE, nil)))
	p.ok(err)
	if !bytes.Equal(values[len(many)-1].Value, ckTrue) || !bytes.Equal(values[len(many)].Value, ckFalse) {
		p.Errorf("the last values are %x and %x", values[len(many)-1].Value, values[len(many)].Value)
	}
	p.want(pkcs11.CKR_ATTRIBUTE_TYPE_INVALID, second(p.GetAttributeValue(p.session, k.public, slices.Insert(many, 0, attr(pkcs11.CKA_SIGN, nil)))))
	p.want(pkcs11.CKR_ARGUMENTS_BAD, p.FindObjectsInit(p.session, slices.Repeat(attributes{onToken}, maxAttributes+1)))
	p.says("more than 128 attributes")
}

func TestSaltLength(t *testing.T) {
	for _, bits := range []int{1024, 1025} { // with 1,025 bits, the encoding is a byte shorter than the signature
		key, err := rsa.GenerateKey(rand.Reader, bits)
		if err != nil {
			t.Fatal(err)
		}

		sum := digest(crypto.SHA256, message)
		signatures := map[int][]byte{0: signWithoutSalt(key, sum)}
		for _, salt := range []int{1, 32} {
			if signatures[salt], err = rsa.SignPSS(rand.Reader, key, crypto.SHA256, sum, &rsa.PSSOptions{SaltLength: salt}); err != nil {
				t.Fatal(err)
			}
		}

		for has, signature := range signatures {
			for stated := range signatures {
				op := operation{Mechanism: pkcs11.CKM_RSA_PKCS_PSS, Public: pairOf(key, "", nil, 0)[1].Value, Hash: crypto.SHA256, Salt: stated, Input: sum}
				if err := op.verify(signature); (err == nil) != (has == stated) {
					t.Errorf("%d bits, a salt of %d bytes, verified with %d: %#v", bits, has, stated, err)
				}
			}
		}
	}
}

// signWithoutSalt follows RFC 8017, section 9.1.1, because crypto/rsa cannot.
func signWithoutSalt(key *rsa.PrivateKey, sum []byte) []byte {
	bits := key.N.BitLen() - 1
	size := (bits + 7) / 8
	h := digest(crypto.SHA256, append(make([]byte, 8), sum...))
	var masked []byte
	for i := byte(0); len(masked) < size; i++ {
		masked = append(masked, digest(crypto.SHA256, slices.Concat(h, []byte{0, 0, 0, i}))...)
	}
	masked = masked[:size-len(h)-1]
	masked[len(masked)-1] ^= 1
	masked[0] &= 0xff >> (8*size - bits)
	encoded := new(big.Int).SetBytes(slices.Concat(masked, h, []byte{0xbc}))
	return encoded.Exp(encoded, key.D, key.N).FillBytes(make([]byte, key.Size()))
}
