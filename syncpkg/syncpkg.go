// Package syncpkg reads and writes key synchronization packages: how keys travel from HSM to HSM in one file.
//
// A package has a head that a person can read and public tools can verify (a JSON header and a detached
// ES512 JWS by the source's identity key), and a body that only the receivers named in the head can open
// (AES-256-GCM under a content key that HPKE seals to each receiver). Inside are the keys, each wrapped within
// the source's HSM, so that this package never sees a key in the clear.
//
// It is bytes in, bytes out: no PKCS#11, files, network or clock. An HSM comes in as a [crypto.Signer] or as an
// [crypto/ecdh.KeyExchanger] behind an [hpke.PrivateKey]. Whom to trust is an argument ([Trust]) and never taken
// from what is read. FORMAT.md describes the bytes, DESIGN.md the reasons.
package syncpkg

// FormatVersion is the newest version of the file format that this package reads and writes. A package is written in the
// lowest version that can say what is in it: see [Key.Version].
const FormatVersion = 5

// Suite names every algorithm of a package but the KEMs, which each seal names for itself: the
// signature (RFC 7518), HPKE's KDF and AEAD (RFC 9180), and the cipher of the body.
const Suite = "ES512+HPKE-HKDF-SHA512-A256GCM+A256GCM"

// SchemeECDHP521 names how the keys of a package are wrapped inside the HSMs: a fresh AES-256 package key wraps each
// key (RFC 5649) and is wrapped itself (RFC 5649) for each receiver, under a key from P-521 ECDH between an
// ephemeral key of the source and the receiver's static transport key, the last 32 bytes of the shared X coordinate,
// put through AES-CBC with a zero IV (CKM_AES_CBC_ENCRYPT_DATA) over the 32 bytes of [Header.Context].
const SchemeECDHP521 = "ecdh-p521+aes-cbc-kdf+rfc5649"

// SchemeRSA is for HSMs that cannot derive such a key: the package key is wrapped for the receiver's RSA key of 3072 or 4096 bits,
// by RSA-OAEP with SHA-256 for both hashes and no label. Then it wraps each key, as above.
const SchemeRSA = "rsa-oaep-sha256+rfc5649"

// SchemeWhole is for HSMs that wrap keys by CKM_RSA_AES_KEY_WRAP only: as SchemeRSA, but each key has a package key of its own. Such a
// package has one receiver, whose transport key is stated for SchemeRSA.
const SchemeWhole = "rsa-aes-key-wrap"

// SchemeECDHPerKey is SchemeECDHP521 with a package key and an ephemeral key of its own for each key. It is what becomes of
// SchemeWhole in a backup. Such a package has one receiver, whose transport key is stated for SchemeECDHP521.
const SchemeECDHPerKey = "ecdh-p521-per-key"

// SchemeDomain names how a single private key is wrapped if it has a Domain: by RFC 5649, under the AES-256 key that the tokens of that
// domain share. The other keys of its package follow the package's scheme.
const SchemeDomain = "domain+rfc5649"

// SchemeOwner has no package key: each key is a blob in the format of its device, under a wrapping key that the owner has put on source
// and receivers. Version 5.
const SchemeOwner = "owner-wrapping-key"

// KeyByKey reports whether each key has a package key of its own under a scheme.
func KeyByKey(scheme string) bool { return scheme == SchemeWhole || scheme == SchemeECDHPerKey }

// Wraps reports whether packages of a scheme bring key material.
func Wraps(scheme string) bool {
	return scheme == SchemeECDHP521 || scheme == SchemeRSA || scheme == SchemeOwner || KeyByKey(scheme)
}

// SchemeCertificates names packages without key material: they bring certificates for keys that the receivers have. So
// certificates travel, too, whose key cannot leave its token any more.
const SchemeCertificates = "certificates"

// SchemeAttributes names packages without key material that bring keys which the receivers have up to date: their names,
// their public key objects and certificates. Version 2.
const SchemeAttributes = "attributes"

// CheckText is what Key.Check is the MAC of: by AES-CMAC (NIST SP 800-38B, 16 bytes) with AES keys, by HMAC-SHA-256
// (32 bytes) with generic secrets. FORMAT.md has the other types.
const CheckText = "keyferry-sync-package/1 check"

// The HPKE KEMs a receiver may offer, by their IANA numbers.
const (
	KEMP521          = 0x0012 // DHKEM(P-521, HKDF-SHA512), RFC 9180 section 7.1
	KEMMLKEM1024P384 = 0x0051 // MLKEM1024-P384, draft-ietf-hpke-pq; preferred: it stays closed if elliptic curves fall
)
