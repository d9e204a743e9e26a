// This file has the forms of wrapped keys and of their receivers, and converts between them and the content of a package (see
// syncpkg).

package rewrap

import (
	"context"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/syncpkg"
)

// A Bundle holds keys under one package key, which is wrapped for one Address.
type Bundle struct {
	Ephemeral  []byte // the sender's public key for ECDH; empty with RSA
	PackageKey []byte // wrapped
	Bond       []byte // only for an Address that is Bonded
	Keys       []syncpkg.Key
}

// An Address identifies the receiver for which a package key is wrapped, and the package.
type Address struct {
	Header    syncpkg.Header
	Receiver  string
	Transport []byte // uncompressed P-521 point, or SubjectPublicKeyInfo of an RSA key

	// Bonded asks for a bond if Transport is an RSA key: the context of the address, wrapped under the package key. It ties the
	// package key to this address, as the key derivation does with ECDH.
	Bonded bool
}

const pointSize = 133 // of an uncompressed P-521 point

// SchemeOf returns the scheme of a public transport key: hsm.Scheme or hsm.SchemeRSA.
func SchemeOf(transport []byte) string {
	if len(transport) == pointSize {
		return hsm.Scheme
	}
	return hsm.SchemeRSA
}

// Via returns the address with another transport key.
func (a Address) Via(transport []byte) Address {
	return Address{Header: a.Header, Receiver: a.Receiver, Transport: transport}
}

// context returns the digest that binds a wrapped package key to the package, the receiver and both public keys.
func (a Address) context(ephemeral []byte) []byte {
	c := a.Header.Context(a.Receiver, a.Transport, ephemeral)
	return c[:]
}

// Wrap wraps the package key of an export for the address.
func (a Address) Wrap(ctx context.Context, exp *hsm.Export) (b Bundle, err error) {
	to := hsm.Receiver{Transport: a.Transport}
	if SchemeOf(a.Transport) == hsm.Scheme {
		to.Context = a.context(exp.Ephemeral)
		b.Ephemeral = exp.Ephemeral
	}

	b.PackageKey, err = exp.Address(ctx, to)
	if err != nil {
		return b, err
	}
	b.Bond, err = a.Bond(ctx, exp)
	return b, err
}

// Bond returns the expected Bundle.Bond for the package key of an export.
func (a Address) Bond(ctx context.Context, exp *hsm.Export) ([]byte, error) {
	if !a.Bonded || SchemeOf(a.Transport) == hsm.Scheme {
		return nil, nil
	}
	return exp.Bond(ctx, a.context(nil))
}

// Envelope returns what a token needs to unwrap the package key of a bundle for this address. transport is the private key of the
// address, if that is an object on the token.
func (a Address) Envelope(b Bundle, transport hsm.Ref) hsm.Envelope {
	e := hsm.Envelope{Transport: transport, PackageKey: b.PackageKey, Scheme: SchemeOf(a.Transport)}
	if e.Scheme == hsm.Scheme {
		e.Context = a.context(b.Ephemeral)
		e.Ephemeral = b.Ephemeral
	}
	return e
}

// Of returns the bundle that contains c.Keys[index], for one receiver of the package.
func Of(c syncpkg.Content, receiver string, index int) Bundle {
	if !syncpkg.KeyByKey(c.Scheme) {
		wrapped, _ := c.PackageKey(receiver)
		return Bundle{Ephemeral: c.Ephemeral, PackageKey: wrapped, Keys: c.Keys}
	}
	b := Bundle{PackageKey: c.KeyOf(index, receiver), Keys: c.Keys[index : index+1]}
	if c.Scheme == syncpkg.SchemeECDHPerKey {
		b.Ephemeral = b.PackageKey[:pointSize]
		b.PackageKey = b.PackageKey[pointSize:]
	}
	return b
}

// Split returns all bundles in the content of a package, for one of its receivers.
func Split(c syncpkg.Content, receiver string) (bundles []Bundle) {
	for i := 0; i < len(c.Keys); {
		b := Of(c, receiver, i)
		bundles = append(bundles, b)
		i += len(b.Keys)
	}
	return bundles
}

// Join returns the content of a package with one bundle, or with several of one key each.
func Join(receiver string, bundles []Bundle) syncpkg.Content {
	first := bundles[0]
	if c := syncpkg.UnderWrappingKey(first.Keys); c.WrappingKey() != "" {
		return c
	}

	c := syncpkg.Content{Scheme: syncpkg.SchemeRSA, Ephemeral: []byte{}}
	byECDH := len(first.Ephemeral) > 0
	if len(bundles) == 1 {
		if byECDH {
			c.Scheme = syncpkg.SchemeECDHP521
			c.Ephemeral = first.Ephemeral
		}
		c.PackageKeys = []syncpkg.PackageKey{{Receiver: receiver, Wrapped: first.PackageKey}}
		c.Keys = first.Keys
		return c
	}

	// Each key has its own package key. Those are stored one after the other.
	c.Scheme = syncpkg.SchemeWhole
	if byECDH {
		c.Scheme = syncpkg.SchemeECDHPerKey
	}
	var packageKeys []byte
	for _, b := range bundles {
		packageKeys = append(packageKeys, b.Ephemeral...)
		packageKeys = append(packageKeys, b.PackageKey...)
		c.Keys = append(c.Keys, b.Keys...)
	}
	c.PackageKeys = []syncpkg.PackageKey{{Receiver: receiver, Wrapped: packageKeys}}
	return c
}

// Select returns the bundles with only the wanted keys, and without those that have none.
func Select(bundles []Bundle, wanted func(syncpkg.Key) bool) (selected []Bundle) {
	for _, b := range bundles {
		all := b.Keys
		b.Keys = nil
		for _, k := range all {
			if wanted(k) {
				b.Keys = append(b.Keys, k)
			}
		}
		if len(b.Keys) > 0 {
			selected = append(selected, b)
		}
	}
	return selected
}
