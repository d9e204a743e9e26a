package model

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"math/big"
	"slices"
)

// This file verifies the signatures of passkeys without a WebAuthn library, because all versions of the program must reach the same result.

// Signature is a person's signature, by the signing key of their account (Ed25519) or by a passkey (WebAuthn level 3, section 7.2).
// Every node checks it, so no node can approve in the name of a person.
type Signature struct {
	Key           []byte `json:"key,omitempty" since:"8"` // the public signing key of the account; empty for a passkey
	Passkey       []byte `json:"passkey,omitempty"`       // the ID of the passkey
	Client        []byte `json:"client,omitempty"`        // the passkey's client data in JSON, with the challenge and the address where it was signed
	Authenticator []byte `json:"authenticator,omitempty"` // the passkey's authenticator data
	Signature     []byte `json:"signature"`
}

// ByPasskey reports whether there is a signature, and a passkey has made it.
func (s *Signature) ByPasskey() bool { return s != nil && len(s.Key) == 0 }

func (s *Signature) Validate() error {
	if s == nil {
		return nil
	}
	if !s.ByPasskey() {
		return Check(
			CheckRange("the size of a signing key", len(s.Key), ed25519.PublicKeySize, ed25519.PublicKeySize),
			CheckRange("the size of a signature", len(s.Signature), ed25519.SignatureSize, ed25519.SignatureSize),
			CheckRange("the size of a passkey's data beside a signing key", len(s.Passkey)+len(s.Client)+len(s.Authenticator), 0, 0),
		)
	}
	return Check(
		CheckRange("the size of a passkey's id", len(s.Passkey), 1, MaxCredential),
		CheckRange("the size of the client data", len(s.Client), 1, maxClientData),
		CheckRange("the size of the authenticator data", len(s.Authenticator), minAuthenticator, maxClientData),
		CheckRange("the size of a signature", len(s.Signature), 1, MaxPublicKey),
	)
}

// Console returns the origin of the page on which it was signed, as the browser reported it.
func (s *Signature) Console() string {
	var client struct {
		Origin string `json:"origin"`
	}
	json.Unmarshal(s.Client, &client) // malformed data has no origin
	return Clip(client.Origin)
}

// Positions of the flags and the counter in the authenticator data (WebAuthn, section 6.1).
const (
	minAuthenticator = 37
	flagsAt          = 32
	UserPresent      = 1
	UserVerified     = 4
)

// Verify checks a passkey's signature over a challenge, and returns the passkey's counter. The client data is compared
// as bytes (WebAuthn, section 5.8.1.2), so that all versions reach the same result.
func (s *Signature) Verify(p Passkey, challenge []byte) (count uint32, err error) {
	begins := `{"type":"webauthn.get","challenge":"` + base64.RawURLEncoding.EncodeToString(challenge) + `","origin":`
	flags := s.Authenticator[flagsAt]
	switch {
	case !bytes.HasPrefix(s.Client, []byte(begins)):
		return 0, Refuse("signed-another", p.Name).Alerting(AlertMisuse)
	case flags&UserPresent == 0 || flags&UserVerified == 0:
		return 0, Refuse("signer-unverified", p.Name)
	}
	client := sha256.Sum256(s.Client)
	if !verifySignature(p.Key, append(slices.Clip(s.Authenticator), client[:]...), s.Signature) {
		return 0, Refuse("signature-wrong", p.Name)
	}
	return binary.BigEndian.Uint32(s.Authenticator[flagsAt+1:]), nil
}

// The public keys that can sign approvals, as authenticators encode them (RFC 9053 in the canonical form of CTAP2).
var (
	CoseP256 = []byte{0xa5, 1, 2, 3, 0x26, 0x20, 1, 0x21, 0x58, 32} // and then x, CoseY, y
	CoseY    = []byte{0x22, 0x58, 32}
	CoseEd   = []byte{0xa4, 1, 1, 3, 0x27, 0x20, 6, 0x21, 0x58, 32} // and then the key
	CoseRSA  = []byte{0xa4, 1, 3, 3, 0x39, 1, 0, 0x20, 0x59, 1, 0}  // and then the modulus of 2048 bits
	CoseF4   = []byte{0x21, 0x43, 1, 0, 1}                          // and then this
)

// publicKey parses the COSE_Key of a passkey, or returns nil if it cannot sign approvals. The framing is compared byte by byte,
// because a later version of a library may accept other input, and all nodes must agree.
func publicKey(cose []byte) crypto.PublicKey {
	if k, ok := bytes.CutPrefix(cose, CoseP256); ok && len(k) == 32+len(CoseY)+32 && bytes.HasPrefix(k[32:], CoseY) {
		key, err := ecdsa.ParseUncompressedPublicKey(elliptic.P256(), slices.Concat([]byte{4}, k[:32], k[32+len(CoseY):]))
		if err != nil {
			return nil
		}
		return key
	}

	if k, ok := bytes.CutPrefix(cose, CoseEd); ok && len(k) == ed25519.PublicKeySize {
		return ed25519.PublicKey(k)
	}
	// The modulus must have a full 2048 bits, so its first bit is set. The exponent must be 65537.
	if k, ok := bytes.CutPrefix(cose, CoseRSA); ok && len(k) == 256+len(CoseF4) && bytes.HasSuffix(k, CoseF4) && k[0]&0x80 != 0 {
		return &rsa.PublicKey{N: new(big.Int).SetBytes(k[:256]), E: 65537}
	}
	return nil
}

func verifySignature(cose, data, signature []byte) bool {
	digest := sha256.Sum256(data)
	switch key := publicKey(cose).(type) {
	case *ecdsa.PublicKey:
		return ecdsa.VerifyASN1(key, digest[:], signature)
	case ed25519.PublicKey:
		return ed25519.Verify(key, data, signature)
	case *rsa.PublicKey:
		return rsa.VerifyPKCS1v15(key, crypto.SHA256, digest[:], signature) == nil
	}
	return false
}

// Signs reports whether a passkey can sign approvals. That needs ES256, EdDSA or RS256, which devices commonly use.
func (p Passkey) Signs() bool { return publicKey(p.Key) != nil }

func (a Account) CanSignApprovals() bool { return slices.ContainsFunc(a.Passkeys, Passkey.Signs) }
