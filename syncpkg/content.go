package syncpkg

import (
	"crypto/ecdh"
	"errors"
	"slices"

	"github.com/keyferry/keyferry/pki/pubkey"
)

// Content is the encrypted part of a package. Its version is the version of the file.
type Content struct {
	Scheme      string       `json:"scheme"`      // one for which Wraps is true, SchemeCertificates or SchemeAttributes
	Ephemeral   []byte       `json:"ephemeral"`   // the source's ephemeral P-521 point, uncompressed: 133 bytes; none by RSA
	PackageKeys []PackageKey `json:"packageKeys"` // one for each receiver, in the order of the header
	Keys        []Key        `json:"keys"`        // no two of the same fingerprint
}

// PackageKey is the package key, wrapped for one receiver's HSM.
type PackageKey struct {
	Receiver string `json:"receiver"` // node name
	Wrapped  []byte `json:"wrapped"`  // RFC 5649, 40 bytes; by RSA 384 or 512 bytes; where KeyByKey, what KeyOf returns for each of Keys
}

// Certificates returns the content that brings the certificates of private keys to who has the keys.
func Certificates(keys []Key) Content { return unwrapped(SchemeCertificates, keys) }

// Attributes returns the content that brings names, public key objects and certificates to who has the keys.
func Attributes(keys []Key) Content { return unwrapped(SchemeAttributes, keys) }

// UnderWrappingKey returns the content with keys that all have the same Key.WrappingKey.
func UnderWrappingKey(keys []Key) Content {
	return Content{Scheme: SchemeOwner, Ephemeral: []byte{}, PackageKeys: []PackageKey{}, Keys: keys}
}

// WrappingKey returns the name of the wrapping key under SchemeOwner, and otherwise "".
func (c Content) WrappingKey() string {
	if c.Scheme != SchemeOwner || len(c.Keys) == 0 {
		return ""
	}
	return c.Keys[0].WrappingKey
}

func unwrapped(scheme string, keys []Key) Content {
	c := Content{Scheme: scheme, Ephemeral: []byte{}, PackageKeys: []PackageKey{}}
	for _, k := range keys {
		k.Wrapped = []byte{}
		c.Keys = append(c.Keys, k)
	}
	return c
}

// PackageKey returns the wrapped package key for a receiver, or false if there is none.
func (c Content) PackageKey(receiver string) ([]byte, bool) {
	for _, k := range c.PackageKeys {
		if k.Receiver == receiver {
			return k.Wrapped, true
		}
	}
	return nil, false
}

// KeyOf returns the wrapped package key of one of Keys for a receiver, where the scheme is KeyByKey. Under SchemeECDHPerKey its
// ephemeral point comes before it.
func (c Content) KeyOf(i int, receiver string) []byte {
	all, _ := c.PackageKey(receiver)
	size := len(all) / len(c.Keys)
	return all[i*size : (i+1)*size]
}

// decodeContent decodes and checks the plaintext of a package with the header h.
func decodeContent(h Header, version int, plaintext []byte) (Content, error) {
	var c Content
	if err := decodeJSON(plaintext, &c, ""); err != nil {
		return Content{}, h.fail(kindOf(err, ErrContent), "its content: %w", err)
	}
	if err := c.validate(h, version); err != nil {
		return Content{}, err
	}
	return c, nil
}

// version is the lowest version that can say all of it; the newest one where none can, so that its rules say why.
func (c Content) version() int {
	version := 1
	if c.Scheme == SchemeAttributes {
		version = 2
	}
	for _, k := range c.Keys {
		version = max(version, k.Version())
	}
	return version
}

func (c Content) validate(h Header, version int) error {
	var err error
	switch {
	case c.Scheme == SchemeOwner:
		if !blank(c.Ephemeral) || c.PackageKeys == nil || len(c.PackageKeys) > 0 || c.WrappingKey() == "" {
			err = h.fail(ErrContent, "its scheme takes a wrapping key, and neither an ephemeral key nor package keys")
		}
	case Wraps(c.Scheme):
		err = c.validateWrapping(h)
	case c.Scheme == SchemeCertificates, c.Scheme == SchemeAttributes && version >= 2:
		if !blank(c.Ephemeral) || c.PackageKeys == nil || len(c.PackageKeys) > 0 {
			err = h.fail(ErrContent, "it brings no key material, and has an ephemeral key or package keys all the same")
		}
	default:
		err = h.fail(ErrUnsupported, "its keys are wrapped by the scheme %.80q, unknown to this Keyferry: "+
			"update this node first",
			c.Scheme)
	}
	if err != nil {
		return err
	}
	if len(c.Keys) > MaxKeys {
		return h.fail(ErrTooLarge, "it has %d keys, more than the %d allowed: split them over several packages",
			len(c.Keys), MaxKeys)
	}
	if len(c.Keys) != h.Keys {
		return h.fail(ErrContent, "it has %d keys, and its header says %d", len(c.Keys), h.Keys)
	}
	return c.validateKeys(h, version)
}

// validateWrapping checks what opens the keys.
func (c Content) validateWrapping(h Header) error {
	sizes, allowed, each := []int{wrappedKey}, "40", 1
	if c.Scheme != SchemeECDHP521 {
		sizes, allowed = rsaTransport, "384 or 512"
		if c.Scheme == SchemeECDHPerKey {
			sizes, allowed = []int{p521Point + wrappedKey}, "173"
		}
		if !blank(c.Ephemeral) {
			return h.fail(ErrContent, "it has an ephemeral key, which its scheme does not use")
		}
	} else if err := checkPoint(c.Ephemeral); err != nil {
		return h.fail(ErrContent, "its ephemeral key is not a P-521 point: %w", err)
	}
	if !slices.EqualFunc(c.PackageKeys, h.Receivers, func(k PackageKey, r string) bool { return k.Receiver == r }) {
		return h.fail(ErrContent, "its package keys are not for the header's receivers, in their order")
	}
	if KeyByKey(c.Scheme) {
		allowed, each = allowed+" for each key", max(len(c.Keys), 1)
		if len(h.Receivers) != 1 {
			return h.fail(ErrContent, "it has %d receivers, and its scheme allows one", len(h.Receivers))
		}
	}
	for _, k := range c.PackageKeys {
		if len(k.Wrapped)%each != 0 || !slices.Contains(sizes, len(k.Wrapped)/each) {
			return h.fail(ErrContent, "the package key for %s has %d bytes and must have %s",
				k.Receiver, len(k.Wrapped), allowed)
		}
	}
	for i := 0; c.Scheme == SchemeECDHPerKey && i < len(c.Keys); i++ {
		if err := checkPoint(c.KeyOf(i, h.Receivers[0])[:p521Point]); err != nil {
			return h.fail(ErrContent, "the ephemeral key of key %d is not a P-521 point: %w", i+1, err)
		}
	}
	return nil
}

// blank tells whether b is written as "", the one form of bytes that are not there.
func blank(b []byte) bool { return b != nil && len(b) == 0 }

func (c Content) validateKeys(h Header, version int) error {
	seen := make(map[string]int, len(c.Keys))
	for i, k := range c.Keys {
		if err := k.validate(version, c.Scheme); err != nil {
			return h.fail(ErrContent, "key %d (id %.40s, label %.80q): %w", i+1, k.ID, k.Label, err)
		}
		if k.WrappingKey != c.WrappingKey() {
			return h.fail(ErrContent, "key %d names a wrapping key that is not that of the package", i+1)
		}
		f := k.Fingerprint()
		if j, twice := seen[f]; twice {
			return h.fail(ErrContent, "keys %d and %d are the same key (fingerprint %s)", j, i+1, f)
		}
		seen[f] = i + 1
	}
	return nil
}

// checkTransport checks the public transport key of a receiver.
func checkTransport(scheme string, key []byte) error {
	if scheme == SchemeOwner && key != nil {
		return checkText(string(key), MaxLabel)
	}
	if scheme != SchemeRSA {
		return checkPoint(key)
	}
	k, err := pubkey.Parse(key)
	if err != nil {
		return err
	}
	if k.Type != pubkey.RSA || !slices.Contains(rsaTransport, k.Bits/8) || k.Bits%8 != 0 {
		return errors.New("is no RSA key of 3072 or 4096 bits")
	}
	return nil
}

// checkPoint checks that p is an uncompressed point on P-521, and not the one at infinity.
func checkPoint(p []byte) error {
	_, err := ecdh.P521().NewPublicKey(p)
	return err
}
