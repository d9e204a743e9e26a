package model

import (
	"bytes"
	"time"
)

// Factors are the ways to log in that an account has besides its password. Nothing in them opens
// anything for whoever reads the State: the secret of the one-time passwords is sealed under the account's
// password, and the others are public keys and hashes.
type Factors struct {
	TOTP         TOTP                `json:"totp,omitzero"`
	Passkeys     []Passkey           `json:"passkeys,omitempty"`
	Certificates []ClientCertificate `json:"certificates,omitempty"`
}

// TOTP is a generator of one-time passwords (RFC 6238) that a login by password needs as well.
type TOTP struct {
	Salt     []byte    `json:"salt"`      // of the key, which argon2id makes from the password
	Sealed   []byte    `json:"sealed"`    // the shared secret: nonce and AES-256-GCM
	LastStep uint64    `json:"last_step"` // the newest time step that was used: none up to it is taken again
	Created  time.Time `json:"created"`
}

// Passkey is a WebAuthn credential that logs in by itself.
type Passkey struct {
	ID      []byte    `json:"id"`         // chosen by the authenticator
	Key     []byte    `json:"public_key"` // COSE_Key (RFC 9052), as the authenticator sent it
	Count   uint32    `json:"count"`      // of signatures; stays 0 where the authenticator has no counter
	Synced  bool      `json:"synced"`     // may be copied to other devices of its owner (WebAuthn: backup eligible)
	Name    string    `json:"name"`       // for people
	Created time.Time `json:"created"`
}

// ClientCertificate is a TLS certificate that logs in by itself: exactly this one, whoever issued it.
type ClientCertificate struct {
	Fingerprint string    `json:"fingerprint"` // SHA-256 of the certificate, hexadecimal
	Subject     string    `json:"subject"`
	Issuer      []byte    `json:"issuer"` // its name in DER: browsers offer certificates by issuer
	NotAfter    time.Time `json:"not_after"`
	Name        string    `json:"name"` // for people
	Created     time.Time `json:"created"`

	By string `json:"by,omitempty"` // who added it; empty: before that was recorded
}

// Kinds of factors.
const (
	FactorTOTP        = "totp"
	FactorPasskey     = "passkey"
	FactorCertificate = "certificate"
)

// Settled refuses what a person with a temporary password must not do: whoever set the password knows it
// too, and could come back by what is added under it after the password was changed.
func (a Account) Settled() error {
	if a.MustChange {
		return Refuse("temporary-password", a.Name)
	}
	return nil
}

func CheckSealed(salt, sealed []byte) error {
	return Check(
		CheckRange("the size of a salt", len(salt), MinSalt, maxSalt),
		CheckRange("the size of an encrypted secret", len(sealed), minSealed, MaxSealed),
	)
}

// ResealedTOTP is the secret of the one-time passwords of an account, sealed under its next password. It
// goes with the command that sets the password, so that the two fit at any moment.
type ResealedTOTP struct {
	Before []byte `json:"before"` // the salt of the secret that was sealed again
	Salt   []byte `json:"salt"`
	Sealed []byte `json:"sealed"`
}

func (r *ResealedTOTP) Validate() error {
	if r == nil {
		return nil
	}
	return CheckSealed(r.Salt, r.Sealed)
}

// Reseal makes the secret fit the account's next password.
func (t TOTP) Reseal(r *ResealedTOTP) (TOTP, error) {
	if len(t.Sealed) == 0 && r == nil {
		return t, nil
	}
	if r == nil || !bytes.Equal(t.Salt, r.Before) {
		return t, Refuse("totp-changed")
	}
	t.Salt, t.Sealed = r.Salt, r.Sealed
	return t, nil
}

// CheckCount refuses a signature counter that does not go up: two devices then hold the same passkey
// (WebAuthn, section 6.1.1). An authenticator without a counter says 0 each time.
func (p *Passkey) CheckCount(count uint32) error {
	if count > p.Count || (count == 0 && p.Count == 0) {
		return nil
	}
	return Refuse("passkey-copied", p.Name, p.Count, count)
}
