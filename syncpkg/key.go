package syncpkg

import (
	"crypto/sha256"
	"encoding/hex"
)

// The classes and types of keys, and the curves of EC keys.
const (
	ClassPrivate = "private" // CKO_PRIVATE_KEY
	ClassSecret  = "secret"  // CKO_SECRET_KEY

	TypeRSA     = "RSA"
	TypeEC      = "EC"
	TypeEd25519 = "Ed25519"
	TypeAES     = "AES"
	TypeGeneric = "generic" // CKK_GENERIC_SECRET

	TypeDES3       = "DES3" // this and the following: version 2
	TypeHMACMD5    = "HMAC-MD5"
	TypeHMACSHA1   = "HMAC-SHA1"
	TypeHMACSHA224 = "HMAC-SHA224"
	TypeHMACSHA256 = "HMAC-SHA256"
	TypeHMACSHA384 = "HMAC-SHA384"
	TypeHMACSHA512 = "HMAC-SHA512"

	CurveP256 = "P-256"
	CurveP384 = "P-384"
	CurveP521 = "P-521"
)

// Key is one key, wrapped, with all that its object on the receiver's token needs beside the wrapped bytes, because
// unwrapping gives none of it (PKCS#11 v2.40 base, section 5.13, C_UnwrapKey).
type Key struct {
	Class string `json:"class"`           // ClassPrivate or ClassSecret
	Type  string `json:"type"`            // one of the Type constants; version 3: or of pubkey.MLDSATypes
	Bits  int    `json:"bits,omitempty"`  // RSA: of the modulus; secret keys: of the value, or 0 if unknown
	Curve string `json:"curve,omitempty"` // EC: one of the Curve constants; version 2: of package pubkey

	ID     string `json:"id"`               // CKA_ID, lower-case hexadecimal; may be empty
	Label  string `json:"label"`            // CKA_LABEL
	Public []byte `json:"public,omitempty"` // private keys: SubjectPublicKeyInfo, DER
	Check  []byte `json:"check,omitempty"`  // secret keys: the MAC of CheckText
	Exact  *Names `json:"exact,omitempty"`  // version 2: the names where ID and Label are only what people see
	Params []byte `json:"params,omitempty"` // version 2: CKA_EC_PARAMS where it is not the identifier of the curve

	Usage       []string `json:"usage,omitempty"`      // true flags, sorted: "sign-recover" is CKA_SIGN_RECOVER
	Mechanisms  []uint32 `json:"mechanisms,omitempty"` // CKA_ALLOWED_MECHANISMS, sorted; none: any mechanism
	Sensitive   bool     `json:"sensitive"`            // CKA_SENSITIVE
	Extractable bool     `json:"extractable"`          // CKA_EXTRACTABLE
	Rules       []string `json:"rules,omitempty"`      // version 2: what else guards it, sorted: see the Rule constants
	StartDate   string   `json:"startDate,omitempty"`  // CKA_START_DATE, as 2006-01-02
	EndDate     string   `json:"endDate,omitempty"`    // CKA_END_DATE, as 2006-01-02
	Subject     []byte   `json:"subject,omitempty"`    // private keys: CKA_SUBJECT, DER

	PublicObject *PublicObject `json:"publicObject,omitempty"` // private keys: a public key object beside it
	Certificates []Certificate `json:"certificates,omitempty"` // private keys: certificates with the same CKA_ID
	Wrapped      []byte        `json:"wrapped"`                // the key under the package key, RFC 5649; empty, not nil, under SchemeCertificates

	Domain string `json:"domain,omitempty"` // version 4: the check value of the domain key that has wrapped it instead; see SchemeDomain

	WrappingKey string `json:"wrappingKey,omitempty"` // version 5, under SchemeOwner: the family of devices, a colon, and the key's name there
}

// PublicObject says that a public key object with the same CKA_ID and CKA_LABEL stands beside the private key on the
// source, and what it may be used for.
type PublicObject struct {
	Usage []string `json:"usage,omitempty"` // flags that are true, sorted

	// Version 2.
	Exact     *Names   `json:"exact,omitempty"`     // its names, where they are not those of the private key
	Subject   []byte   `json:"subject,omitempty"`   // CKA_SUBJECT, DER
	StartDate string   `json:"startDate,omitempty"` // CKA_START_DATE, as 2006-01-02
	EndDate   string   `json:"endDate,omitempty"`   // CKA_END_DATE, as 2006-01-02
	Rules     []string `json:"rules,omitempty"`     // as of the key
}

// Names are what an object is called, byte for byte: programs search by these.
type Names struct {
	ID    string `json:"id"`    // CKA_ID, lower-case hexadecimal
	Label []byte `json:"label"` // CKA_LABEL
}

// Rules for objects, from the attributes that are false.
const (
	RuleCopyable    = "not-copyable"    // CKA_COPYABLE
	RuleDestroyable = "not-destroyable" // CKA_DESTROYABLE
	RuleModifiable  = "not-modifiable"  // CKA_MODIFIABLE
	RulePrivate     = "not-private"     // CKA_PRIVATE: it can be used without a log-in
)

// Certificate is an X.509 certificate object. Its label counts: SunPKCS11 takes it for the alias of the key.
type Certificate struct {
	Label string `json:"label"`           // CKA_LABEL
	DER   []byte `json:"der"`             // CKA_VALUE
	Exact *Names `json:"exact,omitempty"` // version 2: its names, where the ID is not that of the key, or Label only what people see
}

// Fingerprint identifies the key, whatever its id and label are: SHA-256 in lower-case hexadecimal, for private keys
// over Public, for secret keys over "keyferry-secret", the type and Check.
func (k Key) Fingerprint() string {
	sum := sha256.Sum256(k.Public)
	if k.Class == ClassSecret {
		sum = sha256.Sum256(append([]byte("keyferry-secret"+k.Type), k.Check...))
	}
	return hex.EncodeToString(sum[:])
}
