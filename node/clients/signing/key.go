package signing

import (
	"bytes"
	"crypto"
	"crypto/rsa"
	_ "crypto/sha1" // for RSA-PSS
	"errors"
	"maps"
	"math/big"
	"slices"
	"strings"
	"sync"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/pkcs11/p11client"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// A key is an object on this node's token. Its methods check requests before the module gets them.
type key struct {
	*hsm.Key
	once   sync.Once
	public *pubkey.Key    // set by checkUsable
	rsa    *rsa.PublicKey // the same, of an RSA key
}

func newKey(k *hsm.Key) *key { return &key{Key: k} }

// paddingHashes are the hashes allowed with RSA-PSS and RSA-OAEP.
var paddingHashes = map[string]crypto.Hash{"sha1": crypto.SHA1, "sha224": crypto.SHA224, "sha256": crypto.SHA256,
	"sha384": crypto.SHA384, "sha512": crypto.SHA512}

var paddingHashList = slices.Collect(maps.Values(paddingHashes))

const (
	minRSABits   = 1024 // that crypto/rsa verifies
	pkcs1Padding = 11   // bytes, at least

	// maxDigestInfo is the size of a DigestInfo for SHA-512. A client that can have much longer data signed can compute any private RSA
	// operation from a few signatures, and so decrypt.
	maxDigestInfo = 83
)

// maxChosenData returns how many bytes a client may have signed without the right to decrypt. In a small key, a DigestInfo can fill half
// of the block, which is too much.
func (k *key) maxChosenData() int { return min(maxDigestInfo, k.rsa.Size()*2/5) }

func unusable(format string, args ...any) *Error { return fail(403, "key_unusable", format, args...) }

// checkUsable refuses a key that cannot sign, or cannot decrypt.
func (k *key) checkUsable(use hsm.Usage) error {
	const instead = "use another key, or a program that uses the token directly"
	switch {
	case k.Class == hsm.SecretKey:
		return invalid("the key %s is a secret key, which only the PKCS#11 module can use, with AES or HMAC", k.Name())
	case k.AlwaysAuth:
		return unusable("the key %s asks for its authentication code before each use: %s", k.Name(), instead)
	case use == hsm.UseSign && k.Usage&use == 0:
		return unusable("the key %s is not for signatures, because its attribute CKA_SIGN is not set: use another key", k.Name())
	case k.Usage&use == 0:
		return unusable("the key %s is not for decryption, because its attribute CKA_DECRYPT is not set: use another key", k.Name())
	case k.Unverified.Code != 0 && len(k.Public) > 0: // it may be certain on another node
		return &hsm.Error{Code: hsm.NoKey, Object: "key " + k.Name(), Detail: k.Unverified.String()}
	}

	k.once.Do(func() {
		if k.public, _ = pubkey.Parse(k.Public); k.public != nil && k.public.Type == pubkey.RSA && !k.public.LargeExponent() {
			n, e := k.public.Numbers()
			k.rsa = &rsa.PublicKey{N: new(big.Int).SetBytes(n), E: int(new(big.Int).SetBytes(e).Int64())}
		}
	})

	switch {
	case k.public == nil:
		return unusable("the key %s (%s) has no public key that Keyferry can read, so it cannot check the results: %s", k.Name(), k.Kind(), instead)
	case k.public.LargeExponent():
		return unusable("Keyferry does not use RSA keys whose public exponent has more than 31 bits: %s", instead)
	case k.rsa != nil && k.public.Bits < minRSABits:
		return unusable("Keyferry does not use RSA keys of fewer than %d bits: %s", minRSABits, instead)
	}

	return nil
}

// hasScheme reports whether keys of this type sign in some way.
func (k *key) hasScheme(s p11client.Scheme) bool {
	switch s {
	case p11client.RSAPKCS1, p11client.RSAPSS:
		return k.public.Type == pubkey.RSA
	case p11client.ECDSA:
		return k.public.Type == pubkey.EC
	case p11client.EdDSA:
		return k.public.Type == pubkey.Ed25519
	}
	return s == p11client.MLDSA && pubkey.IsMLDSA(k.public.Type)
}

func (k *key) checkMechanism(s p11client.Scheme) error {
	if !k.Allows(hsm.Mechanism(s)) { // schemes and mechanisms have the same names
		return unusable("the key %s may not be used with %s, which is not among its CKA_ALLOWED_MECHANISMS: use another mechanism or key", k.Name(), s)
	}
	return nil
}

// checkSign refuses a request for a signature that does not fit the key.
func (k *key) checkSign(r p11client.Sign) error {
	if err := k.checkUsable(hsm.UseSign); err != nil {
		return err
	}

	if !k.hasScheme(r.Scheme) {
		if may := k.mechanisms(); len(may) > 0 {
			return invalid("this key does not sign with %.20s: use %s", r.Scheme, strings.Join(may, " or "))
		}
		return invalid("keys of this type cannot be used here")
	}

	switch pss := r.Scheme == p11client.RSAPSS; {
	case len(r.Data) == 0 || len(r.Data) > p11client.MaxMessage:
		return invalid("the data has %d bytes: it must have 1 to %d", len(r.Data), p11client.MaxMessage)
	case !pss && (r.Hash != 0 || r.Salt != 0):
		return invalid("only RSA-PSS takes a hash and a salt")
	case r.Scheme == p11client.RSAPKCS1 && len(r.Data) > k.rsa.Size()-pkcs1Padding:
		return invalid("the data has %d bytes, and this key signs at most %d", len(r.Data), k.rsa.Size()-pkcs1Padding)
	case !pss:
	case !slices.Contains(paddingHashList, r.Hash):
		return invalid("RSA-PSS takes SHA-1, SHA-224, SHA-256, SHA-384 or SHA-512")
	case len(r.Data) != r.Hash.Size():
		return invalid("the digest has %d bytes, and a %s digest has %d", len(r.Data), r.Hash, r.Hash.Size())
	case r.Salt < 0 || r.Salt > k.maxSalt(r.Hash):
		return invalid("the salt has %d bytes: with this key and %s it can have 0 to %d", r.Salt, r.Hash, k.maxSalt(r.Hash))
	}

	if !k.fitsAlgorithm(r) { // the module would refuse with an error that looks like a failure
		return invalid("this key signs only with %s, which was chosen when it was created", k.Algorithm.Of(k.Type))
	}
	if k.method(r).Hashes != 0 {
		return nil
	}
	return k.checkMechanism(r.Scheme)
}

// method returns how the HSM signs. Normally the HSM gets the digest. If the key allows only the mechanism that also hashes, and the request
// includes the message, Hashes is set and the HSM gets the message.
func (k *key) method(r p11client.Sign) hsm.Method {
	m := hsm.Method{Mechanism: hsm.Mechanism(r.Scheme), Hash: r.Hash, Salt: r.Salt, Hashes: r.MessageHash}
	if k.Allows(m.Mechanism) || m.Number() == 0 || !k.AllowsNumber(m.Number()) || len(r.Message) == 0 || len(r.Message) > p11client.MaxMessage {
		m.Hashes = 0
	}
	return m
}

// maxSalt returns the longest salt that RFC 8017, section 9.1.1, allows.
func (k *key) maxSalt(hash crypto.Hash) int { return (k.public.Bits+6)/8 - hash.Size() - 2 }

// fitsAlgorithm reports whether a request fits the only algorithm of a key, if it is limited to one.
func (k *key) fitsAlgorithm(r p11client.Sign) bool {
	only := k.Algorithm
	switch {
	case !only.Fixed:
		return true
	case only.PSS != (r.Scheme == p11client.RSAPSS):
		return false
	case only.Hash == 0:
		return true
	case only.PSS:
		return r.Hash == only.Hash && r.Salt == only.Hash.Size()
	case r.Scheme == p11client.RSAPKCS1:
		digest := r.Data[max(0, len(r.Data)-only.Hash.Size()):]
		return len(digest) == only.Hash.Size() && bytes.Equal(r.Data, hsm.DigestInfo(only.Hash, digest))
	}

	return len(r.Data) == only.Hash.Size()
}

// input returns the data for the HSM. It truncates an ECDSA digest to the key size: the rest is ignored, and some HSMs refuse it.
func (k *key) input(r p11client.Sign) []byte {
	if r.Scheme == p11client.ECDSA {
		return r.Data[:min(len(r.Data), k.curveSize())]
	}
	return r.Data
}

// curveSize is the size of a coordinate in bytes, and with all known curves also that of their order.
func (k *key) curveSize() int { return len(k.public.Point()) / 2 }

var errBadSignature = errors.New("the HSM returned a signature that is not valid")

// verified returns a signature only if it is valid. A program must never get one from another key, which may have replaced a key
// that was just deleted, nor a faulty one, which can reveal an RSA key.
func (k *key) verified(r p11client.Sign, signature []byte) ([]byte, error) {
	var valid bool
	switch r.Scheme {
	case p11client.RSAPKCS1:
		valid = rsa.VerifyPKCS1v15(k.rsa, 0, r.Data, signature) == nil
	case p11client.RSAPSS: // for a length of 0, crypto/rsa accepts any salt
		valid = rsa.VerifyPSS(k.rsa, r.Hash, r.Data, signature, &rsa.PSSOptions{SaltLength: r.Salt}) == nil
	case p11client.ECDSA:
		valid = k.public.VerifyDigest(k.input(r), signature)
		if size, half := k.curveSize(), len(signature)/2; valid && half != size { // PKCS#11 allows shorter numbers, and programs do not
			full := make([]byte, 2*size)
			new(big.Int).SetBytes(signature[:half]).FillBytes(full[:size])
			new(big.Int).SetBytes(signature[half:]).FillBytes(full[size:])
			signature = full
		}
	default:
		valid = k.public.Verify(r.Data, signature)
	}

	if !valid {
		return nil, errBadSignature
	}
	return signature, nil
}

// errCiphertext is the only answer to a ciphertext that does not decrypt: more would help to break the padding.
var errCiphertext = fail(400, "bad_ciphertext", "the ciphertext cannot be decrypted with this key and mechanism")

// checkDecrypt refuses a request for a decryption that does not fit the key.
func (k *key) checkDecrypt(r p11client.Decrypt) error {
	if k.Type != pubkey.RSA {
		return invalid("only RSA keys decrypt, and this key has the type %s", k.Kind())
	}
	if err := k.checkUsable(hsm.UseDecrypt); err != nil {
		return err
	}

	switch {
	case r.Scheme == p11client.RSAPKCS1:
		if r.Hash != 0 || r.MGFHash != 0 || len(r.Label) > 0 {
			return invalid("only RSA-OAEP takes hashes and a label")
		}
	case r.Scheme != p11client.RSAOAEP:
		return invalid("keys do not decrypt with %.20q: use %s or %s", r.Scheme, RSAOAEP, RSAPKCS1)
	case !slices.Contains(paddingHashList, r.Hash) || !slices.Contains(paddingHashList, r.MGFHash):
		return invalid("RSA-OAEP takes SHA-1, SHA-224, SHA-256, SHA-384 or SHA-512")
	case len(r.Label) > hsm.MaxOAEPLabel:
		return invalid("the label has %d bytes, and the limit is %d", len(r.Label), hsm.MaxOAEPLabel)
	}

	if err := k.checkMechanism(r.Scheme); err != nil {
		return err
	}
	if len(r.Data) != k.rsa.Size() || new(big.Int).SetBytes(r.Data).Cmp(k.rsa.N) >= 0 {
		return errCiphertext
	}
	return nil
}
