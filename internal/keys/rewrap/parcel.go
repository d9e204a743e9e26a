// Package rewrap moves wrapped keys between a token and a receiver that need not have a scheme in common: the backup key, or a
// master escrow key. Only package keys change their wrapping, always inside a token. DESIGN.md has the reasons.
package rewrap

import (
	"context"

	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/syncpkg"
)

// A Parcel holds keys under one package key, which is wrapped for one Address.
type Parcel struct {
	Ephemeral  []byte // none by RSA
	PackageKey []byte
	Bond       []byte // for an Address that is Bonded
	Keys       []syncpkg.Key
}

// An Address identifies the receiver for which a package key is wrapped, and the package.
type Address struct {
	Header    syncpkg.Header
	Receiver  string
	Transport []byte // uncompressed P-521 point, or SubjectPublicKeyInfo of an RSA key
	Bonded    bool   // an RSA key gets a bond, which ties the package key to this address as ECDH does
}

const pointSize = 133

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

func (a Address) context(ephemeral []byte) []byte {
	c := a.Header.Context(a.Receiver, a.Transport, ephemeral)
	return c[:]
}

// Wrap wraps the package key of an export for the address.
func (a Address) Wrap(ctx context.Context, exp *hsm.Export) (p Parcel, err error) {
	to := hsm.Receiver{Transport: a.Transport}
	if SchemeOf(a.Transport) == hsm.Scheme {
		p.Ephemeral, to.Context = exp.Ephemeral, a.context(exp.Ephemeral)
	}
	if p.PackageKey, err = exp.Address(ctx, to); err == nil {
		p.Bond, err = a.Bond(ctx, exp)
	}
	return p, err
}

// Bond returns the expected Parcel.Bond for the package key of an export.
func (a Address) Bond(ctx context.Context, exp *hsm.Export) ([]byte, error) {
	if !a.Bonded || SchemeOf(a.Transport) == hsm.Scheme {
		return nil, nil
	}
	return exp.Bond(ctx, a.context(nil))
}

// Envelope returns what opens a parcel for the address. transport is its private key, where that is on a token.
func (a Address) Envelope(p Parcel, transport hsm.Ref) hsm.Envelope {
	e := hsm.Envelope{Transport: transport, PackageKey: p.PackageKey, Scheme: SchemeOf(a.Transport)}
	if e.Scheme == hsm.Scheme {
		e.Ephemeral, e.Context = p.Ephemeral, a.context(p.Ephemeral)
	}
	return e
}

// Of returns the parcel with the key of an index in the content of a package, for one of its receivers.
func Of(c syncpkg.Content, receiver string, index int) Parcel {
	if !syncpkg.KeyByKey(c.Scheme) {
		wrapped, _ := c.PackageKey(receiver)
		return Parcel{Ephemeral: c.Ephemeral, PackageKey: wrapped, Keys: c.Keys}
	}
	p := Parcel{PackageKey: c.KeyOf(index, receiver), Keys: c.Keys[index : index+1]}
	if c.Scheme == syncpkg.SchemeECDHPerKey {
		p.Ephemeral, p.PackageKey = p.PackageKey[:pointSize], p.PackageKey[pointSize:]
	}
	return p
}

// Split returns all parcels in the content of a package, for one of its receivers.
func Split(c syncpkg.Content, receiver string) (parcels []Parcel) {
	for i := 0; i < len(c.Keys); {
		p := Of(c, receiver, i)
		parcels, i = append(parcels, p), i+len(p.Keys)
	}
	return parcels
}

// Join returns the content of a package with one parcel, or with several of one key each.
func Join(receiver string, parcels []Parcel) syncpkg.Content {
	first := parcels[0]
	if c := syncpkg.UnderWrappingKey(first.Keys); c.WrappingKey() != "" {
		return c
	}
	c := syncpkg.Content{Scheme: syncpkg.SchemeRSA, Ephemeral: []byte{}}
	byECDH := len(first.Ephemeral) > 0
	if len(parcels) == 1 {
		if byECDH {
			c.Scheme, c.Ephemeral = syncpkg.SchemeECDHP521, first.Ephemeral
		}
		c.PackageKeys, c.Keys = []syncpkg.PackageKey{{Receiver: receiver, Wrapped: first.PackageKey}}, first.Keys
		return c
	}
	if c.Scheme = syncpkg.SchemeWhole; byECDH {
		c.Scheme = syncpkg.SchemeECDHPerKey
	}
	var heads []byte
	for _, p := range parcels {
		heads, c.Keys = append(append(heads, p.Ephemeral...), p.PackageKey...), append(c.Keys, p.Keys...)
	}
	c.PackageKeys = []syncpkg.PackageKey{{Receiver: receiver, Wrapped: heads}}
	return c
}

// Select returns the parcels with only the wanted keys, and without those that have none.
func Select(parcels []Parcel, wanted func(syncpkg.Key) bool) (some []Parcel) {
	for _, p := range parcels {
		all := p.Keys
		p.Keys = nil
		for _, k := range all {
			if wanted(k) {
				p.Keys = append(p.Keys, k)
			}
		}
		if len(p.Keys) > 0 {
			some = append(some, p)
		}
	}
	return some
}
