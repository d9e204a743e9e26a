package issuing

import (
	"cmp"
	"hash/maphash"
	"slices"
	"sync"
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
	now := slotCertificates{known: map[uint64]*Brief{}, catalog: Catalog{}}

	byID := map[string][]hsm.Certificate{}
	briefs := map[string][]*Brief{}
	for _, c := range o.Certificates {
		print := maphash.Bytes(i.seed, c.DER)
		b, ok := before[print]
		if !ok {
			b = ProvableBriefOf(c.DER)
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
	s := i.h.State()
	now := i.h.Now()
	i.cacheMu.Lock()
	defer i.cacheMu.Unlock()

	hierarchy := sync.OnceValue(func() *Hierarchy { return i.hierarchy(s, now) })
	list := []Task{}
	for _, slot := range slots {
		for _, t := range i.bySlot[slot].tasks {
			if t.brief == nil || (t.brief.NeedsRenewal(now) && !hierarchy().Rejected(t.brief)) {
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
	Revoked     bool      `json:"revoked,omitempty"` // its certificate or one above it is revoked, or its key is compromised
}

// CAs returns the keys in some slots that can certify others. Revoked ones come last.
func (i *Issuing) CAs(slots ...string) []CA {
	s := i.h.State()
	now := i.h.Now()
	i.cacheMu.Lock()
	defer i.cacheMu.Unlock()

	hierarchy := i.hierarchy(s, now)
	list := []CA{}
	for _, slot := range slots {
		for _, t := range i.bySlot[slot].tasks {
			if t.brief != nil && t.brief.CA && now.Before(t.Ends) {
				list = append(list, CA{slot, t.Label, t.Fingerprint, t.Ends, hierarchy.Rejected(t.brief)})
			}
		}
	}

	usable := slices.DeleteFunc(slices.Clone(list), func(ca CA) bool { return ca.Revoked })
	return append(usable, slices.DeleteFunc(list, func(ca CA) bool { return !ca.Revoked })...)
}

// hierarchy returns the CAs on this node's tokens. The caller holds cacheMu.
func (i *Issuing) hierarchy(s *state.State, now time.Time) *Hierarchy {
	h := NewHierarchy(s, now)
	for _, slot := range i.bySlot {
		h.AddCatalog(slot.catalog)
		for _, t := range slot.tasks {
			if t.brief != nil {
				h.AddCurrent(t.brief)
			}
		}
	}
	return h
}
