package inventory

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	cdx "github.com/CycloneDX/cyclonedx-go"
	"github.com/keyferry/keyferry/pki/certs"
	"github.com/keyferry/keyferry/pki/pubkey"
)

// An algorithm is a type of keys, such as "EC P-384", or a signature algorithm, such as "ECDSA with SHA-384". Its name is empty if it is
// not known.
type algorithm struct {
	name       string
	cannotSign bool // the usages of the key leave only decryption or key agreement
}

// A safety says whether something withstands a quantum computer. The values are ordered, so that min gives that of the weakest part.
type safety int

const (
	quantumUnsafe safety = iota
	quantumUnknown
	quantumSafe
)

func (s safety) String() string { return [...]string{"no", "unknown", "yes"}[s] }

// A family holds what the algorithms with one prefix have in common.
type family struct {
	prefixes  []string
	primitive cdx.CryptoPrimitive
	safety    safety
	maxBits   int // of a symmetric algorithm: a longer key is no stronger
}

// unsigned is what certs.AlgorithmName calls the algorithm of a placeholder (RFC 9925).
const unsigned = "none (unsigned)"

// families is searched in order.
var families = []family{
	{prefixes: []string{"RSA", "EC", "DSA", "Ed25519", "Ed448", "GOST", "SM2"}, primitive: cdx.CryptoPrimitiveSignature, safety: quantumUnsafe},
	{prefixes: []string{"X25519", "X448", "Diffie-Hellman", "X9.42"}, primitive: cdx.CryptoPrimitiveKeyAgree, safety: quantumUnsafe},
	{prefixes: []string{"ML-DSA", "HashML-DSA", "SLH-DSA", "HSS/LMS", "XMSS"}, primitive: cdx.CryptoPrimitiveSignature, safety: quantumSafe},
	{prefixes: []string{"ML-KEM"}, primitive: cdx.CryptoPrimitiveKEM, safety: quantumSafe},
	{prefixes: []string{"AES"}, primitive: cdx.CryptoPrimitiveBlockCipher, safety: quantumSafe, maxBits: 256},
	{prefixes: []string{"DES"}, primitive: cdx.CryptoPrimitiveBlockCipher, safety: quantumUnsafe},
	{prefixes: []string{"HMAC-MD5"}, primitive: cdx.CryptoPrimitiveMAC, safety: quantumUnsafe},
	{prefixes: []string{"HMAC-SHA1"}, primitive: cdx.CryptoPrimitiveMAC, safety: quantumUnknown, maxBits: 160},
	{prefixes: []string{"HMAC-SHA224"}, primitive: cdx.CryptoPrimitiveMAC, safety: quantumUnknown, maxBits: 224},
	{prefixes: []string{"HMAC", "generic"}, primitive: cdx.CryptoPrimitiveMAC, safety: quantumUnknown, maxBits: 256},
	{prefixes: []string{unsigned}, primitive: cdx.CryptoPrimitiveOther, safety: quantumSafe}, // there is no signature to forge
}

// categories has NIST's security categories for the parameter sets of ML-DSA (FIPS 204), ML-KEM (FIPS 203) and SLH-DSA (FIPS 205).
var categories = map[string]int{
	"44": 2, "65": 3, "87": 5,
	"512": 1, "768": 3, "1024": 5,
	"128s": 1, "128f": 1, "192s": 3, "192f": 3, "256s": 5, "256f": 5,
}

var (
	sizeInName     = regexp.MustCompile(`^(?:[\w-]+ (\d+)|EC (?:P-|secp|brainpoolP)(\d+)\w*)$`)
	parameterInSet = regexp.MustCompile(`^(?:(?:Hash)?ML-DSA|ML-KEM|SLH-DSA)-((?:\w+-)?(\w+))$`)
)

func (a algorithm) family() family {
	for _, f := range families {
		if slices.ContainsFunc(f.prefixes, func(prefix string) bool { return strings.HasPrefix(a.name, prefix) }) {
			return f
		}
	}
	return family{primitive: cdx.CryptoPrimitiveUnknown, safety: quantumUnknown}
}

// curve returns the name of an EC key's curve, or "". The type of a key on an unknown curve has its encoding instead.
func (a algorithm) curve() string {
	if curve, isEC := strings.CutPrefix(a.name, pubkey.EC+" "); isEC && pubkey.Params(curve) != nil {
		return curve
	}
	return ""
}

// bits returns the size of a key, or nil if its type does not have it.
func (a algorithm) bits() *int {
	match := sizeInName.FindStringSubmatch(a.name)
	if match == nil || (strings.HasPrefix(a.name, pubkey.EC+" ") && a.curve() == "") {
		return nil
	}

	bits, err := strconv.Atoi(match[1] + match[2])
	if err != nil {
		return nil
	}
	return &bits
}

// category returns NIST's security category, which is 0 if the algorithm meets none, or nil if it is not known.
func (a algorithm) category() *int {
	f := a.family()
	if f.safety == quantumUnsafe {
		return new(0)
	}
	if set := parameterInSet.FindStringSubmatch(a.name); set != nil && categories[set[2]] > 0 {
		return new(categories[set[2]])
	}
	if bits := a.bits(); bits != nil && f.maxBits > 0 {
		return new(symmetricCategory(min(*bits, f.maxBits)))
	}
	return nil
}

// symmetricCategory follows from the definition of the categories 1, 3 and 5 by the search for an AES key.
func symmetricCategory(bits int) int {
	switch {
	case bits >= 256:
		return 5
	case bits >= 192:
		return 3
	case bits >= 128:
		return 1
	}
	return 0
}

func (a algorithm) safety() safety {
	switch category := a.category(); {
	case category == nil:
		return a.family().safety
	case *category == 0:
		return quantumUnsafe
	}
	return quantumSafe
}

func (a algorithm) primitive() cdx.CryptoPrimitive {
	switch kind, _, _ := strings.Cut(a.name, " "); {
	case a.cannotSign && kind == pubkey.RSA:
		return cdx.CryptoPrimitivePKE
	case a.cannotSign && kind == pubkey.EC:
		return cdx.CryptoPrimitiveKeyAgree
	}
	return a.family().primitive
}

// ref names the primitive only if it is not the usual one.
func (a algorithm) ref() string {
	if primitive := a.primitive(); primitive != a.family().primitive {
		return reference("algorithm", a.name, string(primitive))
	}
	return reference("algorithm", a.name)
}

func (a algorithm) component() cdx.Component {
	fields := &cdx.CryptoAlgorithmProperties{Primitive: a.primitive(), Curve: a.curve(), NistQuantumSecurityLevel: a.category()}
	if set := parameterInSet.FindStringSubmatch(a.name); set != nil {
		fields.ParameterSetIdentifier = set[1]
	}
	if bits := a.bits(); bits != nil && fields.Curve == "" {
		fields.ParameterSetIdentifier = strconv.Itoa(*bits)
	}

	return cdx.Component{BOMRef: a.ref(), Type: cdx.ComponentTypeCryptographicAsset, Name: a.name,
		CryptoProperties: &cdx.CryptoProperties{AssetType: cdx.CryptoAssetTypeAlgorithm, AlgorithmProperties: fields, OID: string(certs.AlgorithmOID(a.name))}}
}
