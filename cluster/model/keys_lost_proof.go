package model

import "time"

// A Period includes both its ends.
type Period struct{ From, To time.Time }

func (p Period) Has(t time.Time) bool { return !t.Before(p.From) && !t.After(p.To) }

func (p Period) Widened(by time.Duration) Period { return Period{p.From.Add(-by), p.To.Add(by)} }

// A likeness is what a key keeps when it gets another fingerprint. An unverified key that is renamed keeps only its class. A key that gains
// or loses the proof of its identity keeps its ID or its label.
type likeness struct {
	class, id, label string
	verified         bool // under the new fingerprint
}

// SuccessorCounts counts the new keys of a token that may be earlier ones under another fingerprint.
type SuccessorCounts map[likeness]int

// SuccessorsIn counts the keys that were first reported in a period.
func (i Inventory) SuccessorsIn(p Period) SuccessorCounts {
	counts := SuccessorCounts{}
	for h := range i.List().Values() {
		if !p.Has(h.Since) {
			continue
		}
		for _, l := range nameLikenesses(h, h.Identified()) {
			counts[l]++
		}
		if !h.Identified() {
			counts[likeness{class: h.Class}]++
		}
	}
	return counts
}

// Take reports whether a new key may be an old one, and uses it up. So one new key cannot hide the loss of many.
func (c SuccessorCounts) Take(old Held) bool {
	wanted := nameLikenesses(old, !old.Identified())
	if !old.Identified() {
		wanted = append(wanted, likeness{class: old.Class})
	}

	for _, l := range wanted {
		if c[l] > 0 {
			c[l]--
			return true
		}
	}
	return false
}

// nameLikenesses returns a likeness for each name that a key has.
func nameLikenesses(h Held, verified bool) (list []likeness) {
	if h.ID != "" {
		list = append(list, likeness{class: h.Class, id: h.ID, verified: verified})
	}
	if h.Label != "" {
		list = append(list, likeness{class: h.Class, label: h.Label, verified: verified})
	}
	return list
}
