package backup

import (
	"bytes"
	"crypto/ecdh"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/hpke"
	"crypto/mlkem"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"fmt"
)

const (
	codeAlphabet = "0123456789ABCDEFGHJKMNPQRSTVWXYZ" // Crockford's base 32: no I, L, O, U
	codeLength   = 32                                 // symbols of 5 bits: 160 random bits
	codeGroup    = 4
)

// A Code is the recovery code, which opens all backups of a cluster. It is written on paper and stored nowhere.
type Code struct{ symbols [codeLength]byte }

// NewCode creates a random recovery code.
func NewCode() *Code {
	c := new(Code)
	rand.Read(c.symbols[:])
	for i, b := range c.symbols {
		c.symbols[i] = codeAlphabet[b%32] // 256 is a multiple of 32: no symbol is likelier
	}
	return c
}

// ParseCode reads a recovery code as people type it: in any case, with or without hyphens and spaces, with O for 0 and I
// or L for 1.
func ParseCode(typed []byte) (*Code, error) { return ParseCodeAs(typed, "recovery code") }

// ParseCodeAs is ParseCode with another name for the code in its errors.
func ParseCodeAs(typed []byte, name string) (*Code, error) {
	c := new(Code)
	n := 0
	for _, b := range typed {
		switch {
		case b == '-' || b == ' ' || b == '\t' || b == '\r' || b == '\n':
			continue
		case 'a' <= b && b <= 'z':
			b -= 'a' - 'A'
		}

		switch b {
		case 'O':
			b = '0'
		case 'I', 'L':
			b = '1'
		}

		if bytes.IndexByte([]byte(codeAlphabet), b) < 0 {
			c.Clear()
			return nil, fmt.Errorf("the %s has a wrong character in group %d: it consists of digits and of letters other than U", name, n/codeGroup+1)
		}
		if n < codeLength {
			c.symbols[n] = b
		}
		n++
	}

	if n != codeLength {
		c.Clear()
		return nil, fmt.Errorf("the %s has %d characters in %d groups, and %d characters were entered", name, codeLength, codeLength/codeGroup, n)
	}
	return c, nil
}

// Text returns the code in groups, for writing down. The caller must clear the result.
func (c *Code) Text() []byte {
	text := make([]byte, 0, codeLength+codeLength/codeGroup)
	for i := 0; i < codeLength; i += codeGroup {
		if i > 0 {
			text = append(text, '-')
		}
		text = append(text, c.symbols[i:i+codeGroup]...)
	}
	return text
}

// Differs returns the first group in which two codes differ, counted from 1, or 0 if they are equal.
func (c *Code) Differs(other *Code) int {
	for i := 0; i < codeLength; i += codeGroup {
		if subtle.ConstantTimeCompare(c.symbols[i:i+codeGroup], other.symbols[i:i+codeGroup]) != 1 {
			return i/codeGroup + 1
		}
	}
	return 0
}

// String keeps the code out of logs and messages.
func (c *Code) String() string { return "(recovery code)" }

// GoString is like String.
func (c *Code) GoString() string { return c.String() }

// Clear overwrites the code.
func (c *Code) Clear() { clear(c.symbols[:]) }

// Derive returns key material for one use.
func (c *Code) Derive(use string, size int) ([]byte, error) {
	return hkdf.Key(sha512.New, c.symbols[:], nil, Format+" "+use, size)
}

// Spare returns the spare code that belongs to a recovery code. It opens the backup key, but no backup, and does not reveal c.
func (c *Code) Spare() (*Code, error) {
	material, err := c.Derive("spare", codeLength)
	if err != nil {
		return nil, err
	}
	defer clear(material)

	spare := new(Code)
	for i, b := range material {
		spare.symbols[i] = codeAlphabet[b%32]
	}
	return spare, nil
}

// Key returns the private key that opens the sealed parts. Each half is derived in the storage format of its own standard, so that
// it does not depend on how a library derives key pairs.
func (c *Code) Key() (hpke.PrivateKey, error) {
	seed, err := c.Derive("ML-KEM-1024", mlkem.SeedSize)
	if err != nil {
		return nil, err
	}
	defer clear(seed)

	scalar, err := c.Derive("P-384", 48)
	if err != nil {
		return nil, err
	}
	defer clear(scalar)

	pq, err := mlkem.NewDecapsulationKey1024(seed)
	if err != nil {
		return nil, err
	}

	ec, err := ecdh.P384().NewPrivateKey(scalar)
	if err != nil {
		return nil, err
	}
	return hpke.NewHybridPrivateKey(pq, ec)
}

// Public returns the public half of Key, which every node has. It can create backups, but not open them.
func (c *Code) Public() ([]byte, error) {
	key, err := c.Key()
	if err != nil {
		return nil, err
	}
	return key.PublicKey().Bytes(), nil
}

// Digest returns the name by which a backup refers to the public key that it was sealed with.
func Digest(public []byte) string {
	sum := sha256.Sum256(public)
	return hex.EncodeToString(sum[:])
}

// Vouch confirms, for anyone who has the code, that a cluster has this owner certificate. So the code decides which backups
// are genuine, not the place where they are stored.
func (c *Code) Vouch(cluster string, owner []byte) ([]byte, error) {
	key, err := c.Derive("vouch", 32)
	if err != nil {
		return nil, err
	}
	defer clear(key)
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(cluster + "\n"))
	mac.Write(owner)
	return mac.Sum(nil), nil
}

// ErrCode means that a recovery code does not open a backup.
var ErrCode = errors.New("this recovery code does not open this backup: " +
	"a character is wrong, or the backup was created with an earlier code or by another cluster")

// ErrOwner means that the recovery code opens a backup, but does not confirm its signer.
var ErrOwner = errors.New("this recovery code does not confirm the owner certificate in this backup: " +
	"the backup is forged, or the cluster got a new owner and nobody entered the recovery code after that")

// Share returns the private half of the key that opens the recovery code's share of the backup key: a scalar on P-521, for
// the HSM's worker. The caller must clear it.
func (c *Code) Share() ([]byte, error) {
	scalar, err := c.Derive("P-521", 65)
	if err != nil {
		return nil, err
	}
	defer clear(scalar)
	return append(make([]byte, 1, 66), scalar...), nil // less than the curve's order, whatever the code
}

// SharePoint returns the public half, for which the share is locked.
func (c *Code) SharePoint() ([]byte, error) {
	scalar, err := c.Share()
	if err != nil {
		return nil, err
	}
	defer clear(scalar)
	key, err := ecdh.P521().NewPrivateKey(scalar)
	if err != nil {
		return nil, err
	}
	return key.PublicKey().Bytes(), nil
}
