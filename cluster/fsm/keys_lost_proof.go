package fsm

import (
	"slices"
	"time"
)

// This file tells a loss of keys from a removal that has an explanation, such as a renaming or a creation that was undone.

const (
	// sameMoment is how far apart two reports can be that have one cause.
	sameMoment = 10 * time.Second

	// undoReported is how long after a failed creation its node may report that the key is gone.
	undoReported = time.Minute
)

// provedLosses returns the unlogged keys of a token. It leaves out those that may still be there, that their node has destroyed itself, or
// that another node has logged as deleted.
func (s *State) provedLosses(slot, node string) (keys []Gone) {
	inv := s.Keys[slot][node]
	others := s.Slots[slot].changesWith(node)
	for _, fp := range sorted(inv.Unlogged) {
		g, remembered := inv.Gone[fp]
		if !remembered {
			g.Key.Fingerprint = fp
		}
		if !s.deletedOn(slot, others, fp) {
			keys = append(keys, g)
		}
	}

	failures := s.failedCreations(slot, node, periodOf(keys).from)
	successors := inv.successorsIn(periodOf(keys).widened(sameMoment))
	return slices.DeleteFunc(keys, func(g Gone) bool {
		if g.Wiped || g.At.IsZero() {
			return false
		}
		undone := slices.ContainsFunc(failures, func(act period) bool { return act.has(g.Key.Since) && g.At.Sub(act.to) < undoReported })
		return undone || successors.take(g.Key)
	})
}

// deletedOn reports whether one of the nodes has reported that a program has deleted a key, in a slot where deletions follow.
func (s *State) deletedOn(slot string, nodes []string, fp string) bool {
	d, _ := s.Destruction(slot, fp)
	return slices.ContainsFunc(nodes, func(node string) bool { return d.DeletedOn == node || !s.Keys[slot][node].Gone[fp].Due.IsZero() })
}

// A period includes both its ends.
type period struct{ from, to time.Time }

func (p period) has(t time.Time) bool { return !t.Before(p.from) && !t.After(p.to) }

func (p period) widened(by time.Duration) period { return period{p.from.Add(-by), p.to.Add(by)} }

// periodOf returns when keys were reported as gone.
func periodOf(keys []Gone) (p period) {
	for _, g := range keys {
		if !g.At.IsZero() && (p.from.IsZero() || g.At.Before(p.from)) {
			p.from = g.At
		}
		if g.At.After(p.to) {
			p.to = g.At
		}
	}
	return p
}

// A likeness is what a key keeps when it gets another fingerprint. An unverified key that is renamed keeps only its class. A key that gains
// or loses the proof of its identity keeps its ID or its label.
type likeness struct {
	class, id, label string
	verified         bool // under the new fingerprint
}

// successorCounts counts the new keys of a token that may be earlier ones under another fingerprint.
type successorCounts map[likeness]int

// successorsIn counts the keys that were first reported in a period.
func (i Inventory) successorsIn(p period) successorCounts {
	counts := successorCounts{}
	for h := range i.List().Values() {
		if !p.has(h.Since) {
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

// take reports whether a new key may be an old one, and uses it up. So one new key cannot hide the loss of many.
func (c successorCounts) take(old Held) bool {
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

// failedCreations returns when a node has failed to create or import a key, from shortly before a loss. It then destroys the key, which it
// may have reported.
func (s *State) failedCreations(slot, node string, loss time.Time) (list []period) {
	ends := map[string]time.Time{} // by act ID
	for _, e := range slices.Backward(s.Audit) {
		if loss.IsZero() || loss.Sub(e.Time) > massLossWindow {
			break
		}
		if (e.Act != keyCreate && e.Act != keyImport) || e.Node != node || e.Object != "slot/"+slot {
			continue
		}

		end, failed := ends[e.ActID]
		switch {
		case e.Result == Failed || e.Result == Refused:
			ends[e.ActID] = e.Time
		case e.Result == Started && failed:
			list = append(list, period{e.Time, end.Add(time.Second)}) // a report can be on its way when the act ends
		}
	}
	return list
}
