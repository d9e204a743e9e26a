package issuing

import (
	"cmp"
	"hash/maphash"
	"slices"
	"time"

	"github.com/keyferry/keyferry/cluster/state"
	"github.com/keyferry/keyferry/hsm"
	"github.com/keyferry/keyferry/node/keys/keyforms"
)

// A Task is a certificate that users have to create or renew.
type Task struct {
	Slot        string    `json:"slot"`
	Label       string    `json:"label"`
	Fingerprint string    `json:"fingerprint"`
	Ends        time.Time `json:"not_after,omitzero"` // of its certificate; zero where it waits for its first one
}

// A certificate becomes a task this long before it expires, but only in the last third of its life. A CA certifies nothing beyond
// its own expiry, so it is renewed early. One that expired long ago belongs to a key that is kept but not used.
const (
	renewCA        = 180 * 24 * time.Hour
	renewOther     = 30 * 24 * time.Hour
	expiredTaskAge = 30 * 24 * time.Hour
)

type slotCertificates struct {
	known   map[uint64]*Brief // by a hash of the certificate, so that a change in a slot with thousands of keys costs no parsing
	catalog Catalog
	tasks   []task

	importExpiry time.Time // of the import key that expires first
}

type task struct {
	Task
	label string // CKA_LABEL, byte for byte
	brief *Brief // nil while the key awaits a certificate
}

// Saw updates the catalog and the tasks of a slot from a listing of its token.
func (i *Issuing) Saw(slot string, o hsm.Objects) {
	i.cacheMu.Lock()
	defer i.cacheMu.Unlock()
	before := i.bySlot[slot].known
	now := slotCertificates{known: map[uint64]*Brief{}, catalog: Catalog{}, importExpiry: firstExpiry(o)}

	byID := map[string][]hsm.Certificate{}
	briefs := map[string][]*Brief{}
	for _, c := range o.Certificates {
		print := maphash.Bytes(i.seed, c.DER)
		b, ok := before[print]
		if !ok {
			b = briefOf(c.DER)
		}
		byID[string(c.ID)] = append(byID[string(c.ID)], c)
		now.known[print] = b
		if b != nil {
			now.catalog.Add(b)
			briefs[string(c.ID)] = append(briefs[string(c.ID)], b)
		}
	}

	for _, k := range o.Keys {
		awaits := awaitsCertificate(hsm.Objects{Certificates: byID[string(k.ID)]}, k)
		if !awaits && len(briefs[string(k.ID)]) == 0 {
			continue
		}

		one := task{label: k.Label, Task: Task{Slot: slot, Label: cmp.Or(hsm.Shown(k.Label), hsm.Shown(k.Alias)), Fingerprint: keyforms.Fingerprint(k)}}
		for _, b := range briefs[string(k.ID)] {
			outranks := one.brief == nil || one.brief.Placeholder || (!b.Placeholder && b.Ends.After(one.Ends))
			if b.Key == one.Fingerprint && outranks {
				one.Ends = b.Ends
				one.brief = b
			}
		}

		if awaits || !one.Ends.IsZero() {
			now.tasks = append(now.tasks, one)
		}
	}

	i.bySlot[slot] = now
}

// Tasks returns the due tasks on this node's tokens in some slots by expiry, followed by the keys that await their first certificate.
func (i *Issuing) Tasks(slots ...string) []Task {
	now := i.h.Now()
	i.cacheMu.Lock()
	defer i.cacheMu.Unlock()

	list := []Task{}
	for _, slot := range slots {
		for _, t := range i.bySlot[slot].tasks {
			if t.brief == nil || t.brief.NeedsRenewal(now) {
				list = append(list, t.Task)
			}
		}
	}

	slices.SortStableFunc(list, func(a, b Task) int {
		if a.Ends.IsZero() != b.Ends.IsZero() {
			return map[bool]int{true: 1, false: -1}[a.Ends.IsZero()]
		}
		return cmp.Or(a.Ends.Compare(b.Ends), cmp.Compare(a.Label, b.Label))
	})
	return list
}

// Label returns the CKA_LABEL that this node last read of a key that has or awaits a certificate. It is empty for other keys.
func (i *Issuing) Label(slot, fingerprint string) string {
	i.cacheMu.Lock()
	defer i.cacheMu.Unlock()
	for _, t := range i.bySlot[slot].tasks {
		if t.Fingerprint == fingerprint {
			return t.label
		}
	}
	return ""
}

// A CA is a key on this node that can certify others.
type CA struct {
	Slot        string    `json:"slot"`
	Label       string    `json:"label"`
	Fingerprint string    `json:"fingerprint"`
	Ends        time.Time `json:"not_after"`
	Revoked     bool      `json:"revoked,omitempty"` // this cluster has revoked its certificate, or one above it
}

// CAs returns the keys in some slots that can certify others. Revoked ones come last.
func (i *Issuing) CAs(slots ...string) []CA {
	s := i.h.State()
	now := i.h.Now()
	i.cacheMu.Lock()
	defer i.cacheMu.Unlock()

	list := []CA{}
	for _, slot := range slots {
		named := map[string][]*Brief{}
		for _, b := range i.bySlot[slot].catalog {
			named[b.CAName] = append(named[b.CAName], b)
		}
		for _, t := range i.bySlot[slot].tasks {
			if t.brief != nil && t.brief.CA && now.Before(t.Ends) {
				list = append(list, CA{slot, t.Label, t.Fingerprint, t.Ends, chainRevoked(s, t.brief, named, map[*Brief]bool{})})
			}
		}
	}

	usable := slices.DeleteFunc(slices.Clone(list), func(ca CA) bool { return ca.Revoked })
	return append(usable, slices.DeleteFunc(list, func(ca CA) bool { return !ca.Revoked })...)
}

// chainRevoked reports whether a certificate is revoked, or every known chain above it is. named has the certificates of CAs by Brief.CAName,
// and seen caches the results.
func chainRevoked(s *state.State, b *Brief, named map[string][]*Brief, seen map[*Brief]bool) bool {
	if revoked, known := seen[b]; known {
		return revoked
	}
	seen[b] = false // CAs can certify each other
	issuers := named[b.Issuer]
	seen[b] = b.RevocationIn(s) != nil ||
		(b.Issuer != b.CAName && len(issuers) > 0 && !slices.ContainsFunc(issuers, func(o *Brief) bool { return !chainRevoked(s, o, named, seen) }))
	return seen[b]
}
