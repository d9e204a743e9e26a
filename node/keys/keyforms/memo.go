package keyforms

import (
	"slices"

	"github.com/keyferry/keyferry/cluster/model"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/identity"
)

// A Memo caches the conversion of a token's last listing, so that one new key among thousands is cheap. The zero value is ready to use.
type Memo struct {
	certificateIndex *CertificateIndex
	keys             map[hsm.Ref]*memoEntry

	changed  []string // see Changed
	composed []string // the keys of the last listing that depend on more than their memoEntry
}

type memoEntry struct {
	from heldInputs
	held model.Held
}

// heldInputs holds all inputs of heldOf.
type heldInputs struct {
	key       hsm.Key
	beside    []hsm.Certificate // the key's certificates and their issuers
	misplaced []hsm.Certificate // those of other keys on the token that have its ID
	unkept    hsm.Unkept
}

func (in *heldInputs) equal(other *heldInputs) bool {
	return in.key.Equal(&other.key) && slices.EqualFunc(in.beside, other.beside, hsm.Certificate.Equal) &&
		slices.EqualFunc(in.misplaced, other.misplaced, hsm.Certificate.Equal) && in.unkept == other.unkept
}

// Held returns the same as the function Held, with the certificates of s already parsed.
func (x *CertificateIndex) Held(o hsm.Objects) map[string]model.Held {
	return (&Memo{certificateIndex: x}).Held(o)
}

// Held returns the same as the function Held.
func (m *Memo) Held(o hsm.Objects) map[string]model.Held {
	index := m.certificateIndex.Next(o)
	before := m.keys
	astray := index.misfiled(o)

	m.certificateIndex, m.keys = index, make(map[hsm.Ref]*memoEntry, len(o.Keys))
	m.changed = m.composed
	m.composed = nil
	reused := 0
	held := make(map[string]model.Held, len(o.Keys))
	for _, key := range o.Keys {
		if identity.IsOwn(key.ID) {
			continue
		}

		key = Known(key)
		beside := index.Of(key)
		from := heldInputs{key, beside, index.misplaced(key, beside), o.Unkept}
		d := before[key.Ref]
		if d == nil || !d.from.equal(&from) {
			d = &memoEntry{from, heldOf(from, index.Copied(key))}
			m.changed = append(m.changed, d.held.Fingerprint)
		} else if m.keys[key.Ref] == nil {
			reused++
		}

		m.keys[key.Ref] = d
		h := d.held
		if certs := astray[string(key.Public)]; len(certs) > 0 {
			h.Astray = Certs(certs)
			m.composed = append(m.composed, h.Fingerprint)
		}

		// The token has several objects of this key. The first one without an obstacle is described and copied, and Extra counts those under
		// other names. The key is protected only if all of its objects are.
		if other, twice := held[h.Fingerprint]; twice {
			extra := other.Extra
			if other.ID != h.ID || other.Label != h.Label {
				extra++
			}
			protected := h.Protected && other.Protected
			if other.Obstacle == "" {
				h = other
			}
			h.Protected = protected
			h.Born = h.Born && protected
			h.Extra = extra
			m.composed = append(m.composed, h.Fingerprint)
		}

		held[h.Fingerprint] = h
	}

	m.changed = append(m.changed, m.composed...)
	if reused < len(before) {
		m.noteReplaced(before)
	}
	return held
}

// noteReplaced adds the keys of an earlier listing that are gone or have changed, perhaps in their fingerprint.
func (m *Memo) noteReplaced(before map[hsm.Ref]*memoEntry) {
	for ref, d := range before {
		if m.keys[ref] != d {
			m.changed = append(m.changed, d.held.Fingerprint)
		}
	}
}

// Changed returns the fingerprints of the keys in which the last two results of Held may differ, perhaps with duplicates.
func (m *Memo) Changed() []string { return m.changed }

// CertificateIndex returns the certificates of the last listing. It stays unchanged by later ones.
func (m *Memo) CertificateIndex() *CertificateIndex { return m.certificateIndex }

// Refs returns the keys of the last listing that have some fingerprints.
func (m *Memo) Refs(fingerprints []string) (refs []hsm.Ref) {
	wanted := make(map[string]bool, len(fingerprints))
	for _, fp := range fingerprints {
		wanted[fp] = true
	}
	for ref, d := range m.keys {
		if wanted[d.held.Fingerprint] {
			refs = append(refs, ref)
		}
	}
	return refs
}
