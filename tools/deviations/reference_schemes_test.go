package deviations

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/asn1"
	"encoding/binary"
	"encoding/hex"
	"math/big"
	"os/exec"
	"runtime"
	"slices"
	"unsafe"

	"github.com/miekg/pkcs11"
)

// A scheme is how the reference path passes the package key.
type scheme struct {
	// open gives the package key to the token, and returns the call that unwraps a blob.
	open func(r *reference, packageKey, blob []byte) func(template) (handle, error)
	// wrap wraps a key, and returns the package key as the receiver has opened it.
	wrap func(r *reference, key handle, receiver *rsa.PrivateKey) (packageKey, blob []byte)
}

// PKCS#11 3.0 has a new number for RFC 5649, and many modules mean that by the old one.
const keyWrapKWP = 0x210B

var referenceSchemes = []scheme{
	byECDH(pkcs11.CKM_AES_KEY_WRAP_PAD), byOAEP(pkcs11.CKM_AES_KEY_WRAP_PAD), inOneStep(), byECDH(keyWrapKWP), byOAEP(keyWrapKWP),
}

var (
	p256     = must(asn1.Marshal(asn1.ObjectIdentifier{1, 2, 840, 10045, 3, 1, 7}))
	p521     = must(asn1.Marshal(asn1.ObjectIdentifier{1, 3, 132, 0, 35}))
	exponent = []byte{1, 0, 1}
	rsaShape = list(pkcs11.CKA_MODULUS_BITS, 2048, pkcs11.CKA_PUBLIC_EXPONENT, exponent)
)

func integer(b []byte) *big.Int { return new(big.Int).SetBytes(b) }

func byECDH(kwp uint) scheme {
	return scheme{
		open: func(r *reference, packageKey, blob []byte) func(template) (handle, error) {
			kek, known := r.agree(true, pkcs11.CKA_UNWRAP)
			key := must(r.unwrap(mech(kwp, nil), kek, wrapByOpenSSL(known, packageKey), aesKey(pkcs11.CKA_UNWRAP, true)))
			return func(t template) (handle, error) { return r.unwrap(mech(kwp, nil), key, blob, t) }
		},
		wrap: func(r *reference, key handle, _ *rsa.PrivateKey) (packageKey, blob []byte) {
			kek, known := r.agree(false, pkcs11.CKA_WRAP)
			own := r.newPackageKey()
			return unwrapByOpenSSL(known, r.wrap(kwp, nil, kek, own)), r.wrap(kwp, nil, own, key)
		},
	}
}

func byOAEP(kwp uint) scheme {
	oaep := pkcs11.NewOAEPParams(pkcs11.CKM_SHA256, pkcs11.CKG_MGF1_SHA256, pkcs11.CKZ_DATA_SPECIFIED, nil)
	return scheme{
		open: func(r *reference, packageKey, blob []byte) func(template) (handle, error) {
			transport, head := r.encryptForToken(packageKey)
			key := must(r.unwrap(mech(pkcs11.CKM_RSA_PKCS_OAEP, oaep), transport, head, aesKey(pkcs11.CKA_UNWRAP, true)))
			return func(t template) (handle, error) { return r.unwrap(mech(kwp, nil), key, blob, t) }
		},
		wrap: func(r *reference, key handle, receiver *rsa.PrivateKey) (packageKey, blob []byte) {
			own := r.newPackageKey()
			head := r.wrap(pkcs11.CKM_RSA_PKCS_OAEP, oaep, r.storeReceiver(receiver), own)
			return must(rsa.DecryptOAEP(sha256.New(), nil, receiver, head, nil)), r.wrap(kwp, nil, own, key)
		},
	}
}

func inOneStep() scheme {
	parameter := func() []byte { // CK_RSA_AES_KEY_WRAP_PARAMS
		return words(256, address(words(pkcs11.CKM_SHA256, pkcs11.CKG_MGF1_SHA256, pkcs11.CKZ_DATA_SPECIFIED, 0, 0)))
	}

	return scheme{
		open: func(r *reference, packageKey, blob []byte) func(template) (handle, error) {
			transport, head := r.encryptForToken(packageKey)
			return func(t template) (handle, error) {
				return r.unwrap(mech(pkcs11.CKM_RSA_AES_KEY_WRAP, parameter()), transport, slices.Concat(head, blob), t)
			}
		},
		wrap: func(r *reference, key handle, receiver *rsa.PrivateKey) (packageKey, blob []byte) {
			whole := r.wrap(pkcs11.CKM_RSA_AES_KEY_WRAP, parameter(), r.storeReceiver(receiver), key)
			return must(rsa.DecryptOAEP(sha256.New(), nil, receiver, whole[:receiver.Size()], nil)), whole[receiver.Size():]
		},
	}
}

// agree derives a key for one usage in the token and in software. A receiver's key pair is on the token, because it must last.
func (r *reference) agree(token bool, usage int) (inToken handle, inSoftware []byte) {
	where := list(pkcs11.CKA_TOKEN, token)
	public, private := r.generatePair(pkcs11.CKM_EC_KEY_PAIR_GEN, append(list(pkcs11.CKA_EC_PARAMS, p521), where...),
		append(list(pkcs11.CKA_DERIVE, true), where...))
	other := must(ecdh.P521().GenerateKey(rand.Reader))
	context := make([]byte, 32)

	derive := func(m []*pkcs11.Mechanism, base handle, usage int) handle {
		t := aesKey(usage, true, pkcs11.CKA_VALUE_LEN, 32)
		return must(r.create(t, func(t template) (handle, error) { return r.DeriveKey(r.s, m, base, t) }))
	}
	agreement := pkcs11.NewECDH1DeriveParams(pkcs11.CKD_NULL, nil, other.PublicKey().Bytes())
	shared := derive(mech(pkcs11.CKM_ECDH1_DERIVE, agreement), private, pkcs11.CKA_DERIVE)
	inToken = derive(mech(pkcs11.CKM_AES_CBC_ENCRYPT_DATA, words(0, 0, address(context), 32)), shared, usage)

	point := r.read(public, pkcs11.CKA_EC_POINT)
	secret := must(other.ECDH(must(ecdh.P521().NewPublicKey(point[len(point)-133:]))))
	inSoftware = make([]byte, 32)
	cipher.NewCBCEncrypter(must(aes.NewCipher(secret[len(secret)-32:])), make([]byte, aes.BlockSize)).CryptBlocks(inSoftware, context)
	return inToken, inSoftware
}

// encryptForToken creates an RSA key on the token, and encrypts a package key for it.
func (r *reference) encryptForToken(packageKey []byte) (transport handle, head []byte) {
	onToken := list(pkcs11.CKA_TOKEN, true)
	public, transport := r.generatePair(pkcs11.CKM_RSA_PKCS_KEY_PAIR_GEN, slices.Concat(rsaShape, onToken), append(list(pkcs11.CKA_UNWRAP, true), onToken...))
	to := &rsa.PublicKey{N: integer(r.read(public, pkcs11.CKA_MODULUS)), E: 65537}
	return transport, must(rsa.EncryptOAEP(sha256.New(), rand.Reader, to, packageKey, nil))
}

func (r *reference) storeReceiver(receiver *rsa.PrivateKey) handle {
	return r.store(append(numbers(receiver.Public()), list(pkcs11.CKA_CLASS, pkcs11.CKO_PUBLIC_KEY, pkcs11.CKA_WRAP, true)...))
}

func (r *reference) newPackageKey() handle {
	t := aesKey(pkcs11.CKA_WRAP, true, pkcs11.CKA_EXTRACTABLE, true, pkcs11.CKA_VALUE_LEN, 32)
	return must(r.create(t, func(t template) (handle, error) { return r.GenerateKey(r.s, mech(pkcs11.CKM_AES_KEY_GEN, nil), t) }))
}

func (r *reference) wrap(number uint, parameter any, kek, key handle) []byte {
	return must(r.WrapKey(r.s, mech(number, parameter), kek, key))
}

// words returns a C struct whose members are numbers and pointers.
func words(members ...uint64) (b []byte) {
	for _, m := range members {
		b = binary.NativeEndian.AppendUint64(b, m)
	}
	return b
}

// pinned holds what C has pointers to, until the process ends.
var pinned runtime.Pinner

func address(b []byte) uint64 {
	pinned.Pin(&b[0])
	return uint64(uintptr(unsafe.Pointer(&b[0])))
}

func wrapByOpenSSL(kek, plain []byte) []byte  { return rfc5649("-e", kek, plain) }
func unwrapByOpenSSL(kek, blob []byte) []byte { return rfc5649("-d", kek, blob) }

func rfc5649(direction string, kek, input []byte) []byte {
	// OpenSSL 3.5 wraps only input that has a name.
	cmd := exec.Command("openssl", "enc", direction, "-id-aes256-wrap-pad", "-iv", "A65959A6", "-K", hex.EncodeToString(kek), "-in", "/dev/stdin")
	cmd.Stdin = bytes.NewReader(input)
	return must(cmd.Output())
}
