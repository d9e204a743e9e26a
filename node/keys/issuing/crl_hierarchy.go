package issuing

import (
	"cmp"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/cluster/state"
)

// A RevokedCA is the revoked CA above a certificate.
type RevokedCA struct {
	Name string `json:"name"` // the common name, or else the subject
	Revoked
}

// A Hierarchy finds the revoked CAs above certificates. It needs no token, and is not safe for concurrent use.
type Hierarchy struct {
	s   *state.State
	now time.Time

	named   map[string][]*Brief // the certificates of CAs, by CAName
	current map[string][]string // the digests of the certificates that keys of the cluster use, by fingerprint
	above   map[issuerRef]*RevokedCA

	compromised map[string]*Revoked // by fingerprint
}

// An issuerRef is how a certificate names the key that has signed it.
type issuerRef struct{ name, keyID, key string }

// NewHierarchy returns a Hierarchy without certificates. Add all of them before the first question.
func NewHierarchy(s *state.State, now time.Time) *Hierarchy {
	return &Hierarchy{s: s, now: now, named: map[string][]*Brief{}, current: map[string][]string{}, above: map[issuerRef]*RevokedCA{},
		compromised: compromisedKeys(s.Whole())}
}

// Add adds a certificate that may be above others, such as one in a chain.
func (h *Hierarchy) Add(b *Brief) {
	if !b.CA {
		return
	}

	list := h.named[b.CAName]
	at, twice := slices.BinarySearchFunc(list, b, func(x, y *Brief) int { return cmp.Compare(x.SHA256, y.SHA256) })
	if !twice {
		h.named[b.CAName] = slices.Insert(list, at, b)
	} else if b.whole != nil {
		list[at] = b
	}
}

// AddCatalog adds the certificates of a token.
func (h *Hierarchy) AddCatalog(c Catalog) {
	for _, b := range c {
		h.Add(b)
	}
}

// AddCurrent adds a certificate that a key of the cluster uses. Its earlier ones, which other chains may still have, then do not count.
func (h *Hierarchy) AddCurrent(b *Brief) {
	if b.CA {
		h.Add(b)
		h.current[b.Key] = append(h.current[b.Key], b.SHA256)
	}
}

// Above returns the revoked CA above a certificate, or nil if some chain of it has none. signer is the fingerprint of the key that has signed
// the certificate, or empty if that is not recorded.
func (h *Hierarchy) Above(b *Brief, signer string) *RevokedCA {
	ref := issuerRef{b.Issuer, b.Authority, signer}
	if found, known := h.above[ref]; known {
		return found.unlessRoot(b)
	}

	h.above[ref] = nil // CAs can certify each other
	var revoked *RevokedCA
	for _, ca := range h.named[ref.name] {
		if !h.standsFor(ca, ref) {
			continue
		}

		found := h.revocationOf(ca)
		if found == nil && h.now.Before(ca.Ends) {
			return nil
		}
		revoked = cmp.Or(revoked, found)
	}

	h.above[ref] = revoked
	return revoked.unlessRoot(b)
}

// unlessRoot returns nil for a root, which is not below itself.
func (r *RevokedCA) unlessRoot(b *Brief) *RevokedCA {
	if b.LooksSelfSigned() {
		return nil
	}
	return r
}

// standsFor reports whether ca is a certificate in use of the key that ref names.
func (h *Hierarchy) standsFor(ca *Brief, ref issuerRef) bool {
	if current := h.current[ca.Key]; len(current) > 0 && !slices.Contains(current, ca.SHA256) {
		return false
	}
	if ref.key != "" {
		return ca.Key == ref.key
	}
	return ref.keyID == "" || ca.KeyID == "" || ca.KeyID == ref.keyID
}

// revocationOf returns the revoked CA at or above ca, or nil.
func (h *Hierarchy) revocationOf(ca *Brief) *RevokedCA {
	if r := cmp.Or(ca.RevocationIn(h.s), h.Compromise(ca.Key)); r != nil {
		return &RevokedCA{Name: cmp.Or(ca.Name, ca.Subject), Revoked: *r}
	}
	if ca.LooksSelfSigned() {
		return nil
	}
	return h.Above(ca, "")
}

// Rejected reports whether a certificate is revoked, is below a revoked CA, or has a compromised key. Its renewal is then no remedy.
func (h *Hierarchy) Rejected(b *Brief) bool { return h.revocationOf(b) != nil }

// Compromise returns the revocation which has declared a key compromised, or nil. Unlike CompromiseOf, it is quick enough for all keys of
// a cluster, because it parses no earlier certificates.
func (h *Hierarchy) Compromise(fingerprint string) *Revoked { return h.compromised[fingerprint] }

// compromisedKeys returns the earliest compromise of each key that a revocation or the record of a signed certificate names.
func compromisedKeys(s *state.State) map[string]*Revoked {
	keys := map[string]*Revoked{}
	add := func(fingerprint string, at time.Time, reason int) {
		if known := keys[fingerprint]; fingerprint != "" && (known == nil || at.Before(known.Time)) {
			keys[fingerprint] = &Revoked{Time: at, Reason: model.RevocationReasons[reason]}
		}
	}

	unnamed := false
	for _, l := range s.CRLs {
		for _, r := range l.Revocations {
			add(r.Compromised, r.Time, r.Reason)
			unnamed = unnamed || (r.Compromised == "" && r.IsCompromise())
		}
	}
	for _, w := range s.Watched {
		for _, e := range w.List.Entries {
			if e.Compromises() {
				add(e.Key, e.Time, e.Reason)
			}
		}
	}
	if !unnamed {
		return keys
	}

	for _, c := range s.Issued {
		if r, revoked := s.CRLs[c.Key].Revocation(c.Serial); revoked && r.IsCompromise() {
			add(c.Certified, r.Time, r.Reason)
		}
	}
	return keys
}
