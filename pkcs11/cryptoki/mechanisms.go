// This file has the table of the mechanisms that the agent knows, and reads their parameters.

package cryptoki

import (
	"crypto"
	_ "crypto/sha1" // for crypto.Hash, as the next two
	_ "crypto/sha256"
	_ "crypto/sha512"
	"slices"

	"github.com/miekg/pkcs11"

	"github.com/keyferry/keyferry/pkcs11/p11client"
)

// An algorithm describes a mechanism.
type algorithm struct {
	flags   uint64
	keyType uint64
	scheme  p11client.Scheme
	hash    crypto.Hash // applied to the input by the agent, except for HMAC
}

// secret reports whether the mechanism is for secret keys.
func (a algorithm) secret() bool { return secretRights[a.keyType] != "" }

// A hashFamily is a hash function with the mechanisms that use it.
type hashFamily struct {
	hash                           crypto.Hash
	digest, mgf, pkcs1, pss, ecdsa uint64
	oid                            []int
}

var hashFamilies = []hashFamily{
	{crypto.SHA1, pkcs11.CKM_SHA_1, pkcs11.CKG_MGF1_SHA1, pkcs11.CKM_SHA1_RSA_PKCS, pkcs11.CKM_SHA1_RSA_PKCS_PSS, pkcs11.CKM_ECDSA_SHA1,
		[]int{1, 3, 14, 3, 2, 26}},
	{crypto.SHA224, pkcs11.CKM_SHA224, pkcs11.CKG_MGF1_SHA224, pkcs11.CKM_SHA224_RSA_PKCS, pkcs11.CKM_SHA224_RSA_PKCS_PSS, pkcs11.CKM_ECDSA_SHA224, nistHash(4)},
	{crypto.SHA256, pkcs11.CKM_SHA256, pkcs11.CKG_MGF1_SHA256, pkcs11.CKM_SHA256_RSA_PKCS, pkcs11.CKM_SHA256_RSA_PKCS_PSS, pkcs11.CKM_ECDSA_SHA256, nistHash(1)},
	{crypto.SHA384, pkcs11.CKM_SHA384, pkcs11.CKG_MGF1_SHA384, pkcs11.CKM_SHA384_RSA_PKCS, pkcs11.CKM_SHA384_RSA_PKCS_PSS, pkcs11.CKM_ECDSA_SHA384, nistHash(2)},
	{crypto.SHA512, pkcs11.CKM_SHA512, pkcs11.CKG_MGF1_SHA512, pkcs11.CKM_SHA512_RSA_PKCS, pkcs11.CKM_SHA512_RSA_PKCS_PSS, pkcs11.CKM_ECDSA_SHA512, nistHash(3)},
}

func nistHash(n int) []int { return []int{2, 16, 840, 1, 101, 3, 4, 2, n} }

// findHashFamily returns the zero value if none matches.
func findHashFamily(match func(hashFamily) bool) hashFamily {
	if i := slices.IndexFunc(hashFamilies, match); i >= 0 {
		return hashFamilies[i]
	}
	return hashFamily{}
}

// algorithms holds all mechanisms that the agent knows. The token lists those that are offered.
var algorithms = func() map[uint64]algorithm {
	const (
		signs    = pkcs11.CKF_HW | pkcs11.CKF_SIGN | pkcs11.CKF_VERIFY
		decrypts = pkcs11.CKF_HW | pkcs11.CKF_DECRYPT | pkcs11.CKF_ENCRYPT
		creates  = pkcs11.CKF_HW | pkcs11.CKF_GENERATE_KEY_PAIR
		curves   = pkcs11.CKF_EC_F_P | pkcs11.CKF_EC_NAMEDCURVE | pkcs11.CKF_EC_UNCOMPRESS
	)
	all := map[uint64]algorithm{
		pkcs11.CKM_RSA_PKCS_KEY_PAIR_GEN: {creates, pkcs11.CKK_RSA, "", 0},
		pkcs11.CKM_RSA_PKCS:              {signs | decrypts, pkcs11.CKK_RSA, p11client.RSAPKCS1, 0},
		pkcs11.CKM_RSA_PKCS_PSS:          {signs, pkcs11.CKK_RSA, p11client.RSAPSS, 0},
		pkcs11.CKM_RSA_PKCS_OAEP:         {decrypts, pkcs11.CKK_RSA, p11client.RSAOAEP, 0},
		pkcs11.CKM_EC_KEY_PAIR_GEN:       {creates | curves, pkcs11.CKK_EC, "", 0},
		pkcs11.CKM_ECDSA:                 {signs | curves, pkcs11.CKK_EC, p11client.ECDSA, 0},
		ckmEdwardsGen:                    {creates, ckkEdwards, "", 0},
		ckmEdDSA:                         {signs, ckkEdwards, p11client.EdDSA, 0},
		ckmMLDSAGen:                      {creates, ckkMLDSA, "", 0},
		ckmMLDSA:                         {signs, ckkMLDSA, p11client.MLDSA, 0},

		pkcs11.CKM_AES_KEY_GEN:            {pkcs11.CKF_HW | pkcs11.CKF_GENERATE, pkcs11.CKK_AES, "", 0},
		pkcs11.CKM_AES_GCM:                {decrypts, pkcs11.CKK_AES, p11client.AESGCM, 0},
		pkcs11.CKM_AES_CBC:                {decrypts, pkcs11.CKK_AES, p11client.AESCBC, 0},
		pkcs11.CKM_AES_CBC_PAD:            {decrypts, pkcs11.CKK_AES, p11client.AESCBC, 0},
		pkcs11.CKM_GENERIC_SECRET_KEY_GEN: {pkcs11.CKF_HW | pkcs11.CKF_GENERATE, pkcs11.CKK_GENERIC_SECRET, "", 0},
		pkcs11.CKM_SHA224_HMAC:            {signs, pkcs11.CKK_GENERIC_SECRET, p11client.HMAC, crypto.SHA224},
		pkcs11.CKM_SHA256_HMAC:            {signs, pkcs11.CKK_GENERIC_SECRET, p11client.HMAC, crypto.SHA256},
		pkcs11.CKM_SHA384_HMAC:            {signs, pkcs11.CKK_GENERIC_SECRET, p11client.HMAC, crypto.SHA384},
		pkcs11.CKM_SHA512_HMAC:            {signs, pkcs11.CKK_GENERIC_SECRET, p11client.HMAC, crypto.SHA512},
	}

	for number, scheme := range p11client.DataKeySchemes {
		all[number] = algorithm{pkcs11.CKF_HW | pkcs11.CKF_WRAP | pkcs11.CKF_UNWRAP, pkcs11.CKK_AES, scheme, 0}
		if scheme == p11client.ECDH {
			all[number] = algorithm{pkcs11.CKF_HW | pkcs11.CKF_DERIVE | curves, pkcs11.CKK_EC, scheme, 0}
		}
	}

	for _, h := range hashFamilies {
		all[h.digest] = algorithm{pkcs11.CKF_DIGEST, unavailable, "", h.hash}
		all[h.pkcs1] = algorithm{signs, pkcs11.CKK_RSA, p11client.RSAPKCS1, h.hash}
		all[h.pss] = algorithm{signs, pkcs11.CKK_RSA, p11client.RSAPSS, h.hash}
		all[h.ecdsa] = algorithm{signs | curves, pkcs11.CKK_EC, p11client.ECDSA, h.hash}
	}
	return all
}()

// algorithm returns the mechanism's description, or an error if it has none of the flags.
func (m mechanism) algorithm(flags uint64) (algorithm, error) {
	a := algorithms[m.typ]
	if a.flags&flags == 0 {
		return a, refusal(pkcs11.CKR_MECHANISM_INVALID, "Keyferry does not offer mechanism %#x for this function", m.typ)
	}
	return a, nil
}

// words returns the parameter as n CK_ULONG or pointers, and nil if it has another size.
func (m mechanism) words(n int) (words []uint64) {
	if len(m.parameter) == n*word {
		for w := range slices.Chunk(m.parameter, word) {
			words = append(words, native.Uint64(w))
		}
	}
	return words
}

// hashes returns the hash functions that a parameter of PSS or OAEP starts with.
func hashes(words []uint64) (hash, mgf crypto.Hash, err error) {
	if words == nil {
		return 0, 0, refusal(pkcs11.CKR_MECHANISM_PARAM_INVALID, "the parameter of the mechanism is missing, or has the wrong size")
	}
	hash = findHashFamily(func(h hashFamily) bool { return h.digest == words[0] }).hash
	mgf = findHashFamily(func(h hashFamily) bool { return h.mgf == words[1] }).hash
	if hash == 0 || mgf == 0 {
		err = refusal(pkcs11.CKR_MECHANISM_PARAM_INVALID, "hash %#x with mask function %#x is not offered: use SHA-1 or SHA-2", words[0], words[1])
	}
	return hash, mgf, err
}

// readParameter sets the fields that depend on the mechanism's parameter. op.Size must already be set.
func (op *operation) readParameter(m mechanism, a algorithm) (err error) {
	invalid := func(reason string) error { return &failure{pkcs11.CKR_MECHANISM_PARAM_INVALID, reason} }
	switch a.scheme {
	case p11client.RSAPSS: // CK_RSA_PKCS_PSS_PARAMS
		p := m.words(3)
		if op.Hash, op.MGF, err = hashes(p); err != nil {
			return err
		}
		if op.MGF != op.Hash || (a.hash != 0 && a.hash != op.Hash) {
			return invalid("PSS needs the same hash function for the message and the mask")
		}
		if p[2] > uint64(max(0, op.Size-op.Hash.Size()-2)) {
			return invalid("the salt is too long for the key")
		}
		op.Salt = int(p[2])
	case p11client.RSAOAEP: // CK_RSA_PKCS_OAEP_PARAMS
		if op.Hash, op.MGF, err = hashes(m.words(5)); err != nil {
			return err
		}
		op.Label = m.pointee
		if len(m.pointee) > p11client.MaxAAD {
			return invalid("the label of OAEP is too long")
		}
	case p11client.AESGCM, p11client.AESCBC:
		return op.readIV(m)
	case p11client.EdDSA: // CK_EDDSA_PARAMS
		if p := m.words(3); len(m.parameter) > 0 && (p == nil || m.parameter[0] != 0 || p[1] != 0) {
			return invalid("only pure Ed25519 without a context is offered")
		}
	case p11client.MLDSA: // CK_SIGN_ADDITIONAL_CONTEXT, with CKH_HEDGE_PREFERRED
		if p := m.words(3); len(m.parameter) > 0 && (p == nil || p[0] != 0 || p[2] != 0) {
			return invalid("ML-DSA is offered only without a context, and the HSM decides whether it is deterministic")
		}
	}

	return nil
}
