package register

import (
	"cmp"

	"github.com/keyferry/keyferry/node/keys/issuing"
)

// Two CAs can have one name. So a name gives only the text for an issuer, and the key comes from the cluster's record of a certificate or
// from its authority key identifier.

// A keyID identifies a CA key as the certificates below it do: by the digests of the CA's name and of its key identifier.
type keyID struct{ name, id string }

// An issuerRef is what the certificates with one Issuer have in common.
type issuerRef struct {
	name string // digest
	key  KeyRef
}

type issuerIndex struct {
	*Register
	subjects map[string]string // by digest
	keys     map[keyID]string  // fingerprints
	issuers  map[issuerRef]*Issuer
}

func (r *Register) findIssuers() {
	r.byKey = map[string]*Certificate{}
	x := issuerIndex{Register: r, subjects: map[string]string{}, keys: map[keyID]string{}, issuers: map[issuerRef]*Issuer{}}
	for _, c := range r.All {
		if c.brief != nil {
			x.learn(c)
		}
	}

	for _, c := range r.All {
		if c.brief != nil && (!c.brief.Placeholder || c.Kind == Signed) {
			x.resolve(c)
		}
	}
}

func (x issuerIndex) learn(c *Certificate) {
	b := c.brief
	if b.IssuerName != "" {
		x.subjects[b.Issuer] = b.IssuerName
	}
	if b.CAName == "" {
		return
	}

	x.subjects[b.CAName] = b.Subject
	if b.KeyID != "" {
		x.keys[keyID{b.CAName, b.KeyID}] = b.Key
	}
	if best := x.byKey[b.Key]; best == nil || x.rank(c) > x.rank(best) {
		x.byKey[b.Key] = c
	}
}

// rank is highest for the certificate that best stands for its key.
func (x issuerIndex) rank(c *Certificate) int {
	switch {
	case c.IsCurrent() && x.s.State.CRLs[c.Key].Slot == c.Slot: // a key can be in several slots
		return 4
	case c.IsCurrent():
		return 3
	case c.Kind == OfKey:
		return 2
	case c.retired == "" && !c.HasLater:
		return 1
	}
	return 0
}

func (x issuerIndex) resolve(c *Certificate) {
	b := c.brief
	key := c.signer
	switch {
	case key.Key != "":
		c.parent = x.byKey[key.Key]
	case b.LooksSelfSigned():
		c.SelfSigned = true
	case b.Authority != "":
		c.parent = x.byKey[x.keys[keyID{b.Issuer, b.Authority}]]
	}
	if key.Key == "" && c.parent != nil && c.parent.Kind == OfKey {
		key = KeyRef{c.parent.Slot, c.parent.Key}
	}

	c.Issuer = x.issuer(issuerRef{b.Issuer, key})
	open := c.Revoked == nil || c.State == OnHold
	c.Revocable = c.Issuer != nil && c.Issuer.revokes && open && key.Key != b.Key && x.s.Now.Before(c.Until)
}

// issuer returns nil if neither the name nor the key is known.
func (x issuerIndex) issuer(ref issuerRef) *Issuer {
	if i, found := x.issuers[ref]; found {
		return i
	}

	subject := x.subjects[ref.name]
	if subject == "" && ref.key.Key == "" {
		return nil
	}

	i := &Issuer{Name: cmp.Or(commonName(subject), subject), Subject: subject, Slot: ref.key.Slot, Key: ref.key.Key}
	if i.Key != "" {
		label, held := issuing.KeyLabel(x.s.State, i.Slot, i.Key)
		_, err := x.s.State.CRLOf(i.Slot, i.Key)
		i.Label = label
		i.Name = cmp.Or(i.Name, "key "+label)
		i.revokes = held && err == nil
	}
	x.issuers[ref] = i
	return i
}
