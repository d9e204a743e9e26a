// Package domainkey wraps the secrets of a key domain for the backup key, and opens them with it. Inside tokens they are package
// keys, so the daemon never has a domain key. node/domains/DESIGN.md has the design.
package domainkey

import (
	"cmp"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"

	"github.com/keyferry/keyferry/backup"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/keys/rewrap"
	"github.com/keyferry/keyferry/syncpkg"
)

// For returns the address of a domain key for a transport key, or for the backup key.
func For(domain string, transport []byte) rewrap.Address {
	return rewrap.Address{Header: syncpkg.Header{ID: domain}, Receiver: "domain", Transport: transport}
}

// OfficerFor returns the address of the key from which the SO PIN of a node's token is derived.
func OfficerFor(node string, transport []byte) rewrap.Address {
	return rewrap.Address{Header: syncpkg.Header{Source: node}, Receiver: "officer", Transport: transport}
}

const pointSize = 133

// Wrap returns the package key of an export for an address: the ephemeral point, and then the wrapped key.
func Wrap(ctx context.Context, key *hsm.Export, to rewrap.Address) ([]byte, error) {
	p, err := to.Wrap(ctx, key)
	return slices.Concat(p.Ephemeral, p.PackageKey), err
}

// Envelope returns what opens a result of Wrap.
func Envelope(at rewrap.Address, wrapped []byte) hsm.Envelope {
	n := min(len(wrapped), pointSize)
	return at.Envelope(rewrap.Bundle{Ephemeral: wrapped[:n], PackageKey: wrapped[n:]}, hsm.Ref{})
}

// Pass wraps a result of Wrap for another transport key.
func Pass(ctx context.Context, by rewrap.Opener, at rewrap.Address, wrapped, transport []byte) ([]byte, error) {
	key, err := by.UnwrapForRewrap(ctx, Envelope(at, wrapped))
	if err != nil {
		return nil, err
	}
	defer key.Close()
	return Wrap(ctx, key, at.Via(transport))
}

// Open opens the key of a domain that is wrapped for a backup key, and verifies its check value. Close the result.
func Open(ctx context.Context, by rewrap.Opener, domain string, public, wrapped []byte) (*hsm.Export, error) {
	key, err := by.UnwrapForRewrap(ctx, Envelope(For(domain, public), wrapped))
	if err != nil {
		return nil, err
	}
	if id, err := key.Domain(ctx); err != nil || id != domain {
		key.Close()
		return nil, cmp.Or(err, errors.New("the key has another check value than the domain"))
	}
	return key, nil
}

// OpenIn opens a domain key as the package key of an export in a token. It passes only through a key that ends with this call, so
// that nothing stored could open it later. Close the result.
func OpenIn(ctx context.Context, token *hsm.Token, by rewrap.Opener, at rewrap.Address, wrapped []byte) (*hsm.Export, error) {
	relay, err := token.Relay(ctx, hsm.Scheme)
	if err != nil {
		return nil, err
	}
	defer relay.Close()
	if wrapped, err = Pass(ctx, by, at, wrapped, relay.Public); err != nil {
		return nil, err
	}
	return relay.UnwrapForRewrap(ctx, Envelope(at.Via(relay.Public), wrapped))
}

// OfficerCode derives an SO PIN of at most limit characters from a key. A limit of 0 is none. The caller clears the result.
func OfficerCode(ctx context.Context, key *hsm.Export, limit int) ([]byte, error) {
	context := sha256.Sum256([]byte("keyferry domain/1 officer"))
	bond, err := key.Bond(ctx, context[:])
	if err != nil {
		return nil, err
	}
	defer clear(bond)

	sum := sha256.Sum256(bond)
	defer clear(sum[:])
	code := hex.AppendEncode(nil, sum[:16])
	if limit > 0 && limit < len(code) {
		clear(code[limit:])
		code = code[:limit]
	}
	return code, nil
}

// A Voucher confirms the domains of one slot for a recovery code. It opens nothing.
type Voucher []byte

// NewVoucher derives the voucher of a slot.
func NewVoucher(code *backup.Code, slot string) (Voucher, error) {
	return code.Vouch("domain", []byte(slot))
}

// Vouch returns the confirmation of a domain whose key is wrapped for a lock.
func (v Voucher) Vouch(domain string, lock, wrapped []byte) []byte {
	mac := hmac.New(sha256.New, v)
	fmt.Fprintf(mac, "%s %x %x", domain, lock, wrapped)
	return mac.Sum(nil)
}

// ErrNotVouched means that a domain was set by somebody without the recovery code.
var ErrNotVouched = errors.New("the recovery code does not confirm this domain, so a node may have forged it")

// Check verifies the confirmation of a domain.
func (v Voucher) Check(domain string, lock, wrapped, vouch []byte) error {
	if !hmac.Equal(v.Vouch(domain, lock, wrapped), vouch) {
		return ErrNotVouched
	}
	return nil
}

// Link encrypts the voucher of a spare code under v, bound to the digest of that code. The link lets the recovery code confirm that the spare
// code is genuine, and confirm a new domain in the spare code's name.
func (v Voucher) Link(spare Voucher, digest string) ([]byte, error) {
	aead, err := v.linkCipher()
	if err != nil {
		return nil, err
	}
	return aead.Seal(nil, nil, spare, []byte(digest)), nil
}

// Linked opens a result of Link.
func (v Voucher) Linked(link []byte, digest string) (Voucher, error) {
	aead, err := v.linkCipher()
	if err != nil {
		return nil, err
	}
	return aead.Open(nil, nil, link, []byte(digest))
}

func (v Voucher) linkCipher() (cipher.AEAD, error) {
	if len(v) == 0 { // anyone could derive that key
		return nil, ErrNotVouched
	}
	key, err := hkdf.Key(sha256.New, v, nil, "keyferry domain/1 spare", 32)
	if err != nil {
		return nil, err
	}
	defer clear(key)
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}
