package issuing

import (
	"cmp"
	"slices"
	"time"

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

	compromised map[string][]compromise // by fingerprint
}

// An issuerRef is how a certificate names the key that has signed it.
type issuerRef struct{ name, keyID, key string }

// NewHierarchy returns a Hierarchy without certificates. Add all of them before the first question.
func NewHierarchy(s *state.State, now time.Time) *Hierarchy {
	return &Hierarchy{s: s, now: now, named: map[string][]*Brief{}, current: map[string][]string{}, above: map[issuerRef]*RevokedCA{},
		compromised: recordedCompromises(s.Whole())}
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
	compromised := earliestOf(h.compromised[ca.Key], func(c compromise) bool { return c.stopsCA(h.s.Whole(), ca) })
	if r := cmp.Or(ca.RevocationIn(h.s), compromised); r != nil {
		return &RevokedCA{Name: cmp.Or(ca.Name, ca.Subject), Revoked: *r}
	}
	if ca.LooksSelfSigned() {
		return nil
	}
	return h.Above(ca, "")
}

// Rejected reports whether a certificate is revoked, is below a revoked CA, or has a compromised key. Its renewal is then no remedy.
func (h *Hierarchy) Rejected(b *Brief) bool { return h.revocationOf(b) != nil }

// Compromise returns the revocation which has declared a key compromised for all slots, or nil. Unlike compromiseIn, it is quick enough
// for all keys of a cluster, because it parses no certificates to find a compromise.
func (h *Hierarchy) Compromise(fingerprint string) *Revoked {
	return earliestOf(h.compromised[fingerprint], func(c compromise) bool { return c.barsEverywhere(h.s.Whole()) })
}
