package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/keyferry/keyferry/internal/cow"
)

// This file logs keys that disappear from a token without an order, whether or not other tokens still have them. A wipe can reach the
// cluster in many reports. So the keys are collected in Inventory.Unlogged, and get one entry when the node says that no more follow.
// The state machine decides this, because a node that lags behind could miss the order that explains a removal.

// namedKeys limits the labels in the detail of an entry.
const namedKeys = 5

// trackLosses updates the lost keys of a node's token, after its report has changed its keys from before to held.Keys. It must run
// while held.Removing still has the removals that the report ends.
func (s *State) trackLosses(c *ReportKeys, before Inventory, held *Inventory, m Meta) {
	if s.replays(lostKeysUnlogged) {
		return
	}

	arrived := slices.DeleteFunc(slices.Clone(c.Put), func(h Held) bool { return before.List().Has(h.Fingerprint) })
	s.welcomeKeys(c.Slot, m.Node, arrived, held, m)
	s.welcomeLinked(c.Slot, arrived, m)
	if len(c.Remove) == 0 {
		return
	}

	lost := map[string]bool{}
	others := s.Slots[c.Slot].changesWith(m.Node)
	for _, fp := range c.Remove {
		old, had := before.List().Lookup(fp)
		_, ordered := s.Destruction(c.Slot, fp)
		g := held.Gone[fp]
		followed := !g.Due.IsZero() // recordDeletions has logged it
		if had && c.loses(old) && !ordered && !followed && !g.Confirmed && held.Removing[fp] == "" && !s.removedOn(c.Slot, others, old) {
			lost[fp] = true
		}
	}
	if len(lost) > 0 && len(held.Unlogged) < maxKeys {
		maps.Copy(lost, held.Unlogged)
		held.Unlogged = lost
	}
}

// changesWith returns the other nodes whose keys disappear together with those of a node: they see the same token, or the HSMs copy
// each change themselves.
func (s Slot) changesWith(node string) []string {
	nodes := s.SameTokens()[node]
	if s.Sync.Mode == ByDevice {
		nodes = sorted(s.Seats)
	}
	return slices.DeleteFunc(slices.Clone(nodes), func(other string) bool { return other == node })
}

// removedOn reports whether one of the nodes is removing a key, or has reported its removal already.
func (s *State) removedOn(slot string, nodes []string, key Held) bool {
	return slices.ContainsFunc(nodes, func(node string) bool {
		inv := s.Keys[slot][node]
		g, gone := inv.Gone[key.Fingerprint]
		return inv.Removing[key.Fingerprint] != "" || (gone && !g.At.Before(key.Since))
	})
}

// welcomeLinked is welcomeKeys for the nodes that change with the reporting one. One of them may have logged the loss of a key that it has
// never missed itself, and so will not report again.
func (s *State) welcomeLinked(slot string, arrived []Held, m Meta) {
	for _, node := range s.Slots[slot].changesWith(m.Node) {
		inv := s.Keys[slot][node]
		if len(inv.Lost) == 0 {
			continue
		}

		listed := slices.DeleteFunc(slices.Clone(arrived), func(h Held) bool { return !inv.List().Has(h.Fingerprint) })
		s.welcomeKeys(slot, node, listed, &inv, m)
		s.Keys = with(s.Keys, slot, with(s.Keys[slot], node, inv))
	}
}

// welcomeKeys forgets the lost keys that the token of a node has again, and logs the end of each loss whose last key is among them.
func (s *State) welcomeKeys(slot, node string, keys []Held, held *Inventory, m Meta) {
	back := map[string]bool{}
	for _, h := range keys {
		if _, logged := held.Lost[h.Fingerprint]; logged || held.Unlogged[h.Fingerprint] {
			back[h.Fingerprint] = true
		}
	}
	if len(back) == 0 {
		return
	}

	held.Unlogged = orNil(withoutAll(held.Unlogged, back))
	for _, seq := range held.forgetLost(back) {
		s.record(m, Entry{Act: actKeysBack, Object: "slot/" + slot, Result: Done,
			Detail: fmt.Sprintf("the token of node/%s has the keys of entry %d again, except any that were destroyed or confirmed as lost", node, seq)})
	}
}

// trackGivenUp forgets the lost keys that can no longer come back, and logs the end of each loss whose last key is among them. It runs after
// each command, because a key can also be destroyed before its loss is logged.
func (s *State) trackGivenUp(before *State, m Meta) {
	if before.replays(lostKeysUnlogged) {
		return
	}
	if len(s.Destroyed) == 0 {
		return
	}

	sameOrders := cow.Same(before.Destroyed, s.Destroyed)
	for _, slot := range sorted(s.Keys) {
		if sameOrders && cow.Same(before.Keys[slot], s.Keys[slot]) {
			continue
		}
		for _, node := range sorted(s.Keys[slot]) {
			s.giveUpKeys(slot, node, m)
		}
	}
}

// giveUpKeys is trackGivenUp for the token of one node. A key stays lost while the order to destroy it can be withdrawn.
func (s *State) giveUpKeys(slot, node string, m Meta) {
	inv := s.Keys[slot][node]
	ended := map[string]bool{}
	for fp := range inv.Lost {
		if d, ordered := s.Destruction(slot, fp); ordered && (!d.Untouched() || !s.listsKey(slot, fp)) {
			ended[fp] = true
		}
	}
	if len(ended) == 0 {
		return
	}

	for _, seq := range inv.forgetLost(ended) {
		s.record(m, Entry{Act: actKeysGivenUp, Object: "slot/" + slot, Result: Done,
			Detail: fmt.Sprintf("the keys of entry %d that the token of node/%s still lacks were destroyed or confirmed as lost", seq, node)})
	}
	s.Keys = with(s.Keys, slot, with(s.Keys[slot], node, inv))
}

// forgetLost removes keys from i.Lost. It returns the audit entries of the losses that then have no key left, in order.
func (i *Inventory) forgetLost(keys map[string]bool) []uint64 {
	ended := map[uint64]bool{}
	for fp := range keys {
		if seq, logged := i.Lost[fp]; logged {
			ended[seq] = true
		}
	}

	i.Lost = orNil(withoutAll(i.Lost, keys))
	for _, seq := range i.Lost {
		delete(ended, seq)
	}
	return slices.Sorted(maps.Keys(ended))
}

// logLosses writes one entry for the unlogged keys of the reporting node's token, including those that other nodes have reported for it.
// That ends the event, so keys that go later raise another alert.
func (s *State) logLosses(slot string, m Meta) {
	defer s.endMassLoss(slot, m.Node)

	var keys []Gone
	for _, node := range append(s.Slots[slot].changesWith(m.Node), m.Node) {
		if inv := s.Keys[slot][node]; len(inv.Unlogged) > 0 {
			keys = append(keys, s.provedLosses(slot, node)...)
			inv.Unlogged = nil
			s.Keys = with(s.Keys, slot, with(s.Keys[slot], node, inv))
		}
	}
	if len(keys) == 0 {
		return
	}

	inv := s.Keys[slot][m.Node]
	lost := map[string]uint64{}
	if len(inv.Lost)+len(keys) <= maxKeys {
		maps.Copy(lost, inv.Lost)
	} else {
		s.stopAwaiting(slot, inv.lossEntries(), fmt.Sprintf("the token of node/%s has lost more than %d keys", m.Node, maxKeys), m)
	}

	s.record(m, s.lossEntry(slot, m.Node, keys))
	for _, g := range keys {
		lost[g.Key.Fingerprint] = LastAuditSeq(s)
	}
	inv.Lost = lost
	s.Keys = with(s.Keys, slot, with(s.Keys[slot], m.Node, inv))
}

// lossEntries returns the audit entries of the losses that have not ended, in order.
func (i Inventory) lossEntries() []uint64 { return slices.Compact(slices.Sorted(maps.Values(i.Lost))) }

// stopAwaiting logs the end of losses whose keys are no longer tracked.
func (s *State) stopAwaiting(slot string, entries []uint64, reason string, m Meta) {
	for _, seq := range entries {
		s.record(m, Entry{Act: actKeysGivenUp, Object: "slot/" + slot, Result: Done,
			Detail: fmt.Sprintf("the keys of entry %d are no longer awaited, because %s", seq, reason)})
	}
}

// endMassLoss notes that the token of a node has stopped losing keys.
func (s *State) endMassLoss(slot, node string) {
	if inv := s.Keys[slot][node]; inv.Losing {
		inv.Losing = false
		s.Keys = with(s.Keys, slot, with(s.Keys[slot], node, inv))
	}
}

// logLastLosses logs the unlogged keys of the tokens that a command has taken out of their slots. It ends their losses, except those that
// another node can go on watching.
func (s *State) logLastLosses(before *State, m Meta) {
	for _, slot := range sorted(before.Keys) {
		for _, node := range sorted(before.Keys[slot]) {
			inv := before.Keys[slot][node]
			after := s.Keys[slot][node]
			if len(inv.Unlogged)+len(inv.Lost) == 0 || len(after.Unlogged)+len(after.Lost) > 0 {
				continue
			}

			lost := map[string]uint64{}
			maps.Copy(lost, inv.Lost)
			open := inv.lossEntries()
			if keys := before.provedLosses(slot, node); len(keys) > 0 {
				s.record(m, before.lossEntry(slot, node, keys))
				open = append(open, LastAuditSeq(s))
				for _, g := range keys {
					lost[g.Key.Fingerprint] = LastAuditSeq(s)
				}
			}

			watched := s.handOverLosses(before.Slots[slot], node, lost)
			open = slices.DeleteFunc(open, func(seq uint64) bool { return slices.Contains(watched, seq) })
			s.stopAwaiting(slot, open, "that token of node/"+node+" has left the slot", m)
		}
	}
}

// handOverLosses gives the lost keys of a node that has left a slot to one that changes with it: the one that lacks most of them too. was is
// the slot before the node left. It returns the audit entries of the losses that the other node now has.
func (s *State) handOverLosses(was Slot, node string, lost map[string]uint64) []uint64 {
	var heir string
	var inherited map[string]uint64
	for _, other := range was.changesWith(node) {
		seat, seated := s.Slots[was.Label].Seats[other]
		lacking := maps.Clone(lost)
		maps.DeleteFunc(lacking, func(fp string, _ uint64) bool { return s.Keys[was.Label][other].List().Has(fp) })
		if seated && seat.Serial == was.Seats[other].Serial && len(lacking) > len(inherited) {
			heir = other
			inherited = lacking
		}
	}

	inv := s.Keys[was.Label][heir]
	if heir == "" || len(inv.Lost)+len(inherited) > maxKeys {
		return nil
	}

	maps.Copy(inherited, inv.Lost)
	inv.Lost = inherited
	s.Keys = with(s.Keys, was.Label, with(s.Keys[was.Label], heir, inv))
	return inv.lossEntries()
}

// followsMassLoss reports whether keys are gone together with others for which recordDeletions has raised an alert.
func (s *State) followsMassLoss(slot, node string, keys []Gone) bool {
	wipe := periodOf(keys).widened(wipeReports)
	for _, n := range append(s.Slots[slot].changesWith(node), node) {
		inv := s.Keys[slot][n]
		for _, g := range inv.Gone {
			if inv.Losing && g.Loss && wipe.has(g.At) {
				return true
			}
		}
	}
	return false
}

// followsErasure reports whether a node has noted that its token was erased while it had the keys. It can list them as gone only when the
// token opens again.
func (s *State) followsErasure(slot, node string, keys []Gone) bool {
	newest := slices.MaxFunc(keys, func(a, b Gone) int { return a.Key.Since.Compare(b.Key.Since) }).Key.Since
	wipe := periodOf(keys).widened(wipeReports)
	for _, e := range slices.Backward(s.Audit) {
		switch {
		case e.Time.Before(newest):
			return false
		case e.Node != node || e.Object != "slot/"+slot:
		case e.Act == NoteTokenWorks && !wipe.has(e.Time): // that event was over
			return false
		case e.Act == NoteTokenErased && len(e.Keys.Items()) == 0:
			return true
		}
	}
	return false
}

// lossEntry describes the loss of keys from the token of a node. It has no alert if the same event has raised one already.
func (s *State) lossEntry(slot, node string, keys []Gone) Entry {
	slices.SortStableFunc(keys, func(a, b Gone) int { return cmp.Compare(a.Key.Label, b.Key.Label) })
	var names, fingerprints []string
	for _, g := range keys[:min(len(keys), maxEntryKeys)] {
		names = append(names, strings.Map(printable, clip(cmp.Or(g.Key.Label, g.Key.ID, g.Key.Fingerprint))))
		fingerprints = append(fingerprints, g.Key.Fingerprint)
	}

	list := strings.Join(names[:min(len(names), namedKeys)], ", ")
	if more := len(keys) - namedKeys; more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}

	act := actKeysGone
	left := s.Keys[slot][node].List().Len()
	detail := fmt.Sprintf("the token of node/%s has lost %s without an order, and has %d left: %s", node, plural(len(keys), "key"), left, list)
	if slices.ContainsFunc(keys, func(g Gone) bool { return g.Wiped }) {
		act = NoteTokenErased
		detail = fmt.Sprintf("the token of node/%s was erased, and has lost %s: %s", node, plural(len(keys), "key"), list)
	}

	alert := AlertHSM
	if s.followsMassLoss(slot, node, keys) || (act == NoteTokenErased && s.followsErasure(slot, node, keys)) {
		alert = ""
	}
	return Entry{Act: act, Object: "slot/" + slot, Result: Failed, Alert: alert, Scope: NewScope(nil, fingerprints...), Detail: clipTo(detail, maxText-10)}
}
