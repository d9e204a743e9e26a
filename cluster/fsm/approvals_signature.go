package fsm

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

// A policy can require that approvals are signed with passkeys. This file verifies those signatures without a WebAuthn library, because
// all versions of the program must reach the same result.

// Signature is a passkey's signature over one request for approval (WebAuthn level 3, section 7.2). Every node
// checks it, so no node can approve in the name of a person.
type Signature struct {
	Passkey       []byte `json:"passkey"`       // the ID of the passkey
	Client        []byte `json:"client"`        // the client data in JSON, with the challenge and the address where it was signed
	Authenticator []byte `json:"authenticator"` // the authenticator data
	Signature     []byte `json:"signature"`
}

func (s *Signature) validate() error {
	if s == nil {
		return nil
	}
	return check(checkRange("the size of a passkey's id", len(s.Passkey), 1, maxCredential),
		checkRange("the size of the client data", len(s.Client), 1, maxClientData),
		checkRange("the size of the authenticator data", len(s.Authenticator), minAuthenticator, maxClientData),
		checkRange("the size of a signature", len(s.Signature), 1, maxPublicKey))
}

// Console returns the origin of the page on which it was signed, as the browser reported it.
func (s *Signature) Console() string {
	var client struct {
		Origin string `json:"origin"`
	}
	json.Unmarshal(s.Client, &client) // malformed data has no origin
	return clip(client.Origin)
}

// VoteChallenge returns the challenge that a passkey signs to approve exactly this request and its act.
func (s *State) VoteChallenge(a Approval) []byte {
	said, _ := json.Marshal([]string{"keyferry-vote-1", s.Cluster.ID, a.ID, a.Hash}) // strings always marshal
	sum := sha256.Sum256(said)
	return sum[:]
}

// Positions of the flags and the counter in the authenticator data (WebAuthn, section 6.1).
const (
	minAuthenticator = 37
	flagsAt          = 32
	userPresent      = 1
	userVerified     = 4
)

// verify checks a passkey's signature over a challenge, and returns the passkey's counter. The client data is compared
// as bytes (WebAuthn, section 5.8.1.2), so that all versions reach the same result.
func (s *Signature) verify(p Passkey, challenge []byte) (count uint32, err error) {
	begins := `{"type":"webauthn.get","challenge":"` + base64.RawURLEncoding.EncodeToString(challenge) + `","origin":`
	flags := s.Authenticator[flagsAt]
	switch {
	case !bytes.HasPrefix(s.Client, []byte(begins)):
		return 0, refuse("signed-another", p.Name).alerting(AlertMisuse)
	case flags&userPresent == 0 || flags&userVerified == 0:
		return 0, refuse("signer-unverified", p.Name)
	}
	client := sha256.Sum256(s.Client)
	if !verifySignature(p.Key, append(slices.Clip(s.Authenticator), client[:]...), s.Signature) {
		return 0, refuse("signature-wrong", p.Name)
	}
	return binary.BigEndian.Uint32(s.Authenticator[flagsAt+1:]), nil
}

// The public keys that can sign approvals, as authenticators encode them (RFC 9053 in the canonical form of CTAP2).
var (
	coseP256 = []byte{0xa5, 1, 2, 3, 0x26, 0x20, 1, 0x21, 0x58, 32} // and then x, coseY, y
	coseY    = []byte{0x22, 0x58, 32}
	coseEd   = []byte{0xa4, 1, 1, 3, 0x27, 0x20, 6, 0x21, 0x58, 32} // and then the key
	coseRSA  = []byte{0xa4, 1, 3, 3, 0x39, 1, 0, 0x20, 0x59, 1, 0}  // and then the modulus of 2048 bits
	coseF4   = []byte{0x21, 0x43, 1, 0, 1}                          // and then this
)

// publicKey parses the COSE_Key of a passkey, or returns nil if it cannot sign approvals. The framing is compared byte by byte,
// because a later version of a library may accept other input, and all nodes must agree.
func publicKey(cose []byte) crypto.PublicKey {
	if k, ok := bytes.CutPrefix(cose, coseP256); ok && len(k) == 32+len(coseY)+32 && bytes.HasPrefix(k[32:], coseY) {
		key, err := ecdsa.ParseUncompressedPublicKey(elliptic.P256(), slices.Concat([]byte{4}, k[:32], k[32+len(coseY):]))
		if err != nil {
			return nil
		}
		return key
	}

	if k, ok := bytes.CutPrefix(cose, coseEd); ok && len(k) == ed25519.PublicKeySize {
		return ed25519.PublicKey(k)
	}
	// The modulus must have a full 2048 bits, so its first bit is set. The exponent must be 65537.
	if k, ok := bytes.CutPrefix(cose, coseRSA); ok && len(k) == 256+len(coseF4) && bytes.HasSuffix(k, coseF4) && k[0]&0x80 != 0 {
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

func (a Account) canSignApprovals() bool { return slices.ContainsFunc(a.Passkeys, Passkey.Signs) }

// checkSignature verifies the signature of an account's vote, and stores the counter of its passkey.
func (s *State) checkSignature(a Approval, account Account, signature *Signature) error {
	i := slices.IndexFunc(account.Passkeys, func(p Passkey) bool { return bytes.Equal(p.ID, signature.Passkey) })
	if i < 0 {
		return refuse("signer-unknown", account.Name)
	}

	p := account.Passkeys[i]
	count, err := signature.verify(p, s.VoteChallenge(a))
	if err != nil {
		return err
	}
	if err := p.CheckCount(count); err != nil {
		return err
	}

	account.Passkeys = slices.Clone(account.Passkeys)
	account.Passkeys[i].Count = count
	s.Accounts = with(s.Accounts, account.Name, account)
	return nil
}
