package certs

import (
	"cmp"
	"crypto"
	_ "crypto/md5" // the hashes of the table
	_ "crypto/sha1"
	_ "crypto/sha256"
	_ "crypto/sha3"
	_ "crypto/sha512"
	"maps"
	"slices"
	"strings"

	"golang.org/x/crypto/cryptobyte"
	"golang.org/x/crypto/cryptobyte/asn1"

	"github.com/keyferry/keyferry/pki/pubkey"
)

// Families of signature algorithms, by their common names.
const (
	familyRSA     = "RSA"
	familyPSS     = "RSA-PSS"
	familyECDSA   = "ECDSA"
	familyDSA     = "DSA"
	familyEd25519 = "Ed25519"
	familyEd448   = "Ed448"
)

// Types of public keys. RSA-PSS, the Edwards curves and ML-DSA have the same identifier for keys and signatures.
const (
	keyRSA     OID = "1.2.840.113549.1.1.1"
	keyPSS     OID = "1.2.840.113549.1.1.10"
	keyEC      OID = "1.2.840.10045.2.1"
	keyDSA     OID = "1.2.840.10040.4.1"
	keyEd25519 OID = "1.3.101.112"
	keyEd448   OID = "1.3.101.113"
	keyMLDSA44 OID = nistSignature + "17"
	keyMLDSA65 OID = nistSignature + "18"
	keyMLDSA87 OID = nistSignature + "19"

	mgf1 OID = "1.2.840.113549.1.1.8"

	nistHash      = "2.16.840.1.101.3.4.2."
	nistSignature = "2.16.840.1.101.3.4.3."
	nistKEM       = "2.16.840.1.101.3.4.4."
)

var hashIDs = map[crypto.Hash]OID{
	crypto.MD5: "1.2.840.113549.2.5", crypto.SHA1: "1.3.14.3.2.26",
	crypto.SHA256: nistHash + "1", crypto.SHA384: nistHash + "2", crypto.SHA512: nistHash + "3", crypto.SHA224: nistHash + "4",
	crypto.SHA512_224: nistHash + "5", crypto.SHA512_256: nistHash + "6",
	crypto.SHA3_224: nistHash + "7", crypto.SHA3_256: nistHash + "8", crypto.SHA3_384: nistHash + "9", crypto.SHA3_512: nistHash + "10",
}

// A scheme is a signature algorithm with its parameters.
type scheme struct {
	family string
	hash   crypto.Hash // none for the Edwards curves and ML-DSA

	maskHash crypto.Hash // of RSA-PSS
	salt     int
}

var schemes = map[OID]scheme{
	"1.2.840.113549.1.1.4":  {family: familyRSA, hash: crypto.MD5},
	"1.2.840.113549.1.1.5":  {family: familyRSA, hash: crypto.SHA1},
	"1.3.14.3.2.29":         {family: familyRSA, hash: crypto.SHA1}, // as makecert wrote it
	"1.2.840.113549.1.1.11": {family: familyRSA, hash: crypto.SHA256},
	"1.2.840.113549.1.1.12": {family: familyRSA, hash: crypto.SHA384},
	"1.2.840.113549.1.1.13": {family: familyRSA, hash: crypto.SHA512},
	"1.2.840.113549.1.1.14": {family: familyRSA, hash: crypto.SHA224},
	"1.2.840.113549.1.1.15": {family: familyRSA, hash: crypto.SHA512_224},
	"1.2.840.113549.1.1.16": {family: familyRSA, hash: crypto.SHA512_256},
	nistSignature + "13":    {family: familyRSA, hash: crypto.SHA3_224},
	nistSignature + "14":    {family: familyRSA, hash: crypto.SHA3_256},
	nistSignature + "15":    {family: familyRSA, hash: crypto.SHA3_384},
	nistSignature + "16":    {family: familyRSA, hash: crypto.SHA3_512},
	"1.2.840.10045.4.1":     {family: familyECDSA, hash: crypto.SHA1},
	"1.2.840.10045.4.3.1":   {family: familyECDSA, hash: crypto.SHA224},
	"1.2.840.10045.4.3.2":   {family: familyECDSA, hash: crypto.SHA256},
	"1.2.840.10045.4.3.3":   {family: familyECDSA, hash: crypto.SHA384},
	"1.2.840.10045.4.3.4":   {family: familyECDSA, hash: crypto.SHA512},
	nistSignature + "9":     {family: familyECDSA, hash: crypto.SHA3_224},
	nistSignature + "10":    {family: familyECDSA, hash: crypto.SHA3_256},
	nistSignature + "11":    {family: familyECDSA, hash: crypto.SHA3_384},
	nistSignature + "12":    {family: familyECDSA, hash: crypto.SHA3_512},
	"1.2.840.10040.4.3":     {family: familyDSA, hash: crypto.SHA1},
	nistSignature + "1":     {family: familyDSA, hash: crypto.SHA224},
	nistSignature + "2":     {family: familyDSA, hash: crypto.SHA256},
	nistSignature + "3":     {family: familyDSA, hash: crypto.SHA384},
	nistSignature + "4":     {family: familyDSA, hash: crypto.SHA512},
	keyEd25519:              {family: familyEd25519},
	keyEd448:                {family: familyEd448},
	keyMLDSA44:              {family: pubkey.MLDSA44},
	keyMLDSA65:              {family: pubkey.MLDSA65},
	keyMLDSA87:              {family: pubkey.MLDSA87},
}

// uncheckedNames are the names of algorithms, keys and curves that occur in certificates and that package pubkey does not know.
var uncheckedNames = map[OID]string{
	"1.2.840.113549.1.1.2": "RSA with MD2", "1.2.840.113549.1.1.3": "RSA with MD4", "1.3.36.3.3.1.2": "RSA with RIPEMD-160",
	keyPSS: "RSA-PSS with unknown parameters", "1.2.840.10045.4.3": "ECDSA with a specified hash",
	nistSignature + "20": "SLH-DSA-SHA2-128s", nistSignature + "21": "SLH-DSA-SHA2-128f", nistSignature + "22": "SLH-DSA-SHA2-192s",
	nistSignature + "23": "SLH-DSA-SHA2-192f", nistSignature + "24": "SLH-DSA-SHA2-256s", nistSignature + "25": "SLH-DSA-SHA2-256f",
	nistSignature + "26": "SLH-DSA-SHAKE-128s", nistSignature + "27": "SLH-DSA-SHAKE-128f", nistSignature + "28": "SLH-DSA-SHAKE-192s",
	nistSignature + "29": "SLH-DSA-SHAKE-192f", nistSignature + "30": "SLH-DSA-SHAKE-256s", nistSignature + "31": "SLH-DSA-SHAKE-256f",
	nistSignature + "32": "HashML-DSA-44", nistSignature + "33": "HashML-DSA-65", nistSignature + "34": "HashML-DSA-87",
	nistKEM + "1": "ML-KEM-512", nistKEM + "2": "ML-KEM-768", nistKEM + "3": "ML-KEM-1024", keyEd448: "Ed448", "1.3.101.111": "X448",
	"1.2.840.113549.1.9.16.3.17": "HSS/LMS", "1.3.6.1.5.5.7.6.34": "XMSS", "1.3.6.1.5.5.7.6.35": "XMSS-MT", unsigned: "none (unsigned)",
	"1.2.156.10197.1.501": "SM2 with SM3", "1.2.643.2.2.3": "GOST R 34.10-2001",
	"1.2.643.7.1.1.3.2": "GOST R 34.10-2012 (256 bits)", "1.2.643.7.1.1.3.3": "GOST R 34.10-2012 (512 bits)",

	"1.2.156.10197.1.301": "SM2", "1.2.840.10045.3.1.1": "P-192", "1.2.840.10045.3.1.4": "prime239v1", "1.2.250.1.223.101.256.1": "FRP256v1",
	"1.3.132.0.31": "secp192k1", "1.3.132.0.32": "secp224k1", "1.3.132.0.1": "sect163k1", "1.3.132.0.15": "sect163r2",
	"1.3.132.0.26": "sect233k1", "1.3.132.0.27": "sect233r1", "1.3.132.0.16": "sect283k1", "1.3.132.0.17": "sect283r1",
	"1.3.132.0.36": "sect409k1", "1.3.132.0.37": "sect409r1", "1.3.132.0.38": "sect571k1", "1.3.132.0.39": "sect571r1",
	"1.3.36.3.3.2.8.1.1.1": "brainpoolP160r1", "1.3.36.3.3.2.8.1.1.3": "brainpoolP192r1", "1.3.36.3.3.2.8.1.1.5": "brainpoolP224r1",
	"1.3.36.3.3.2.8.1.1.6": "brainpoolP224t1", "1.3.36.3.3.2.8.1.1.9": "brainpoolP320r1", "1.3.36.3.3.2.8.1.1.10": "brainpoolP320t1",
}

// splitAlgorithm returns the two parts of an AlgorithmIdentifier. The identifier is empty if it is malformed.
func splitAlgorithm(der []byte) (id OID, parameters cryptobyte.String) {
	parameters = contents(der)
	readOID(&parameters, &id)
	return id, parameters
}

func schemeOf(algorithm []byte) (scheme, bool) {
	id, parameters := splitAlgorithm(algorithm)
	if id == keyPSS {
		return pssScheme(parameters)
	}
	s, known := schemes[id]
	return s, known
}

// pssScheme reads RSASSA-PSS-params (RFC 4055, section 3.1).
func pssScheme(parameters cryptobyte.String) (scheme, bool) {
	s := scheme{family: familyPSS, hash: crypto.SHA1, maskHash: crypto.SHA1}
	var in, hash, mask cryptobyte.String
	var trailer int
	if !parameters.ReadASN1(&in, asn1.SEQUENCE) || !in.ReadOptionalASN1(&hash, nil, tagged(0)) || !in.ReadOptionalASN1(&mask, nil, tagged(1)) ||
		!in.ReadOptionalASN1Integer(&s.salt, tagged(2), 20) || !in.ReadOptionalASN1Integer(&trailer, tagged(3), 1) {
		return s, false
	}
	if !hash.Empty() {
		s.hash = hashNamed(hash)
	}

	if !mask.Empty() {
		id, hash := splitAlgorithm(mask)
		s.maskHash = hashNamed(hash)
		if id != mgf1 {
			return s, false
		}
	}
	return s, s.hash != 0 && s.maskHash != 0 && s.salt >= 0 && trailer == 1
}

func hashNamed(algorithm []byte) crypto.Hash {
	id, _ := splitAlgorithm(algorithm)
	for hash, known := range hashIDs {
		if id == known {
			return hash
		}
	}
	return 0
}

func (s scheme) String() string {
	if s.hash == 0 {
		return s.family
	}
	return s.family + " with " + s.hash.String()
}

// AlgorithmName returns the name of a signature algorithm, such as "ECDSA with SHA-384", or else its object identifier.
func AlgorithmName(algorithm []byte) string {
	if s, known := schemeOf(algorithm); known {
		return s.String()
	}
	id, _ := splitAlgorithm(algorithm)
	return cmp.Or(uncheckedNames[id], string(id), "a malformed algorithm")
}

// AlgorithmOID returns the usual object identifier for a result of AlgorithmName or KeyType, or "" if it knows none.
func AlgorithmOID(name string) OID {
	for _, id := range slices.Sorted(maps.Keys(schemes)) { // the usual one of RSA with SHA-1 comes first
		if schemes[id].String() == name {
			return id
		}
	}
	for id, known := range uncheckedNames {
		if known == name {
			return id
		}
	}

	family, _, _ := strings.Cut(name, " ")
	return map[string]OID{familyPSS: keyPSS, familyRSA: keyRSA, pubkey.EC: keyEC, familyDSA: keyDSA}[family]
}
